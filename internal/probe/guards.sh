# Reports the guards that are running on this host, and what the last one has done.
# uses: say.sh deploys.sh

# say_guards: prints "guard ID KIND STATE" for each that waits or acts.
say_guards() {
    local id kind link
    for link in /run/systemd/units/invocation:deploy-ssh-*-back.service; do
        id=${link#*:deploy-ssh-} id=${id%-back.service} kind=system
        [ -L "$link" ] || continue
        [ -r "/run/deploy-ssh/$id/back.sh" ] || continue
        ! guards_only_actions "/run/deploy-ssh/$id" || kind=actions
        read_decision "/run/deploy-ssh/$id"
        case $decision in
        '') say guard "$id $kind waiting" ;;
        back) say guard "$id $kind acting" ;;
        esac
    done
}

# say_rescue: prints the record of the last guard that has acted.
say_rescue() {
    local line
    [ ! -f /nix/var/deploy-ssh-rescue ] || head -n 200 /nix/var/deploy-ssh-rescue | while IFS= read -r line; do say rescue "$line"; done
}
