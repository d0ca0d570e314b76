# Reads and activates one profile, as its user: see the end. It needs a POSIX shell, Nix and become. Its variables are
#   name, kind, link, activation   the profile as the map has it; link and activation may be empty
#   wanted                         the map's package; empty if it was not evaluated
#   history                        1 to list the generations
#   login                          the login user
# Runs are numbered. N.run says who began one, and N.result how it ended; with N.open, nobody has seen its steps succeed, and
# that has the last generation that was good. stamp.HASH and script.HASH are who brought a package, and with which activation.
script=$1
shift
own=${XDG_STATE_HOME:-$HOME/.local/state} shared=/nix/var/nix/profiles
# The link to the generation that was activated last.
case $kind in
home-manager) current=$own/home-manager/gcroots/current-home ;;
darwin) current=/run/current-system ;;
*) current= ;;
esac

say() { printf '%s %s\n' "$1" "$2"; }

# birth PROCESS: prints a word that tells it from others that get its id: the boot, and when it began; see proc_pid_stat(5).
birth() {
    if [ -d /proc/self ]; then
        cat /proc/sys/kernel/random/boot_id
        sed 's/.*) //' "/proc/$1/stat" | cut -d ' ' -f 20
    else
        sysctl -n kern.bootsessionuuid
        TZ=UTC ps -o lstart= -p "$1"
    fi 2>/dev/null | tr -d ' \n'
    echo .
}

# locate: sets link, by the rules of home-manager (lib-bash/activation-init.sh) and of deploy-rs (src/bin/activate.rs). Our
# state lies beside the link, so it has the link's owner and lasts as long.
locate() {
    if [ -n "$link" ]; then
        :
    elif [ "$kind,$activation" = home-manager, ]; then
        link=$own/nix/profiles/home-manager
        [ -d "${link%/*}" ] || [ ! -d "$shared/per-user/$USER" ] || link=$shared/per-user/$USER/home-manager
    elif [ "$kind,$activation" = darwin, ] || [ "$USER,$name" = root,system ]; then
        link=$shared/system
    elif [ "$USER" = root ] || [ -d "$shared/per-user/$USER" ]; then
        link=$shared/per-user/$USER/$name
    else
        link=$own/nix/profiles/$name
    fi
    state=${link%/*}/.deploy-ssh/${link##*/}
}

# survey: finds the link at the start of a deploy, and reads the profile. Later verbs are given that link.
survey() {
    locate
    # An activation deletes these links as soon as the newer folder exists (migrateProfile in activation-init.sh).
    if [ "$kind" = home-manager ] && [ -d "$own/nix/profiles" ]; then
        case $link in
        "$shared/per-user/$USER/home-manager" | "$own/home-manager/profiles/home-manager")
            link=$own/nix/profiles/home-manager
            locate
            ;;
        esac
    fi
    if [ -e "$state" ] && { [ ! -r "$state" ] || [ ! -x "$state" ]; }; then
        echo "$USER can't read the records of earlier activations in $state"
        exit 1
    fi
    say_run "$(numbers "$state/" .run | tail -n 1)"
    describe
}

# present: sets generation and holds to the number and the store path that the link leads to; 0 and nothing without one.
present() {
    generation=0 holds=
    target=$(readlink "$link") || return 0
    case $target in /*) ;; *) target=${link%/*}/$target ;; esac
    holds=$(readlink "$target") || return 0
    generation=${target%-link} generation=${generation##*-}
    case $generation in '' | *[!0-9]*) generation=0 ;; esac
}

# numbers PREFIX SUFFIX: prints the numbers that stand between these in names of files, the highest last.
numbers() {
    for file in "$1"*"$2"; do
        file=${file#"$1"} file=${file%"$2"}
        case $file in '' | *[!0-9]*) ;; *) echo "$file" ;; esac
    done | sort -n
}

# inner FOLDER: prints the generation whose activation is in a folder. deploy-rs wraps one in a folder of links.
inner() { [ -e "$1/activate" ] && found=$(readlink -f "$1/activate") && printf '%s\n' "${found%/*}"; }

# find_specialisation: sets special to the name of the specialisation that a home runs, and base to the package that offers it.
# Both are empty without one. Call it after present.
# shellcheck disable=SC3013 # every sh knows -ef
find_specialisation() {
    special='' base=''
    [ "$kind" = home-manager ] || return 0
    # The last match wins: the current generation, or else the newest one.
    for candidate in $(numbers "$link-" -link) "$generation"; do
        for offered in "$link-$candidate-link"/specialisation/*; do
            [ ! "$offered" -ef "$current" ] || special=${offered##*/} base=$(readlink "$link-$candidate-link")
        done
    done
}

