#!/usr/bin/env bash
# Prints the last lines of `make test`: what it has left out, and how to run that.
#
# usage: left-out.sh OBSTACLES   (why this machine can't have real hosts; may be empty)
set -eu
obstacles=$1

# left_out WHAT HOW
left_out() {
    printf 'Left out: %s.\n  %s\n' "$1" "$2" | fold -s -w 80
}

printf '\nThe tests have passed.\n'

missing=''
for program in awk cmp find flock getent git groff script setpriv ssh ssh-keygen xargs; do
    command -v "$program" >/dev/null || missing="$missing $program"
done
if [ -n "$missing" ]; then
    left_out "tests that need a missing program:$missing" 'Install what is missing, or run: nix develop -c make test'
fi

if [ -n "$obstacles" ]; then
    left_out "tests that need root or real hosts ($obstacles)" 'As root on Debian 12, run: make test'
fi

case ${TEST_TIER:-quick} in
quick) left_out 'the slow tests' 'Run: make test TEST_TIER=all' ;;
ci) left_out 'the weekly tests' 'Run: make test TEST_TIER=all' ;;
esac
