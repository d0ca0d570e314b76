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
current_home=$own/home-manager/gcroots/current-home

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

# say_run N: prints "run N STATE ID PACKAGE", with the result if it has one. The process comes first, because it leaves the
# result as it ends.
say_run() {
    [ -r "$state/$1.run" ] && read -r by process born of <"$state/$1.run" || return 0
    run='cut'
    [ -e "$state/$1.result" ] || ! kill -0 "$process" 2>/dev/null || [ "$born" != "$(birth "$process")" ] || run=running
    [ ! -e "$state/$1.result" ] || run=ended
    say run "$1 $run $by $of"
    say process "$process"
    [ $run != ended ] || say result "$(cat "$state/$1.result")"
    [ ! -e "$state/$1.open" ] || say open "$(cat "$state/$1.open")"
}

# describe: prints what the link leads to and what runs. Call it after say_run, so that it shows the end of an ended run.
describe() {
    present
    say link "$link"
    [ -z "$holds" ] || say holds "$generation $holds"
    case $kind in
    home-manager) current=$current_home ;;
    darwin) current=/run/current-system ;;
    *) current= ;;
    esac
    if [ -n "$current" ]; then
        ! found=$(inner "$current") || say running "$found"
        ! found=$(inner "$link") || say starts "$found"
    fi
    # home-manager then skips the services, and still ends well (modules/systemd.nix).
    for unit in "$link"/home-files/.config/systemd/user/*.wants/*; do
        [ ! -e "$unit" ] || [ -d "/run/user/$(id -u)/systemd" ] || say no-manager yes
        break
    done
    notes_of "$holds"
    [ ! -r "$stamp_file" ] || say stamp "$(cat "$stamp_file")"
    [ "$holds" != "$wanted" ] || [ ! -r "$script_file" ] || [ "$(cat "$script_file")" = "$activation." ] || say other-script yes
    [ "$history" = 0 ] || for number in $(numbers "$link-" -link); do
        past=$(readlink "$link-$number-link") || continue
        made=$(stat -c %Y "$link-$number-link" 2>/dev/null || stat -f %m "$link-$number-link" 2>/dev/null)
        notes_of "$past"
        say past "$number ${made:-0} $past $(cat "$stamp_file" 2>/dev/null)"
    done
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

# bring PACKAGE GENERATION: sets the link and activates. GENERATION is the package's number, or 0 for a new one.
# shellcheck disable=SC2154 # the variables at the top
bring() {
    driver=
    [ "$2" = 0 ] || recall "$1"
    if [ "$kind,$activation" = home-manager, ]; then
        driver=0
        [ ! -r "$1/gen-version" ] || [ "$(cat "$1/gen-version")" -lt 1 ] || driver=1
    fi
    # The old driver sets the link itself, after its checks.
    if [ "$2" != 0 ]; then
        nix-env -p "$link" --switch-generation "$2" || return
    elif [ "$driver" != 0 ]; then
        nix-env -p "$link" --set "$1" || return
    fi
    case $kind,$activation in
    custom,) ;;
    home-manager,)
        if [ "$driver" = 1 ]; then
            "$1/activate" --driver-version 1
        else
            "$1/activate" && present && { [ "$holds" = "$1" ] || nix-env -p "$link" --set "$1"; }
        fi
        ;;
    darwin,)
        # Until 2025 a part ran as an ordinary user (nix-darwin's darwin-rebuild.sh).
        if [ -x "$1/activate-user" ] && ! grep -q '^# nix-darwin: deprecated$' "$1/activate-user"; then
            (become 0 "$login" '' "$1/activate-user") || return
        fi
        "$1/activate"
        ;;
    *)
        [ ! -d "$link" ] || cd "$link" || return
        PROFILE=$link DRY_ACTIVATE=0 BOOT=0 /bin/sh -e -c "$activation"
        ;;
    esac
}

# attempt PACKAGE GENERATION: is bring within $seconds. It sets status, to "late" after that time.
# shellcheck disable=SC2154 # those of begin
attempt() {
    (become "$seconds" "$USER" '' /bin/sh -c 'eval "$1"' sh "$script" bring "$1" "$2")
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
    before=$generation old=$holds newest=$(numbers "$link-" -link | tail -n 1) back=-
    if [ -n "$since" ] || [ "$open" = 1 ]; then echo "${since:-$before $old}" >"$state/$number.open" || exit; fi
    attempt "$package" "$chosen"
    ended=$status
    present
    if [ "$ended" = 0 ]; then
        notes_of "$package"
        [ -z "$stamp" ] || printf '%s\n' "$stamp" >"$stamp_file"
        [ "$chosen" != 0 ] || printf '%s.' "$activation" >"$script_file"
    elif [ "$generation" != "$before" ]; then
        failed=$generation
        printf '\n%s\n' "$going_back"
        if [ "$before" = 0 ]; then
            rm -f "$link" && back=removed
        else
            blame_home "$package"
            attempt "$old" "$before"
            back=$status
            [ "$back" = 0 ] || [ -z "$ran" ] || ln -sfn "$ran" "$current_home"
        fi
        present
        # Or a later rollback would go there.
        [ "$failed" -le "${newest:-0}" ] || [ "$failed" = "$generation" ] || rm -f "$link-$failed-link"
    fi
    if [ "$ended,$open" = 0,0 ] || { [ "$ended" != 0 ] && [ -z "$since" ]; }; then rm -f "$state/$number.open"; fi
    tidy
    echo
    echo "$generation $ended $back" >"$state/$id.new" && mv -f "$state/$id.new" "$state/$number.result"
}

# blame_home PACKAGE: has home-manager take a failed generation for the running one, and sets ran to the real one. Its next
# activation then removes the links and services that the failed one has left; it only knows those of current-home.
blame_home() {
    ran=
    [ "$kind" = home-manager ] && found=$(inner "$1") && ran=$(readlink "$current_home") && ln -sfn "$found" "$current_home"
}

# tidy: removes old runs, and the notes on generations that are gone.
tidy() {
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
#   since             what the last run's N.open has, if it is open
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
read)
    locate
    say_run "$(numbers "$state/" .run | tail -n 1)"
    describe
    ;;
prepare)
    # With this call Nix makes the folder by which home-manager chooses the link, as it does in an activation.
    [ "$kind" != home-manager ] || nix-env -q >/dev/null 2>&1
    locate
    say_run "$(numbers "$state/" .run | tail -n 1)"
    describe
    ;;
begin) locate && begin && follow ;;
follow) locate && follow ;;
accept) locate && rm -f "$state/$number.open" && say read yes ;;
supervise) locate && supervise ;;
bring) locate && bring "$2" "$3" ;;
esac
