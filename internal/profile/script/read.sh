# Reports a profile and its runs; package host reads the answer.
#
# uses: link.sh
# optional: kind activation - the profile as the map has it
# optional: wanted - the map's package; empty if it was not evaluated
# optional: history - 1 to list the generations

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

# say_run N: prints "run N STATE ID PACKAGE", with the result if it has one. The process comes first, because it leaves the
# result as it ends.
say_run() {
    local born by of process run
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
    [ ! -e "$state/$1.open" ] || [ ! -s "$state/broken" ] || sed 's/^/broken /' "$state/broken"
}

# describe: prints what the link leads to and what runs. Call it after say_run, so that it shows the end of an ended run.
# shellcheck disable=SC3013 # every sh knows -ef
describe() {
    local found made number past unit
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
    [ ! -r "$back_file" ] || say rollback "$(cat "$back_file")"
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
            $1 == "kept" && /"purpose":"watch"/ && $0 != watch { other = $0 }
            END { if (other ~ /"state":"failed"/) print "change", other }
            END { if (last != "") print "change", last; if (watch != "") print "change", watch }' "$state/history"
    fi
    say read yes
}
