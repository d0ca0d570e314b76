# Tells the deployer whether askjournal.sh is worth a round trip. It sends no line of the journal, so it needs no masks.
# uses: journal.sh nginx.sh say.sh

# say_journal_news RUN: names the units that were reloaded since that run's first switch. There is news if nginx is among them, or if
# anything has logged an emergency, or systemd an unclean stop. systemd's own record of a reload covers a service that the journal leaves out.
# This reads only the newest file of the journal, so it also says yes if journald has begun another, or if the reading fails.
# shellcheck disable=SC3013 # every sh knows -nt
say_journal_news() {
    local archived
    for archived in /run/log/journal/*/system@* /var/log/journal/*/system@*; do
        [ "$archived" -nt "$1.before" ] && say journal-news yes && return
    done
    find_nginx
    {
        logged 1440 --since="@$(exec stat -c %.6Y "$1.began")" -o export --output-fields=MESSAGE,PRIORITY,UNIT,JOB_TYPE \
            + PRIORITY=0 + _TRANSPORT=stdout || echo unread
        show_nginx
    } | NGINX=$nginx_services awk '
        /^(PRIORITY=0|unread$)|\[emerg\]|timed out\. Killing|remains running|^ExecReload=.*start_time=\[[A-Z]/ { has_news = 1 }
        /^UNIT=/ { unit = substr($0, 6) }
        /^JOB_TYPE=reload$/ { is_reload = 1 }
        /^$/ {
            if (is_reload && unit != "" && !named[unit]++) { print "reloaded", unit; fflush() }
            if (is_reload && index(ENVIRON["NGINX"], " " unit " ")) has_news = 1
            unit = ""; is_reload = 0
        }
        END { if (has_news) print "journal-news yes" }'
} 2>/dev/null