# variant_of PACKAGE: prints the folder of its specialisation $special, or else the package itself.
variant_of() {
    [ -z "$special" ] || [ ! -x "$1/specialisation/$special/activate" ] || set -- "$1/specialisation/$special"
    printf '%s\n' "$1"
}

# say_run N: prints "run N STATE ID PACKAGE", with the result if it has one. The process comes first, because it leaves the
# result as it ends.
say_run() {
    [ -e "$state/$1.run" ] || return 0
    # A power cut can leave these files empty, which proves nothing about the run.
    if ! read -r by process born of <"$state/$1.run" || [ -z "$of" ]; then
        say run "$1 cut unknown /"
        return 0
    fi
    run='cut'
    [ -e "$state/$1.result" ] || ! kill -0 "$process" 2>/dev/null || [ "$born" != "$(birth "$process")" ] || run=running
    [ ! -s "$state/$1.result" ] || run=ended
    say run "$1 $run $by $of"
    say process "$process"
    [ $run != ended ] || say result "$(cat "$state/$1.result")"
    [ ! -e "$state/$1.open" ] || say open "$(cat "$state/$1.open")"
}

# describe: prints what the link leads to and what runs. Call it after say_run, so that it shows the end of an ended run.
# shellcheck disable=SC3013 # every sh knows -ef
describe() {
    present
    say link "$link"
    [ -z "$holds" ] || say holds "$generation $holds"
    if [ -n "$current" ]; then
        ! found=$(inner "$current") || say running "$found"
        ! found=$(inner "$link") || say starts "$found"
    fi
    # `home-manager switch --specialisation` leaves the link at the base, but running the specialisation's own script moves it.
    find_specialisation
    if [ -n "$special" ] && { [ "$base" = "$holds" ] || [ "$link" -ef "$current" ]; }; then
        say specialisation "$base $special"
    else
        base=$holds
    fi
    # home-manager then skips the services, and still ends well (modules/systemd.nix).
    for unit in "$link"/home-files/.config/systemd/user/*.wants/*; do
        [ ! -e "$unit" ] || [ -d "/run/user/$(id -u)/systemd" ] || say no-manager yes
        break
    done
    notes_of "$base"
    [ ! -r "$stamp_file" ] || say stamp "$(cat "$stamp_file")"
    [ "$base" != "$wanted" ] || [ ! -e "$script_file" ] || [ "$(cat "$script_file")" = "$activation." ] || say other-script yes
    [ "$history" = 0 ] || for number in $(numbers "$link-" -link); do
        past=$(readlink "$link-$number-link") || continue
        made=$(stat -c %Y "$link-$number-link" 2>/dev/null || stat -f %m "$link-$number-link" 2>/dev/null)
        notes_of "$past"
        say past "$number ${made:-0} $past $(cat "$stamp_file" 2>/dev/null)"
    done
    [ "$history" = 0 ] || [ ! -f "$state/history" ] || tail -n 100 "$state/history" | awk '{ print "change", $0 }'
    # A deploy only needs to know whether its package was rolled back, and how its last watch ended.
    if [ "$history" = 0 ] && [ -n "$wanted" ] && [ -f "$state/history" ]; then
        awk -v wanted="$wanted" '
            $1 != "kept" && index($0, wanted) { last = $0; watch = "" }
            $1 == "kept" && index($0, wanted) && index($0, "\"watch\":") { watch = $0 }
            END { if (last != "") print "change", last; if (watch != "") print "change", watch }' "$state/history"
    fi
    say read yes
}

# notes_of PACKAGE: sets stamp_file and script_file. A file with the whole name of a store path would be a gc root.
notes_of() {
    set -- "${1##*/}"
    stamp_file=$state/stamp.${1%%-*} script_file=$state/script.${1%%-*}
}

