# Writes secrets, and keeps the old ones. All files are whole before the first one is replaced.
# uses: folder.sh owners.sh outside.sh states.sh probe/secrets.sh remote/command/turn.sh
# input: root secrets_folder secrets secrets_map - see probe/secrets.sh
# input: due - the names of the secrets to write; descriptor 3 has their texts, one after the other
# input: size total limit - the length of all these texts, their salted digest, and the seconds in which they must arrive
# input: since - empty before an activation; after it, the system that ran before, to which the old secrets belong
# input: longest - the size of the longest old file to keep
# input: refills - 1 in a rollback
# input: own_script - own.sh
# global: inside outside - the staged secrets: NAME in our folder, and NAME/PATH elsewhere; set by stage_secrets
# global: added - NAME:UNIT for each missing secret in our folder, and each of its units; set by stage_secrets
# global: uses waits - the units that use a changed secret, and those that may wait for it to appear; set by stage_secrets

place() {
    local before after down
    one_at_a_time && enter make || return
    trap 'rm -rf "$secrets_folder/.new"' EXIT
    umask 077
    receive_texts && stage_secrets && await_late_owners || return
    [ -n "$inside$outside" ] || return 0

    # A unit that starts while the files are replaced counts as one that has the old secret, unless it was down: then
    # perhaps it has waited for the secret.
    # shellcheck disable=SC2086 # a list of names
    before=$(describe_uses $uses) || return
    down="$waits $(printf '%s\n' "$before" | sed -n -E 's/ (inactive|skipped|absent) .*//p' | tr '\n' ' ')"
    begin_change && keep_old_secrets && note_units "$before" "$down" && note_added "$before" || return
    if [ "$refills" = 1 ]; then : >./.old/refill; else rm -f ./.old/refill; fi
    replace_secrets || return
    [ -n "$since" ] || note_running
    # shellcheck disable=SC2086 # a list of names
    if after=$(describe_uses $uses); then note_units "$after" "$down"; fi
}

# receive_texts: saves the input as .new/.all.
receive_texts() {
    { [ ! -e ./.new ] || rm -rf ./.new; } && mkdir ./.new || return
    timeout "$limit" head -c "$size" <&3 >./.new/.all
    if [ "$(salted_digest "$size" ./.new/.all)" != "$total  -" ]; then
        echo "only $(stat -c %s ./.new/.all) of $size bytes have arrived, or others than were announced" >&2
        return 1
    fi
}

# stage_secrets: makes a file in .new for each due secret. Root takes the place of an owner or group that doesn't exist yet.
stage_secrets() {
    local offset=1 name owner group mode digest length file units unit wanted late state
    inside='' outside='' uses='' waits='' added=''
    while read -r name owner group mode digest length file units; do
        [ -n "$name" ] || continue
        if [ -d "$file" ]; then
            echo "$file is a folder" >&2
            return 1
        fi
        wanted="$name $owner $group $mode" late=no
        exists passwd "$owner" || owner=0 late=yes
        exists group "$group" || group=0 late=yes
        if [ $late = yes ] && ! is_outside "$file"; then echo "$wanted" >>./.new/.late; fi

        case " $due " in *" $name "*) ;; *) continue ;; esac
        tail -c "+$offset" ./.new/.all | head -c "$length" >"./.new/$name" || return
        offset=$((offset + length))
        own "./.new/$name" "$owner" "$group" "$mode" || return

        state=$(compare_secrets "$name $owner $group $mode $digest $length $file")
        if is_outside "$file"; then
            # A unit that watches a file outside needs a restart for any new file, but none for one that it waits for.
            outside="$outside $name$file" uses="$uses $units"
            [ "${state%% *}" != missing ] || waits="$waits $units"
        else
            inside="$inside $name"
            case ${state%% *} in same | late) ;; *) uses="$uses $units" ;; esac
            [ "${state%% *}" != missing ] || for unit in $units; do added="$added $name:$unit"; done
        fi
    done <<END
$secrets
END
}

# await_late_owners: starts own.sh in a unit, if any secret needs it. Such a unit may be running already.
await_late_owners() {
    [ ! -e ./.late ] || rm -f ./.late
    [ -e ./.new/.late ] || return 0
    mv ./.new/.late ./.late && printf %s "$own_script" >./.own || return
    systemd-run -q --collect --unit=deploy-ssh-owners --description="Owners of the secrets from deploy-ssh" --setenv=PATH="$PATH" \
        /bin/sh "$secrets_folder/.own" 2>/dev/null || :
}

