# Follows observe, and adds how many seconds a waiting rollback timer has left. While its activation runs, the count has not begun.
# uses: say.sh

say_timer() {
    local folder confirm ended
    for folder in /run/deploy-ssh/*; do
        if [ ! -r "$folder/back.sh" ] || [ -L "$folder/decided" ] || [ -e "$folder/back.result" ]; then continue; fi
        confirm=$(sed -n "s/^confirm='*\([0-9]*\)'*\$/\1/p" "$folder/back.sh")
        [ -n "$confirm" ] || continue
        ended=$(stat -c %Y "$folder/test.result" 2>/dev/null) && confirm=$((confirm + ended - $(date +%s)))
        say timer-left "$((confirm < 1 ? 1 : confirm))"
        return
    done
}

say_timer