# recall PACKAGE: takes the activation that has brought an earlier generation, if the host still has all that it names.
recall() {
    notes_of "$1"
    [ -r "$script_file" ] || return 0
    # shellcheck disable=SC2013 # no store path has a blank
    for named in $(grep -Eo '/nix/store/[0-9a-z]{32}-[0-9A-Za-z+._=-]*[0-9A-Za-z+_=-]' "$script_file"); do
        [ -e "$named" ] || return 0
    done
    activation=$(cat "$script_file") activation=${activation%.}
}

# driver_of FOLDER: prints 1 if a generation of home-manager can leave the link to its caller, and otherwise 0.
driver_of() {
    if [ -r "$1/gen-version" ] && [ "$(cat "$1/gen-version")" -ge 1 ]; then echo 1; else echo 0; fi
}

activate_home() {
    if [ "$(driver_of "$1")" = 1 ]; then "$1/activate" --driver-version 1; else "$1/activate"; fi
}

# restore_link PACKAGE GENERATION: leads the link back to the package, which has that number, or 0 if the link wasn't set. With
# its old driver, home-manager points the link at what it has activated: a specialisation, or the inside of deploy-rs's wrapper.
# shellcheck disable=SC3013 # every sh knows -ef
restore_link() {
    present
    [ "$holds" != "$1" ] || return 0
    if [ "$2" = 0 ]; then
        nix-env -p "$link" --set "$1"
    elif [ "$generation" -gt "$2" ]; then
        for activated in "$1" "$1"/specialisation/*; do
            [ "$activated/activate" -ef "$link/activate" ] || continue
            nix-env -p "$link" --switch-generation "$2" && rm -f "$link-$generation-link"
            return
        done
    fi
}

# bring PACKAGE GENERATION: sets the link and activates. GENERATION is the package's number, or 0 for a new one. A home keeps
# the specialisation $special.
# shellcheck disable=SC2016,SC2154,SC3013 # the variables at the top; the name of a script; every sh knows -ef
bring() {
    [ "$2" = 0 ] || recall "$1"
    # This is all that `home-manager switch -b` does. A custom profile may wrap a home, so it gets the variable too.
    [ -z "$backup" ] || export HOME_MANAGER_BACKUP_EXT="$backup"
    if [ -e "$1/deploy-rs-activate" ]; then
        export TEST=0
    elif [ -n "$current" ] && [ "$activation" = '"$PROFILE/deploy-rs-activate"' ]; then
        activation= # home-manager or darwin-rebuild has made this generation, without deploy-rs's script
    fi
    # The old driver sets the link itself, after its checks.
    generation=0 variant=$(variant_of "$1")
    if [ "$2" != 0 ]; then
        nix-env -p "$link" --switch-generation "$2" && present || return
    elif [ "$kind,$activation" != home-manager, ] || [ "$(driver_of "$1")" = 1 ] || [ "$variant" != "$1" ]; then
        nix-env -p "$link" --set "$1" && present || return
    fi
    case $kind,$activation in
    custom,) ;;
    home-manager,) activate_home "$variant" && restore_link "$1" "$generation" ;;
    darwin,)
        # Until 2025 a part ran as an ordinary user (nix-darwin's darwin-rebuild.sh).
        if [ -x "$1/activate-user" ] && ! grep -q '^# nix-darwin: deprecated$' "$1/activate-user"; then
            (become 0 "$login" '' "$1/activate-user") || return
        fi
        "$1/activate"
        ;;
    *)
        [ ! -d "$link" ] || cd "$link" || return
        PROFILE=$link DRY_ACTIVATE=0 BOOT=0 /bin/sh -e -c "$activation" || return
        [ "$kind" = home-manager ] || return 0
        # A script that has chosen a specialisation itself is left alone.
        if [ "$variant" != "$1" ] && [ "$1/activate" -ef "$current/activate" ]; then activate_home "$variant" || return; fi
        restore_link "$1" "$generation"
        ;;
    esac
}

# attempt PACKAGE GENERATION: is bring within $seconds. It sets status, to "late" after that time.
# shellcheck disable=SC2154 # those of begin
attempt() {
    (become "$seconds" "$USER" '' /bin/sh -c 'eval "$1"' sh "$script" bring "$1" "$2" "$special")
    status=$?
    case $seconds,$status in 0,*) ;; *,124 | *,137) status=late ;; esac
}

# supervise: is run $number. It ends at once if another deploy has taken that number, and else closes its output when it
# has it. The result is "GENERATION STATUS BACK": the generation at the end, and how the activation and the way back ended.
# shellcheck disable=SC2154 # those of begin
supervise() {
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
    attempt "$package" "$chosen"
    ended=$status
    present
    if [ "$ended" = 0 ]; then
        printf '%s\n' "boot $generation $change" >>"$state/history"
        notes_of "$package"
        [ -z "$stamp" ] || printf '%s\n' "$stamp" >"$stamp_file"
        [ "$chosen" != 0 ] || printf '%s.' "$activation" >"$script_file"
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
    ran=
    [ -n "$current" ] && found=$(inner "$1") || return 0
    # nix-darwin sets up /etc before launchd. If it failed earlier, jobs with the same names are somebody else's.
    [ "$kind" != darwin ] || [ ! -e /etc/static ] || [ ! -e "$found/etc" ] || [ /etc/static -ef "$found/etc" ] || return 0
    ran=$(readlink "$current") && ln -sfn "$found" "$current"
}

# tidy: removes old runs, the start of a long history, and the notes on generations that are gone.
tidy() {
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

# begin: starts run $number, which neither the session's end nor a signal to its process group reaches. Its variables are
#   id, number        the deploy, and the run
#   package, chosen   the arguments of bring
#   seconds           how long an activation may take; 0 for no limit
#   stamp, open       what the host remembers of the deploy; 1 if steps follow
#   change            what the run adds to the history; see host.Change
#   since             what the last run's N.open has, if it is open
#   backup            the extension with which home-manager keeps files that are in its way; empty to fail instead
#   going_back        the line that stands in the log before the way back
begin() {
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
    for pause in 0.02 0.03 0.05 0.1 0.1 0.1 0.1 0.1 0.1 0.1 0.1 0.1; do
        [ ! -e "$state/$number.result" ] || break
        sleep $pause
    done
    say_run "$number"
    lines=$(($(wc -l 2>/dev/null <"$state/$number.log" || echo 0) - seen))
    [ $lines -le 1000 ] || { lines=1000 && say more yes; }
    [ $lines -le 0 ] || tail -n +$((seen + 1)) "$state/$number.log" | head -n $lines | sed 's/^/log /'
    describe
}

case $1 in
read) survey ;;
prepare)
    # With this call Nix makes the folder by which home-manager chooses the link, as it does in an activation.
    [ "$kind" != home-manager ] || nix-env -q >/dev/null 2>&1
    survey
    ;;
begin) locate && begin && follow ;;
follow) locate && follow ;;
accept) locate && rm -f "$state/$number.open" && say read yes ;;
keep) locate && present && printf '%s\n' "kept $generation $change" >>"$state/history" && say read yes ;;
supervise) locate && supervise ;;
bring) special=$4 && locate && bring "$2" "$3" ;;
esac
