# say NAME VALUE: prints one field of the answer. A NUL ends it, which no value has.
say() { printf '%s %s\0' "$1" "$2"; }

# needs WHAT TEST...: ends the script unless the test finds that on the host.
# shellcheck disable=SC2317,SC2329 # not every fact calls it
needs() {
    (shift && "$@") >/dev/null && return
    echo "this fact needs $1, which the host doesn't have" >&2
    exit 1
}
