# Compares the secrets of this host with the wanted ones, if the deployer has described those. No digest is printed or passed as an
# argument to a program, because anybody could try weak passwords with it.
# uses: say.sh
# optional: salt - goes in front of each text whose digest is made
# optional: secrets - a line "NAME OWNER GROUP MODE DIGEST LENGTH FILE UNIT..." for each
# optional: secrets_folder - where those are that have no path of their own
# optional: secrets_map - the digest of the name of their map
# global: kept permissions - set by kept_as and read_permissions

# salted_digest LENGTH FILE: prints the digest of the salt and the file. The owner of a secret can make it endless, or hold a
# lease on it. So this reads one byte more at most, and doesn't wait.
salted_digest() {
    { printf %s "${salt:-}" && exec dd if="$2" iflag=nonblock,count_bytes,fullblock count="$(($1 + 1))" bs=64K status=none 2>/dev/null; } | sha256sum
}

# read_permissions WORD...: reads those of all the words that are absolute paths, with one process.
read_permissions() {
    local word files=''
    for word; do case $word in /*) files="$files $word" ;; esac; done
    # shellcheck disable=SC2086 # the paths have no spaces
    permissions=$(exec stat -c '|%n %U %G %a|%n %U %g %a|%n %u %G %a|%n %u %g %a|' $files 2>/dev/null)
}

# has_permissions FILE OWNER GROUP MODE: looks them up in that reading. The owner and the group are names or numbers.
has_permissions() { case $permissions in *"|$*|"*) ;; *) return 1 ;; esac; }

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

# compare_secrets SECRETS: prints "STATE NAME OWNER GROUP FILE" for each. One is unproven if a failed deploy has left it, and late if
# only its owner, group or mode are not as wanted yet. Each costs the two processes of its digest.
compare_secrets() {
    local name owner group mode digest length file found state
    # shellcheck disable=SC2086 # its words
    read_permissions $1
    printf '%s\n' "$1" | while read -r name owner group mode digest length file _; do
        printf '%s ' "$name" "$owner" "$group" "$mode" "$digest" "$file"
        if [ -f "$file" ] && [ ! -L "$file" ]; then salted_digest "$length" "$file" || echo unread; else echo; fi
    done | while read -r name owner group mode digest file found _; do
        [ -n "$name" ] || continue
        if [ -z "$found" ]; then
            state=missing
        elif [ "$found" != "$digest" ]; then
            state=changed
        elif [ -e "$secrets_folder/.unproven" ] && is_listed "$file" "$file" "$secrets_folder/.unproven"; then
            state=unproven
        elif has_permissions "$file" "$owner" "$group" "$mode"; then
            state=same
        else
            state=late
        fi
        printf '%s\n' "$state $name $owner $group $file"
    done
}

# is_ours NAME: whether our map has declared a secret. For is_only_ours, no other map has.
is_ours() { [ -e "$secrets_folder/.maps/$1,${secrets_map:-}" ]; }
is_only_ours() { is_ours "$1" && set -- "$secrets_folder/.maps/$1",* && [ $# = 1 ]; }

# secret_states: prints each secret as "secret STATE NAME", those that their last map has dropped as extra. An earlier deploy that
# has not ended well leaves old secrets behind, or units that have not restarted with new ones. secrets-unproven is
# about what a way back would leave: the old file of each secret or, without one, the present one.
secret_states() {
    local known=' ' outside='' state name file
    [ -n "${salt:-}" ] || return 0
    [ -z "${secrets:-}" ] || while read -r state name _ _ file; do
        [ -n "$name" ] || continue
        if is_outside "$file"; then outside="$outside $file"; else known="$known$name "; fi
        say secret "$state $name"
    done <<END
$(compare_secrets "$secrets")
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
    {
        for file in "$secrets_folder"/* $outside; do
            kept_as "$file"
            [ -e "$kept" ] || kept=$file
            if is_outside "$file"; then identify "$kept" "$file"; else set -- "$@" "$kept"; fi
        done
        stat -c %i "$@"
    } 2>/dev/null | grep -qxF -e "$(cat "$secrets_folder/.unproven" "$secrets_folder/.old/placed" 2>/dev/null)" || return 0
    say secrets-unproven yes
}
