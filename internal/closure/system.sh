# Prints what $toplevel says about itself, and which files it lacks that a NixOS system has.
cd "$toplevel" || exit
for file in nixos-version bin/switch-to-configuration; do
    [ -e $file ] || echo "lacks $file"
done
for file in system init-interface-version switch-inhibitors nixos-version; do
    [ -e $file ] && echo "$file $(tr '\n' ' ' <$file)"
done
for link in kernel initrd kernel-modules; do
    [ -e $link ] && echo "$link $(readlink -f $link)"
done
[ -e kernel-params ] && printf 'kernel-params %s\n' "$(head -n 1 kernel-params)"
exit 0
