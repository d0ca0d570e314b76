# Reads bursts of bytes from descriptor 3, each behind a line with its size, until one is empty. It prints a line when a
# burst begins and one when it has arrived.
# shellcheck disable=SC2016 # the inner shell expands it
timeout 60 sh -c 'while read -r size && [ "$size" -gt 0 ]; do echo && head -c "$size" >/dev/null && echo || exit; done' <&3
