# Functions for the facts that package danger needs. Each is a line "NAME VALUE" or "NAME SUBJECT<tab>VALUE".

set -f
say() { printf '%s %s\n' "$1" "$2"; }
say_of() { printf '%s %s\t%s\n' "$1" "$2" "$3"; }
each() { local line; while IFS= read -r line; do [ -z "$line" ] || say "$1" "$line"; done; }
each_of() { local line; while IFS= read -r line; do [ -z "$line" ] || say_of "$1" "$2" "$line"; done; }
lines() { [ -z "$1" ] || printf '%s\n' "$1"; }
# exists PATH: its status is neither 0 nor 1 if a file system doesn't answer.
exists() { timeout -s KILL 3 test -e "$1"; }
# is_missing PATH: unlike "! exists", it fails if we may not look there.
is_missing() { LC_ALL=C timeout -s KILL 3 stat -L -c '' -- "$1" 2>&1 | grep -Eq ': No such file or directory( [(]os error 2[)])?$'; }
