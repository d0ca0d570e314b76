# add_to_list LIST: adds the units of standard input to a list in /run/nixos. The next switch
# works on these lists, whoever starts it.
add_to_list() {
    local unit
    mkdir -p /run/nixos
    while read -r unit; do printf '%s\n' "$unit" >>"/run/nixos/$1-list"; done
}
