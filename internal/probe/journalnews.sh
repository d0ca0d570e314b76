# Tells the deployer whether askjournal.sh is worth a round trip. It sends no line of the journal, so it needs no masks.
# uses: journal.sh say.sh

# say_journal_news RUN.began: says whether anything has logged an emergency since that link was made, or systemd an unclean stop.
say_journal_news() {
    logged 1440 --since="@$(exec stat -c %Y "$1")" -o export --output-fields=MESSAGE,PRIORITY + PRIORITY=0 + _TRANSPORT=stdout |
        grep -aqE '^PRIORITY=0|\[emerg\]|timed out\. Killing|remains running' && say journal-news yes
} 2>/dev/null
