# Says which boot loader $toplevel installs, and what that system needs on a boot partition.
# uses: root.sh loader.sh bootsystems.sh
# input: toplevel

root=
if can_boot "$toplevel"; then
    printf 'loader %s\n' "$(loader_of "$toplevel")"
    { boot_installer "$toplevel" && boot_systems "${toplevel%/*}" '' "$toplevel" && echo complete; } | sed 's/^/boot-layout /'
fi