# begin_change: prepares .old. Old secrets belong to the system that used them, so what an interrupted deploy has kept
# counts only while that system runs.
begin_change() {
    local running
    running=${since:-$(readlink -f "$root/run/current-system")}
    if [ -e ./.old/again ]; then
        mv ./.old/again ./.old/units && rm -f ./.old/system || return
    fi
    if [ -z "$since" ] && [ -e ./.old/units ]; then
        : >./.old/mixed || return
    fi
    if [ -d ./.old/text ] && [ "$(cat ./.old/system 2>/dev/null)" != "$running" ]; then
        rm -rf ./.old/text || return
    fi
    if [ ! -d ./.old/text ]; then
        mkdir -p ./.old/text && printf '%s\n' "$running" >./.old/system || return
    fi
    : >"./.old/map-$secrets_map"
}

keep_old_secrets() {
    local name secret
    for name in $inside; do
        if [ -e "./$name" ] && [ ! -e "./.old/text/$name" ]; then
            ln "./$name" "./.old/text/$name" || return
        fi
        note_placed "$secrets_folder/$name" "./.new/$name" || return
    done
    for secret in $outside; do
        keep_outside "/${secret#*/}" || return
    done
}

# note_added DESCRIBED: lists the new secrets without which one of their units has been running.
note_added() {
    local pair
    [ -n "$since" ] || : >./.old/added || return
    for pair in $added; do
        ! printf '%s\n' "$1" | cut -d ' ' -f 1,2 | grep -qxF -e "${pair#*:} active" -e "${pair#*:} restarting" || echo "${pair%%:*}" >>./.old/added || return
    done
}

# keep_outside FILE: copies a secret with a path of its own to .old, unless that has the text from before our changes. It follows
# no link. It leaves out a file that is longer than $longest, or that it can't read at once.
keep_outside() {
    local was
    kept_as "$1"
    if [ ! -f "$1" ] || [ -L "$1" ] || { [ -e "$kept" ] && is_listed "$1" "$1" ./.old/placed; }; then return 0; fi
    was=$(stat -c '%u %g %a %.9Y %s %F' "$1") || return
    # shellcheck disable=SC2086 # a list of words
    set -- "$1" $was
    dd if="$1" of=./.new/.kept iflag=nofollow,nonblock,count_bytes,fullblock count="$longest" bs=64K status=none 2>/dev/null &&
        touch -r "$1" ./.new/.kept &&
        [ "$7 $(stat -c %s ./.new/.kept)" = "regular $6" ] && [ "$(stat -c '%u %g %a %.9Y %s %F' "$1")" = "$was" ] || return 0
    chown "$2:$3" ./.new/.kept && chmod "$4" ./.new/.kept && mkdir -p "${kept%/*}" && mv -fT ./.new/.kept "$kept"
}

# note_placed SECRET FILE: notes that the file is about to become that secret.
note_placed() { identify "$2" "$1" >>"$secrets_folder/.old/placed"; }

# note_units DESCRIBED DOWN: notes the last start of each unit that describe_uses has described, and none for those in DOWN.
note_units() {
    local down="$2" unit run
    # shellcheck disable=SC2086 # three words for each unit
    set -- $1
    {
        while [ $# -gt 0 ]; do
            case " $down " in *" $1 "*) echo "$1 -" ;; *) echo "$1 $3" ;; esac
            shift 3
        done
        [ ! -e ./.old/units ] || while read -r unit run; do
            case " $uses " in *" $unit "*) ;; *) echo "$unit $run" ;; esac
        done <./.old/units
    } >./.old/units.new && mv ./.old/units.new ./.old/units
}

replace_secrets() {
    local name secret
    for name in $inside; do
        [ -e "./$name" ] || rm -f "./.maps/$name",* || return
        claim "$name" && mv -fT "./.new/$name" "./$name" || return
    done
    for secret in $outside; do
        put_outside "$secrets_folder/.new/${secret%%/*}" "/${secret#*/}" note_placed "/${secret#*/}" || return
    done
}

place
