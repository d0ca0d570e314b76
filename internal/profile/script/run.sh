# Starts, supervises and follows an activation. Runs are numbered. N.run says who began one, and N.result how it ended. With N.open,
# nobody has seen its steps and services succeed, and that has the last good generation. stamp.HASH and script.HASH are who brought a
# package, and with which activation; stamp.back.HASH is who rolled back to it.
#
# uses: link.sh read.sh services.sh
# uses: remote/command/become.sh remote/command/locale.sh util/redact/declared.sh
# input: script - the text of this program
# optional: kind activation - the profile as the map has it
# optional: id number - the deploy, and the run
# optional: package chosen - the arguments of bring
# optional: seconds - how long an activation may take; 0 for no limit
# optional: stamp change - the deploy record, and what the run adds to the history; see host.Change
# optional: open since - 1 if steps follow; what the last run's N.open has, if it is open
# optional: going_back - the line that goes into the log before a rollback
# optional: seen - how many lines of the log the deployer has
# global: open - also set if services fail
# global: status - set by attempt
# global: ran - set by blame

# attempt PACKAGE GENERATION: is bring within $seconds. It sets status, to "late" after that time.
# shellcheck disable=SC2154 # those of begin
attempt() {
    (use_login_locale && become "$seconds" "$USER" '' /bin/sh -c 'eval "$1"' sh "$script" bring "$1" "$2" "$special")
    status=$?
    case $seconds,$status in 0,*) ;; *,124 | *,137) status=late ;; esac
}

# supervise: is run $number. It ends at once if another deploy has taken that number, and else closes its output when it
# has it. The result is "GENERATION STATUS BACK": the generation at the end, and how the activation and the way back ended.
# shellcheck disable=SC2154 # those of begin
supervise() {
    local added back before checks_services=no ended failed newest old
    umask 077
    echo "$id $$ $(birth $$) $package" >"$state/$id.new" && ln "$state/$id.new" "$state/$number.run"
    status=$?
    rm -f "$state/$id.new"
    [ $status = 0 ] || exit
    exec >"$state/$number.log" 2>&1
    present
    find_specialisation
    before=$generation old=$holds newest=$(numbers "$link-" -link | tail -n 1) back=-
    if [ -n "$since" ] || [ "$open" = 1 ]; then echo "${since:-$before $old}" >"$state/$number.open" || exit; fi
    printf '%s\n' "test $generation $change" >>"$state/history"
    ! note_services || checks_services=yes
    attempt "$package" "$chosen"
    ended=$status
    present
    if [ "$ended" = 0 ]; then
        printf '%s\n' "boot $generation $change" >>"$state/history"
        notes_of "$package"
        if [ "$chosen" != 0 ]; then stamp_file=$back_file; elif [ "$package" != "$old" ]; then rm -f "$state"/stamp.back.*; fi
        [ -z "$stamp" ] || printf '%s\n' "$stamp" >"$stamp_file"
        [ "$chosen" != 0 ] || printf '%s.' "$activation" >"$script_file"
        [ $checks_services = no ] || services_work "$old" || { open=1 && echo "${since:-$before $old}" >"$state/$number.open"; }
    elif [ "$generation" != "$before" ]; then
        failed=$generation
        printf '\n%s\n' "$going_back"
        if [ "$before" = 0 ]; then
            rm -f "$link" && back=removed
        else
            blame "$(variant_of "$package")"
            attempt "$old" "$before"
            back=$status
            [ "$back" = 0 ] || [ -z "$ran" ] || ln -sfn "$ran" "$current"
        fi
        present
        # Or a later rollback would go there. home-manager may have added a generation behind ours.
        for added in $(numbers "$link-" -link); do
            if [ "$added" -le "${newest:-0}" ] || [ "$added" = "$generation" ]; then continue; fi
            if [ "$added" = "$failed" ] || [ "$(readlink "$link-$added-link")" = "$package" ]; then rm -f "$link-$added-link"; fi
        done
    fi
    if [ "$ended,$open" = 0,0 ] || { [ "$ended" != 0 ] && [ -z "$since" ]; }; then rm -f "$state/$number.open"; fi
    tidy
    echo
    echo "$generation $ended $back" >"$state/$id.new" && mv -f "$state/$id.new" "$state/$number.result"
}

# blame FOLDER: marks a failed generation as the running one, and sets ran to the real one. home-manager and nix-darwin remove
# only the links, services and launchd jobs of the running generation, so the rollback would otherwise leave those of the failed one.
# shellcheck disable=SC3013 # every sh knows -ef
blame() {
    local found
    ran=
    [ -n "$current" ] && found=$(inner "$1") || return 0
    # nix-darwin sets up /etc before launchd. If it failed earlier, jobs with the same names are somebody else's.
    [ "$kind" != darwin ] || [ ! -e /etc/static ] || [ ! -e "$found/etc" ] || [ /etc/static -ef "$found/etc" ] || return 0
    ran=$(readlink "$current") && ln -sfn "$found" "$current"
}

# tidy: removes old runs, the start of a long history, and the notes on generations that are gone.
tidy() {
    local file kept old_run
    tail -n 100 "$state/history" >"$state/$id.new" && mv -f "$state/$id.new" "$state/history"
    for old_run in $(numbers "$state/" .run); do
        [ "$old_run" -gt $((number - 3)) ] || rm -f "$state/$old_run".*
    done
    # shellcheck disable=SC2012 # only the targets matter, which Nix has named
    kept=$(ls -ld "$link"-*-link 2>/dev/null | sed 's|.*/||')
    for file in "$state"/stamp.* "$state"/script.*; do
        case $kept in *"${file##*.}"-*) ;; *) rm -f "$file" ;; esac
    done
}

# begin: starts run $number, which neither the session's end nor a signal to its process group reaches.
begin() {
    local said
    [ ! -e "$state/$number.run" ] || return 0
    said=$(
        { mkdir -p "${link%/*}" && (umask 077 && mkdir -p "$state"); } 2>&1 || exit
        if command -v setsid >/dev/null; then set -- setsid; else set -m; fi
        "$@" /bin/sh -c 'eval "$1"' sh "$script" supervise </dev/null 2>&1 &
    )
    [ -e "$state/$number.run" ] || {
        printf 'unbegun yes\n%s\n' "$said"
        exit 1
    }
}

# follow: waits up to a second for the end of run $number, and prints the whole lines of its log after the first $seen.
# shellcheck disable=SC2154 # the caller sets seen
follow() {
    local lines pause
    for pause in 0.02 0.03 0.05 0.1 0.1 0.1 0.1 0.1 0.1 0.1 0.1 0.1; do
        [ ! -e "$state/$number.result" ] || break
        sleep $pause
    done
    say_run "$number"
    lines=$(($(wc -l 2>/dev/null <"$state/$number.log" || echo 0) - seen))
    [ $lines -le 1000 ] || { lines=1000 && say more yes; }
    [ $lines -le 0 ] || tail -n +$((seen + 1)) "$state/$number.log" | head -n $lines | mask_secrets 0 | sed 's/^/log /'
    describe
}
