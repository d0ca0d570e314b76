# Adds details to each generation that history prints.
# uses: say.sh origin.sh

# details_of TOPLEVEL: prints the kernel, the revision and the stamp of a generation. It runs none of the generation's programs.
details_of() {
    local kernel='' modules revision kept line
    # As in nixos-rebuild list-generations, the folder of the modules names the kernel. One without modules has its package's name.
    for modules in "$1"/kernel-modules/lib/modules/*; do
        [ -d "$modules" ] && kernel=${modules##*/}
    done
    [ -n "$kernel" ] || kernel=$(readlink "$1/kernel" | sed -n 's|.*-linux[^/-]*\(-[^/0-9-][^/-]*\)*-\([0-9][^/]*\)/[^/]*$|\2|p')
    [ -z "$kernel" ] || say past-kernel "$kernel"
    # This script has the answer to nixos-version --json as a text.
    if [ -f "$1/sw/bin/nixos-version" ]; then
        revision=$(head -c 20000 "$1/sw/bin/nixos-version" | sed -n 's/.*"configurationRevision":"\([^"]*\)".*/\1/p')
        [ -z "$revision" ] || say past-revision "$revision"
    fi
    kept=$origins/${1##*/}
    if [ -f "$kept" ]; then
        IFS= read -r line 2>/dev/null <"$kept" && [ ${#line} -le 4000 ] && say past-stamp "$line"
    elif [ -d "$origins" ]; then
        say past-foreign yes
    fi
    return 0
}
