#!/bin/bash
# boot-loader [boot]: play the boot loader: print the toplevel that it starts from the
# files under /boot, nothing where there is no entry. Of several loaders the one that was
# installed last starts. With "boot" the entry's counter ends as after a boot that went well.
export PATH=/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C
cd /boot || exit
conf=loader/loader.conf
[ ! -e /efi/$conf ] || conf=/efi/$conf # /boot is an XBOOTLDR partition

init_in() { sed -n 's/.*[ \t]init=\([^ \t]*\)\/init.*/\1/p' "$@" | head -n 1; }

# The menu's order: entries without tries left at the end, else the newest version first.
menu() {
  local file name tries good key version
  for file in loader/entries/*.conf; do
    [ -e "$file" ] || continue
    name=${file##*/} tries=
    [[ $name =~ ^(.*)\+([0-9]+)(-[0-9]+)?\.conf$ ]] && name=${BASH_REMATCH[1]}.conf tries=${BASH_REMATCH[2]}
    good=1
    [ "$tries" != 0 ] || good=0
    while read -r key version && [ "$key" != version ]; do :; done <"$file"
    [ "$key" = version ] || version=
    printf '%s\t%s\t%s\t%s\n' "$good" "$version" "$name" "$file"
  done | sort -r -V
}

systemd_boot() {
  local key pattern good name file first=
  while read -r key pattern; do
    while IFS=$'\t' read -r good _ name file; do
      first=${first:-$file}
      # shellcheck disable=SC2053 # it is a pattern
      [[ $name == $pattern ]] || continue
      [ "$good" = 1 ] || [ "$key" != preferred ] || continue
      found=$file
      return
    done < <(menu)
  done < <(grep '^preferred ' "$conf"; grep '^default ' "$conf")
  found=$first
}

# shellcheck disable=SC2012 # the names are ours
case $(ls -t "$conf" grub/grub.cfg extlinux/extlinux.conf external "$(grep -l init-script-builder /sbin/init)" 2>/dev/null | head -n 1) in
*/loader.conf)
  systemd_boot
  if compgen -G 'EFI/Linux/nixos-*.efi' >/dev/null; then found=$(printf '%s\n' EFI/Linux/nixos-*.efi | sort -V | tail -n 1); fi # lanzaboote
  [ -z "$found" ] || init_in "$found"
  # systemd-boot counts down, and systemd-bless-boot takes the counter away.
  [ "${1:-}" != boot ] || [[ $found != *+* ]] || mv "$found" "${found%+*}.conf"
  ;;
grub/*) sed -n '/^menuentry /,/^}/p' grub/grub.cfg | init_in ;;
extlinux/*) sed -n '/^LABEL nixos-default$/,/APPEND/p' extlinux/extlinux.conf | init_in ;;
external) base64 -d external ;;
/sbin/init) sed -n 's/^exec \(.*\)\/init$/\1/p' /sbin/init ;;
esac
