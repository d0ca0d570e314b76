#!/usr/bin/env bash
# Has shellcheck read every shell file of the checkout, also those that Git doesn't track yet.
#
# usage: scripts.sh SHELLCHECK_VERSION
set -euo pipefail

if ! found=$(shellcheck --version | sed -n 's/^version: //p'); then
    echo "can't check the scripts without shellcheck; on Debian: apt-get install shellcheck" >&2
    exit 1
elif [ "$found" != "$1" ]; then
    echo "CI checks the scripts with shellcheck $1, and yours may find other things." >&2
    echo "To use it anyway: make lint SHELLCHECK=$found" >&2
    exit 1
fi

files=$(git -c core.quotePath=false ls-files --cached --others --exclude-standard)
names_shell='^#!.*[/ ](ba|da|k)?sh( |$)|^# shellcheck shell='
whole=() parts=()
while IFS= read -r file; do
    [ -f "$file" ] || continue
    IFS= read -r first <"$file" || true
    if [[ $first =~ $names_shell ]]; then
        whole+=("$file")
    elif [[ $file == *.sh ]]; then
        parts+=("$file")
    fi
done <<<"$files"

status=0
shellcheck --external-sources -- "${whole[@]}" || status=1
# Go or Nix joins the parts and sets their variables, so a part alone doesn't show who sets one (SC2154)
# or reads one (SC2034). Programs for awk and for other shells stand in single quotes (SC2016).
# POSIX lacks local (SC3043), but every sh of a host has it.
shellcheck --shell=sh --exclude=SC2016,SC2034,SC2154,SC3043 -- "${parts[@]}" || status=1
echo "shellcheck read $((${#whole[@]} + ${#parts[@]})) files"
exit $status
