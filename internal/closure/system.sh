# Prints what $toplevel says about itself, and which files it lacks that a NixOS system has. Then each of its
# specialisations follows, after a line "specialisation TOPLEVEL NAME".
# input: toplevel

# in_store FILE: a link can lead to any file or device of this machine.
in_store() { case $(readlink -e "$1") in "${toplevel%/*}"/*) ;; *) return 1 ;; esac; }

describe() {
    local file
    for file in system init-interface-version switch-inhibitors nixos-version etc/hostname etc/deploy-ssh-secrets; do
        in_store "$1/$file" && printf '%s %s\n' $file "$(tr '\n' ' ' <"$1/$file")"
    done
}
cd "$toplevel" || exit
for file in nixos-version bin/switch-to-configuration; do
    [ -e $file ] || echo "lacks $file"
done
describe .
for link in kernel initrd kernel-modules; do
    in_store $link && echo "$link $(readlink -f $link)"
done
in_store kernel-params && printf 'kernel-params %s\n' "$(head -n 1 kernel-params)"
for link in specialisation/* specialisation/.[!.]*; do
    { [ -e "$link/bin/switch-to-configuration" ] && in_store specialisation && in_store "$link"; } || continue
    printf 'specialisation %s %s\n' "$(readlink -f "$link")" "$(printf %s "${link#*/}" | tr '\n\r' '  ')"
    describe "$link"
done
exit 0
