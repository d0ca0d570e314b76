# Finds a profile's link, its generations, and our records of it.
#
# optional: name kind link activation - the profile as the map has it; link and activation may be empty
# global: own shared current - the user's state folder, the folder of all users' profiles, and the link to what runs
# global: link state - set by locate
# global: generation holds - set by present
# global: special base - set by find_specialisation
# global: stamp_file back_file script_file - set by notes_of
own=${XDG_STATE_HOME:-$HOME/.local/state} shared=/nix/var/nix/profiles
# The link to the generation that was activated last.
case $kind in
home-manager) current=$own/home-manager/gcroots/current-home ;;
darwin) current=/run/current-system ;;
*) current= ;;
esac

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
    local target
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
inner() {
    local found
    [ -e "$1/activate" ] && found=$(readlink -f "$1/activate") && printf '%s\n' "${found%/*}"
}

# find_specialisation: sets special to the name of the specialisation that a home runs, and base to the package that offers it.
# Both are empty without one. Call it after present.
# shellcheck disable=SC3013 # every sh knows -ef
find_specialisation() {
    local candidate offered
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

# notes_of PACKAGE: sets stamp_file, back_file and script_file. A file with the whole name of a store path would be a gc root.
notes_of() {
    set -- "${1##*/}"
    stamp_file=$state/stamp.${1%%-*} back_file=$state/stamp.back.${1%%-*} script_file=$state/script.${1%%-*}
}
