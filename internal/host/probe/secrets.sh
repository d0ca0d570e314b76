# Compares the secrets of this host with the wanted ones, if the deployer has described those. No digest is printed or passed as an
# argument to a program, because anybody could try weak passwords with it.
# uses: say.sh
# optional: salt - goes in front of each text whose digest is made
# optional: secrets - a line "NAME OWNER GROUP MODE DIGEST LENGTH FILE UNIT..." for each
# optional: secrets_folder - where those are that have no path of their own
# optional: secrets_map - the digest of the name of their map
# global: kept - set by kept_as

# salted_digest LENGTH FILE: prints the digest of the salt and the file. The owner of a secret can make it endless, or hold a
# lease on it. So this reads one byte more at most, and doesn't wait.
salted_digest() {
    { printf %s "${salt:-}" && dd if="$2" iflag=nonblock,count_bytes,fullblock count="$(($1 + 1))" bs=64K status=none 2>/dev/null; } | sha256sum
}

# has_permissions FILE OWNER GROUP MODE: the owner and the group are names or numbers.
has_permissions() { case $(stat -c ',%U,%u,:,%G,%g,:%a' "$1") in *",$2,"*:*",$3,"*":$4") ;; *) return 1 ;; esac; }

# is_outside FILE: whether a secret has a path of its own.
is_outside() { [ "${1%/*}" != "${secrets_folder:-}" ]; }

# kept_as FILE: sets $kept to where the host keeps the old text of a secret.
kept_as() { if is_outside "$1"; then kept=$secrets_folder/.old/text/.outside$1; else kept=$secrets_folder/.old/text/${1##*/}; fi; }

# identify FILE [SECRET]: prints what tells this file from others that have been, or will be, at the secret's path. Outside
# our folder that is its time, because a disk uses inodes again, and a file that comes back is a copy.
identify() { if is_outside "${2:-$1}"; then stat -c "%.9Y ${2:-$1}" "$1"; else stat -c %i "$1"; fi; }

# is_listed FILE SECRET LIST...: whether one of the lists has the file. Package placement writes them.
is_listed() {
    local identity
    identity=$(identify "$1" "$2" 2>/dev/null) && shift 2 && grep -qsxF -e "$identity" "$@"
}

# secret_state FILE OWNER GROUP MODE DIGEST LENGTH: prints how the file differs from that. It is unproven if a failed deploy has left it,
# and late if only its owner, group or mode are not as wanted yet.
secret_state() {
    local owner="$2" group="$3" mode="$4" digest="$5" length="$6"
    if [ ! -f "$1" ] || [ -L "$1" ]; then
        echo missing
    elif [ "$(salted_digest "$length" "$1")" != "$digest  -" ]; then
        echo changed
    elif [ -e "$secrets_folder/.unproven" ] && is_listed "$1" "$1" "$secrets_folder/.unproven"; then
        echo unproven
    elif has_permissions "$1" "$owner" "$group" "$mode"; then
        echo same
    else
        echo late
    fi
}

# is_ours NAME: whether our map has declared a secret. For is_only_ours, no other map has.
is_ours() { [ -e "$secrets_folder/.maps/$1,${secrets_map:-}" ]; }
is_only_ours() { is_ours "$1" && set -- "$secrets_folder/.maps/$1",* && [ $# = 1 ]; }

# secret_states: prints each secret as "secret STATE NAME", those that their last map has dropped as extra. An earlier deploy that
# has not ended well leaves old secrets behind, or units that have not restarted with new ones. secrets-unproven is
# about what a way back would leave: the old file of each secret or, without one, the present one.
secret_states() {
    local known=' ' outside='' name owner group mode digest length file
    [ -n "${salt:-}" ] || return 0
    while read -r name owner group mode digest length file _; do
        [ -n "$name" ] || continue
        if is_outside "$file"; then outside="$outside $file"; else known="$known$name "; fi
        say secret "$(secret_state "$file" "$owner" "$group" "$mode" "$digest" "$length") $name"
    done <<END
${secrets:-}
END
    for file in "$secrets_folder"/*; do
        [ -f "$file" ] || continue
        name=${file##*/}
        case $known in
        *" $name "*) is_ours "$name" || say outdated-claim "$name" ;;
        *) if is_only_ours "$name"; then say secret "extra $name"; elif is_ours "$name"; then say outdated-claim "$name"; fi ;;
        esac
    done
    if [ -e "$secrets_folder/.old" ] || [ -e "$secrets_folder/.new" ]; then say secrets-open yes; fi
    [ -e "$secrets_folder/.unproven" ] || [ -e "$secrets_folder/.old/placed" ] || return 0
    for file in "$secrets_folder"/* $outside; do
        kept_as "$file"
        [ -e "$kept" ] || kept=$file
        if is_listed "$kept" "$file" "$secrets_folder/.unproven" "$secrets_folder/.old/placed"; then
            say secrets-unproven yes
            break
        fi
    done
}
