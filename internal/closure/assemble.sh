# Puts archives that don't come from the deployer as they are into its requests for the daemon.
# uses: archives.sh
# input: window_log - for zstd's --long
# global: work - a folder on the disk, if there are patches

# assemble: follows the plan on descriptor 5, which has one instruction a line:
#   print FORMAT          prints bytes
#   pass SIZE             passes on so many bytes of the input
#   bundle                begins a bundle of patches
#   bases REQUESTS SIZES  adds to its old archives, with print_archives
#   patch AT SIZE LENGTH  adds to the bundle's new archives, from a range of the old ones and LENGTH bytes of the input
#   take AT SIZE          prints a range of the new archives
# shellcheck disable=SC2059 # see above
assemble() {
    local verb first rest
    while read -r verb first rest <&5; do
        case $verb in
        print) printf "$first" ;;
        pass) head -c "$first" ;;
        bundle) : >"$work/old" && : >"$work/new" ;;
        bases) print_archives "$first" "$rest" >>"$work/old" ;;
        patch) apply_patch "$first" "${rest% *}" "${rest#* }" >>"$work/new" ;;
        take) range "$work/new" "$first" "$rest" ;;
        *) false ;;
        esac || return
        [ "$verb" = print ] || moving
    done
}

# moving: tells the deployer, by descriptor 6, that the stream has not stalled. It can't always see a path grow.
moving() { echo moving >&6; }

# apply_patch AT SIZE LENGTH: the patch's checksum finds a base that differs.
apply_patch() {
    range "$work/old" "$1" "$2" >"$work/window" && head -c "$3" | zstd -dcq --long="$window_log" --patch-from="$work/window"
}

# range FILE AT SIZE
range() { dd if="$1" iflag=skip_bytes,count_bytes skip="$2" count="$3" bs=1M status=none; }

# make_work: makes the folder $work, and removes those that a power cut has left.
make_work() {
    local left shell
    for left in $(set +f && echo /nix/var/deploy-ssh-patches.*.*); do
        shell=${left#*.}
        [ -d "/proc/${shell%.*}" ] || rm -rf "$left"
    done
    work=$(mktemp -d /nix/var/deploy-ssh-patches.$$.XXXXXXXX)
}
