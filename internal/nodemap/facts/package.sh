# The store paths that may be outputs of the package $name, in profiles and in running processes. summarisePackage picks the right ones.
# uses: say.sh storeusers.sh
# optional: name - from the environment
# global: pattern - matches those paths

export LC_ALL=C
pattern="/nix/store/[0-9a-z]\{32\}-${name}[^/ ]*"

# say_closure LINK: fails if Nix can't list it.
say_closure() {
    local closure path
    closure=$(nix-store --query --requisites "$1") || return
    printf '%s\n' "$closure" | grep -x "$pattern" | while read -r path; do say installed "$path $1"; done
}

needs Nix command -v nix-store
say name "$name"
say uid "$(id -u)"
[ ! -e /run/current-system ] || say_closure /run/current-system || exit
list_profiles | while IFS= read -r profile; do
    if [ -e "$profile" ]; then
        say_closure "$profile" 2>/dev/null || say unlisted "$profile"
    elif is_hidden "$profile"; then
        say unlisted "$profile"
    fi
done
if [ -d /proc/self ]; then
    list_mapped "$pattern" | add_cgroups | sort -u | while read -r field value; do say "$field" "$value"; done
else
    say denied all
fi
