# say NAME VALUE: prints one field of the answer. A NUL ends it, which no value has.
say() { printf '%s %s\0' "$1" "$2"; }
