#!/bin/bash
# install-boot-loader TOPLEVEL: write the boot menu under $BOOT (/boot) for every
# generation of the system profile, as the script in nixpkgs does for the loader that
# $LOADER names: the same files with the same text, as far as it decides what boots.
# Its wrapper (made with the toplevel) sets LOADER and the faults LOADER_FAULT and LOADER_SECONDS.
# LOADER_TIMEOUT is boot.loader.timeout, which extlinux's stays without.
set -euo pipefail
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
default=${1:?usage: install-boot-loader TOPLEVEL}
boot=${BOOT:-/boot}
timeout=${LOADER_TIMEOUT:-5}
profile=/nix/var/nix/profiles/system

case ${LOADER_FAULT:-} in
fails)
  echo "install-boot-loader: cannot write to the boot partition" >&2
  exit 1
  ;;
no-entry) exit 0 ;;
slow) sleep "$LOADER_SECONDS" ;;
esac

[ "${NIXOS_INSTALL_BOOTLOADER:-}" != 1 ] || echo "installing the loader itself" >&2

generations() { # numbers, oldest first
  local link
  for link in "$profile"-*-link; do
    [ -e "$link" ] || continue
    link=${link#"$profile"-}
    echo "${link%-link}"
  done | sort -n
}

date_of() { printf "%(${2:-%F})T" "$(stat -c %Y "$1")"; }

# place FILE FOLDER [SUFFIX]: copies a file of the store that is no link, and sets placed to its new name.
place() {
  placed=${1#/nix/store/}
  placed=${placed//\//-}${3:-}
  [ -e "$2/$placed" ] || cp "$1" "$2/$placed"
}

# copy LINK FOLDER: places the file behind a link, and prints its new name.
copy() { place "$(readlink -f "$1")" "$2" && echo "$placed"; }

# Removes from a folder what is not named behind it.
keep() {
  local folder=$1 path
  shift
  for path in "$folder"/*; do
    [[ " $* " == *" ${path##*/} "* ]] || rm -f "$path"
  done
}

systems() { # links: each generation, and behind it its specialisations
  local n
  for n in $(generations); do
    echo "$profile-$n-link"
    compgen -G "$profile-$n-link/specialisation/*" || true
  done
}

systemd_boot() {
  local n link toplevel kernel initrd special text hash entry chosen='' counter='' file=() wanted=() texts=() entries=()
  local i built links=() targets=() dates=()
  mkdir -p "$boot/loader/entries" "$boot/EFI/nixos"
  [ "$LOADER" = systemd-boot ] || counter=+3
  # This runs in each deploy of the tests, so it starts few processes.
  local -A hashes=()
  for entry in "$boot/loader/entries"/nixos-*.conf; do
    [[ -s $entry && $entry =~ /nixos-([0-9a-f]+)[.]conf$ ]] || continue
    IFS= read -rd '' text <"$entry" || hashes[$text]=${BASH_REMATCH[1]}
  done
  mapfile -t links < <(systems)
  if [ ${#links[@]} -gt 0 ]; then
    mapfile -t targets < <(readlink -f "${links[@]}" "${links[@]/%//kernel}" "${links[@]/%//initrd}")
    mapfile -t dates < <(stat -c %Y "${links[@]}")
  fi
  # It makes room before it writes.
  for entry in "${targets[@]:${#links[@]}}"; do entry=${entry#/nix/store/} && wanted+=("${entry//\//-}.efi"); done
  keep "$boot/EFI/nixos" "${wanted[@]}"
  for i in "${!links[@]}"; do
    link=${links[i]} toplevel=${targets[i]} kernel=${targets[i + ${#links[@]}]} initrd=${targets[i + 2 * ${#links[@]}]}
    printf -v built '%(%F)T' "${dates[i]}"
    n=${link#"$profile"-} n=${n%%-link*}
    special=${link#*/specialisation/}
    [ "$special" != "$link" ] || special=
    place "$kernel" "$boot/EFI/nixos" .efi
    kernel=$placed
    place "$initrd" "$boot/EFI/nixos" .efi
    initrd=$placed
    # Without an end of the last line; the name is the text's hash.
    text="title NixOS${special:+ ($special)}
version Generation $n NixOS $(<"$toplevel/nixos-version"), built on $built
linux /EFI/nixos/$kernel
initrd /EFI/nixos/$initrd
options init=$toplevel/init $(<"$toplevel/kernel-params")
machine-id $(</etc/machine-id)
sort-key nixos"
    hash=${hashes[$text]:-$(printf %s "$text" | sha256sum)}
    entry=nixos-${hash%% *}
    [ "$toplevel" != "$default" ] || chosen=$entry.conf
    # What is left of an entry's tries stays.
    file=("$boot/loader/entries/$entry"*.conf)
    [ -e "${file[0]}" ] || file=("$entry$counter.conf")
    entries+=("${file[0]##*/}") texts+=("$text")
  done
  keep "$boot/loader/entries" "${entries[@]}"
  for n in "${!entries[@]}"; do
    [ -e "$boot/loader/entries/${entries[n]}" ] || printf %s "${texts[n]}" >"$boot/loader/entries/${entries[n]}"
  done
  (
    set -C # one that an interrupted run has left makes the next one fail
    {
      echo "timeout $timeout"
      if [ -z "$chosen" ]; then # no generation is the system that was asked for
        echo 'default nixos-*'
      elif [ -n "$counter" ]; then
        printf 'preferred %s\ndefault nixos-*\n' "$chosen"
      else
        echo "default $chosen"
      fi
      echo 'console-mode keep'
    } >"$boot/loader/loader.tmp"
  )
  mv "$boot/loader/loader.tmp" "$boot/loader/loader.conf"
}

grub_entry() { # NAME OPTIONS TOPLEVEL
  printf 'menuentry "%s" %s {\n\n  linux /kernels/%s init=%s %s\n  initrd /kernels/%s\n}\n\n' "$1" "$2" \
    "$(copy "$3/kernel" "$boot/kernels")" "$(readlink -f "$3/init")" "$(<"$3/kernel-params")" "$(copy "$3/initrd" "$boot/kernels")"
}

grub_generation() { # NAME SUFFIX TOPLEVEL OPTIONS CURRENT
  local link specialisations
  specialisations=$(compgen -G "$3/specialisation/*" || true)
  [ -z "$specialisations" ] || [ "$5" = 1 ] || echo "submenu \"$1$2\" --class submenu {"
  grub_entry "$1${specialisations:+ - Default}$2" "$4" "$3"
  for link in $specialisations; do
    grub_entry "$1 - (${link##*/} - $(date_of "$link") - $(<"$link/nixos-version"))" "" "$link"
  done
  [ -z "$specialisations" ] || [ "$5" = 1 ] || echo '}'
}

grub() {
  local n link
  echo 'updating GRUB 2 menu...' >&2
  mkdir -p "$boot/grub" "$boot/kernels"
  {
    sed "s/timeout=5/timeout=$timeout/" <<'END'
# Automatically generated.  DO NOT EDIT THIS FILE!

    if [ -s $prefix/grubenv ]; then
      load_env
    fi

    if [ "${next_entry}" ]; then
      set default="${next_entry}"
      set next_entry=
      save_env next_entry
      set timeout=1
      set boot_once=true
    else
      set default=0
      set timeout=5
    fi
    set timeout_style=menu

    function savedefault {
        if [ -z "${boot_once}"]; then
        saved_entry="${chosen}"
        save_env saved_entry
        fi
    }

END
    grub_generation NixOS "" "$default" "--class nixos --unrestricted" 1
    echo 'submenu "NixOS - All configurations" --class submenu {'
    for n in $(generations | sort -rn); do
      link=$profile-$n-link
      grub_generation "NixOS - Configuration $n" " ($(date_of "$link") - $(<"$link/nixos-version"))" "$link" "--class nixos" 0
    done
    printf '}\n\n'
  } >"$boot/grub/grub.cfg.tmp"
  mv "$boot/grub/grub.cfg.tmp" "$boot/grub/grub.cfg"
}

extlinux_entry() { # TOPLEVEL TAG
  local path label="NixOS - Default"
  path=$(readlink -f "$1")
  [ "$2" = default ] || label="NixOS - Configuration $2 ($(date_of "$path" "%F %H:%M") - $(<"$path/nixos-version"))"
  printf '\nLABEL nixos-%s\n  MENU LABEL %s\n  LINUX ../nixos/%s\n  INITRD ../nixos/%s\n  APPEND init=%s/init %s\n' "$2" "$label" \
    "$(copy "$path/kernel" "$boot/nixos")" "$(copy "$path/initrd" "$boot/nixos")" "$path" "$(<"$path/kernel-params")"
}

extlinux() {
  local n link
  mkdir -p "$boot/extlinux" "$boot/nixos"
  {
    printf '%s\n' '# Generated file, all changes will be lost on nixos-rebuild!' '' \
      '# Change this to e.g. nixos-42 to temporarily boot to an older configuration.' 'DEFAULT nixos-default' '' \
      'TIMEOUT 50' 'MENU TITLE ------------------------------------------------------------'
    extlinux_entry "$default" default
    for n in $(generations | sort -rn); do
      extlinux_entry "$profile-$n-link" "$n-default"
      for link in $(compgen -G "$profile-$n-link/specialisation/*"); do extlinux_entry "$link" "$n-${link##*/}"; done
    done
  } >"$boot/extlinux/extlinux.conf.tmp"
  mv "$boot/extlinux/extlinux.conf.tmp" "$boot/extlinux/extlinux.conf"
}

init_script() {
  local n link
  init_text() { printf '#!/bin/sh\n# %s\n# created by init-script-builder.sh\nexec %s/init\n' "$1" "$2"; }
  {
    init_text 'NixOS - Default' "$default"
    echo "# older configurations: $boot/init-other-configurations-contents.txt"
  } >/sbin/init.tmp
  chmod +x /sbin/init.tmp
  for n in $(generations | sort -rn); do
    link=$profile-$n-link
    init_text "NixOS - Configuration $n ($(date_of "$link" '%F %T'))" "$link"
    printf '\n\n'
  done >"$boot/init-other-configurations-contents.txt"
  mv /sbin/init.tmp /sbin/init
}

# A loader that only its maker can read, as boot.loader.external allows.
external() { echo "$default" | base64 -w 0 >"$boot/external"; }

case ${LOADER:=systemd-boot} in
systemd-boot | systemd-boot-counting) systemd_boot ;;
grub | extlinux | external) "$LOADER" ;;
init-script) init_script ;;
*)
  echo "install-boot-loader: unknown boot loader $LOADER" >&2
  exit 1
  ;;
esac
