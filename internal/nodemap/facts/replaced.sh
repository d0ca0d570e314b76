# The store paths that processes have loaded but no system or profile has, and the installed ones with similar names; see ReadReplaced.
# uses: say.sh storeusers.sh

export LC_ALL=C

# list_installed: prints the closures of the profiles. Those with a NixOS system don't count, because only the running one does.
list_installed() {
    local profile closure
    list_profiles | while IFS= read -r profile; do
        case $profile in /nix/var/nix/profiles/system | /nix/var/nix/profiles/system-profiles/*) continue ;; esac
        if [ -e "$profile" ] && closure=$(nix-store --query --requisites "$profile" 2>/dev/null); then
            printf '%s\n' "$closure" | sed 's/^/profile /'
        elif [ -e "$profile" ] || is_hidden "$profile"; then
            printf 'unlisted %s\n' "$profile"
        fi
    done
}

# choose_lines is an awk program that keeps the answer small. Two names are similar if their first words are the same.
# shellcheck disable=SC2016 # awk's variables
choose_lines='
function first_word(path) { sub(/.*\//, "", path); split(path, word, "-"); return word[2] }
$1 == "system" || $1 == "profile" { if (!($2 in owner)) owner[$2] = $1; next }
/^[^ ]*\/maps:[^ ]/ {
    path = substr($0, index($0, ":") + 1)
    if (path in owner) next
    is_wanted[first_word(path)] = 1
}
{ print }
END { for (path in owner) if (first_word(path) in is_wanted) print owner[path], path }'

needs Nix command -v nix-store
say uid "$(id -u)"
[ -d /proc/self ] || { say denied all && exit; }
system=
[ ! -e /run/current-system ] || system=$(nix-store --query --requisites /run/current-system) || exit
chosen=$({
    printf '%s\n' "$system" | sed -n 's|^/|system /|p'
    list_installed
    list_mapped '/nix/store/[0-9a-z]\{32\}-[^/ ]*'
} | awk "$choose_lines") || exit
{
    printf '%s\n' "$chosen" | grep -E '^(system|profile|unlisted) '
    printf '%s\n' "$chosen" | add_cgroups
} | sort -u | while read -r field value; do say "$field" "$value"; done
properties=Id,ActiveState,SubState,Transient,Restart,RefuseManualStart,RefuseManualStop,TriggeredBy,WantedBy,RequiredBy,BoundBy,ConsistsOf
say units "$(timeout 10 systemctl show -p $properties '*.service' '*.target' 2>/dev/null)"
