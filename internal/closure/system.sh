# Prints what $toplevel says about itself, and which files it lacks that a NixOS system has. Then each of its
# specialisations follows, after a line "specialisation TOPLEVEL NAME".
describe() {
    for file in system init-interface-version switch-inhibitors nixos-version; do
        [ -e "$1/$file" ] && printf '%s %s\n' $file "$(tr '\n' ' ' <"$1/$file")"
    done
}
cd "$toplevel" || exit
for file in nixos-version bin/switch-to-configuration; do
    [ -e $file ] || echo "lacks $file"
done
describe .
for link in kernel initrd kernel-modules; do
    [ -e $link ] && echo "$link $(readlink -f $link)"
done
[ -e kernel-params ] && printf 'kernel-params %s\n' "$(head -n 1 kernel-params)"
for link in specialisation/* specialisation/.[!.]*; do
    [ -e "$link/bin/switch-to-configuration" ] || continue
    printf 'specialisation %s %s\n' "$(readlink -f "$link")" "$(printf %s "${link#*/}" | tr '\n\r' '  ')"
    describe "$link"
done
exit 0
