# Tells the deployer whether askjournal.sh is worth a round trip. It sends no line of the journal, so it needs no masks.
# uses: journal.sh say.sh

# say_journal_news RUN: says whether anything has logged an emergency since that run's first switch, or systemd an unclean stop.
# This reads only the newest file of the journal, so it also says yes if journald has begun another, or if the reading fails.
# shellcheck disable=SC3013 # every sh knows -nt
say_journal_news() {
    local archived
    for archived in /run/log/journal/*/system@* /var/log/journal/*/system@*; do
        [ "$archived" -nt "$1.before" ] && say journal-news yes && return
    done
    { logged 1440 --since="@$(exec stat -c %Y "$1.began")" -o export --output-fields=MESSAGE,PRIORITY + PRIORITY=0 + _TRANSPORT=stdout || echo unread; } |
        grep -aqE '^(PRIORITY=0|unread$)|\[emerg\]|timed out\. Killing|remains running' && say journal-news yes
} 2>/dev/null
