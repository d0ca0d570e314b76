#!/bin/bash
# install-boot-loader TOPLEVEL: write the boot menu under $BOOT (/boot) for every
# generation of the system profile, as the script in nixpkgs does for the loader that
# $LOADER names: the same files with the same text, as far as it decides what boots.
# Its wrapper (made with the toplevel) sets LOADER and the faults LOADER_FAULT and LOADER_SECONDS.
# LOADER_TIMEOUT is boot.loader.timeout, which extlinux's stays without.
# LOADER_LIMIT is configurationLimit, and ESP the folder with loader.conf if $BOOT is an XBOOTLDR partition.
# tests/installers holds this script and the real ones against the same model.
set -euo pipefail
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
default=${1:?usage: install-boot-loader TOPLEVEL}
boot=${BOOT:-/boot}
esp=${ESP:-$boot}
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

generations() { # numbers within the limit, oldest first; a dangling link counts for the limit
  local link n limit=${LOADER_LIMIT:-+1}
  [[ $limit != 0 || ($LOADER != systemd-boot* && $LOADER != lanzaboote) ]] || limit=+1
  for n in $(for link in "$profile"-*-link; do
    link=${link#"$profile"-}
    echo "${link%-link}"
  done | sort -n | tail -n "$limit"); do
    [ ! -e "$profile-$n-link" ] || echo "$n"
  done
}

date_of() { printf "%(${2:-%F})T" "$(stat -c %Y "$1")"; }

# name_of FILE [SUFFIX]: sets placed to the name of the copy of a file in the store.
name_of() { placed=${1#/nix/store/} && placed=${placed//\//-}${2:-}; }

# place FILE PATH: copies a file unless it is there. A full partition leaves half of it under another name.
place() { [ -e "$2" ] || { cp "$1" "$2.tmp" && mv "$2.tmp" "$2"; }; }

# copy LINK FOLDER: places the file behind a link, and adds its new name to copied.
copied=()
copy() {
  local source
  source=$(readlink -f "$1")
  name_of "$source"
  place "$source" "$2/$placed"
  copied+=("$placed")
}

# has_secrets TOPLEVEL: sets appender to the program that adds its initrd secrets.
has_secrets() {
  local text=''
  [ ! -e "$1/boot.json" ] || read -rd '' text <"$1/boot.json" || :
  [[ $text =~ \"initrdSecrets\":\ *\"([^\"]*) ]] && appender=${BASH_REMATCH[1]}
}

no_secrets() { echo 'failed to create initrd secrets' >&2 && exit 1; }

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
  local i built links=() targets=() dates=() critical=''
  mkdir -p "$boot/loader/entries" "$boot/EFI/nixos" "$esp/loader"
  [ "$LOADER" = systemd-boot ] || counter=+3
  # This runs in each deploy of the tests, so it starts few processes.
  local -A hashes=() written=()
  for entry in "$boot/loader/entries"/nixos-*.conf; do
    [[ -s $entry && $entry =~ /nixos-([0-9a-f]+)[.]conf$ ]] || continue
    IFS= read -rd '' text <"$entry" || hashes[$text]=${BASH_REMATCH[1]}
  done
  mapfile -t links < <(systems)
  if [ ${#links[@]} -gt 0 ]; then
    mapfile -t targets < <(readlink -f "${links[@]}" "${links[@]/%//kernel}" "${links[@]/%//initrd}")
    mapfile -t dates < <(stat -c %Y "${links[@]}")
  fi
  for i in "${!links[@]}"; do
    link=${links[i]} toplevel=${targets[i]} kernel=${targets[i + ${#links[@]}]} initrd=${targets[i + 2 * ${#links[@]}]}
    printf -v built '%(%F)T' "${dates[i]}"
    n=${link#"$profile"-} n=${n%%-link*}
    special=${link#*/specialisation/}
    [ "$special" != "$link" ] || special=
    name_of "$kernel" .efi && kernel=$placed
    name_of "$initrd" .efi && initrd=$placed
    if has_secrets "$toplevel"; then
      name_of "${appender%/bin/*}/${appender##*/}" .efi
      hash=$(printf 'EFI/nixos/%s\nEFI/nixos/%s' "$initrd" "$placed" | sha256sum)
      initrd=${hash%% *}-initrd.efi
    fi
    wanted+=("$kernel" "$initrd")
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
    [ "$toplevel" != "$default" ] || chosen=$entry.conf critical=$initrd
    # What is left of an entry's tries stays.
    file=("$boot/loader/entries/$entry"*.conf)
    [ -e "${file[0]}" ] || file=("$entry$counter.conf")
    entries+=("${file[0]##*/}") texts+=("$text")
  done
  # It makes room before it writes.
  keep "$boot/EFI/nixos" "${wanted[@]}"
  keep "$boot/loader/entries" "${entries[@]}"
  for n in "${!entries[@]}"; do
    place "${targets[n + ${#links[@]}]}" "$boot/EFI/nixos/${wanted[2 * n]}"
    initrd=${targets[n + 2 * ${#links[@]}]} placed=$boot/EFI/nixos/${wanted[2 * n + 1]}
    if [ -z "${written[$placed]:-}" ] && has_secrets "${targets[n]}"; then
      written[$placed]=1
      cat "$initrd" >"$placed.tmp"
      if "$appender" "$placed.tmp"; then mv "$placed.tmp" "$placed"; else
        rm "$placed.tmp"
        [ "${placed##*/}" != "$critical" ] || no_secrets
      fi
    fi
    place "$initrd" "$placed"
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
    } >"$esp/loader/loader.tmp"
  )
  mv "$esp/loader/loader.tmp" "$esp/loader/loader.conf"
}

grub_entry() { # NAME OPTIONS TOPLEVEL CURRENT
  local kernel initrd init secrets
  copy "$3/kernel" "$boot/kernels"
  kernel=$placed
  copy "$3/initrd" "$boot/kernels"
  initrd=$placed init=$(readlink -f "$3/init")
  if has_secrets "$3"; then
    secrets=${init%/init} secrets=${secrets##*/}-secrets
    if "$appender" "$boot/kernels/$secrets.tmp" >&2; then
      mv "$boot/kernels/$secrets.tmp" "$boot/kernels/$secrets"
      copied+=("$secrets") initrd+=" /kernels/$secrets"
    elif [ "$4" = 1 ]; then
      no_secrets
    fi
  fi
  printf 'menuentry "%s" %s {\n\n  linux /kernels/%s init=%s %s\n  initrd /kernels/%s\n}\n\n' "$1" "$2" "$kernel" "$init" "$(<"$3/kernel-params")" "$initrd"
}

grub_generation() { # NAME SUFFIX TOPLEVEL OPTIONS CURRENT
  local link specialisations
  specialisations=$(compgen -G "$3/specialisation/*" || true)
  [ -z "$specialisations" ] || [ "$5" = 1 ] || echo "submenu \"$1$2\" --class submenu {"
  grub_entry "$1${specialisations:+ - Default}$2" "$4" "$3" "$5"
  for link in $specialisations; do
    grub_entry "$1 - (${link##*/} - $(date_of "$link") - $(<"$link/nixos-version"))" "" "$link" 1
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
  keep "$boot/kernels" "${copied[@]}"
}

extlinux_entry() { # TOPLEVEL TAG
  local path label="NixOS - Default"
  path=$(readlink -f "$1")
  [ "$2" = default ] || label="NixOS - Configuration $2 ($(date_of "$path" "%F %H:%M") - $(<"$path/nixos-version"))"
  copy "$path/kernel" "$boot/nixos"
  copy "$path/initrd" "$boot/nixos"
  printf '\nLABEL nixos-%s\n  MENU LABEL %s\n  LINUX ../nixos/%s\n  INITRD ../nixos/%s\n  APPEND init=%s/init %s\n' "$2" "$label" \
    "${copied[-2]}" "${copied[-1]}" "$path" "$(<"$path/kernel-params")"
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
  keep "$boot/nixos" "${copied[@]}"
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

# lanzaboote ignores the default, and deletes only when it has written everything (rust/tool/systemd/src/install.rs).
lanzaboote() {
  local n link stub stubs=()
  mkdir -p "$boot/EFI/nixos" "$boot/EFI/Linux" "$boot/loader"
  for n in $(generations); do
    link=$profile-$n-link
    copy "$link/kernel" "$boot/EFI/nixos"
    copy "$link/initrd" "$boot/EFI/nixos"
    stub=nixos-generation-$n-$(readlink "$link" | cut -c 12-43).efi
    [ -s "$boot/EFI/Linux/$stub" ] || printf 'MZ\0 init=%s/init \0' "$(readlink "$link")" >"$boot/EFI/Linux/$stub"
    stubs+=("$stub")
  done
  grep -qs 'nixos-\*' "$boot/loader/loader.conf" || echo 'default nixos-*' >"$boot/loader/loader.conf"
  keep "$boot/EFI/nixos" "${copied[@]}"
  keep "$boot/EFI/Linux" "${stubs[@]}"
}

# A loader that only its maker can read, as boot.loader.external allows.
external() { echo "$default" | base64 -w 0 >"$boot/external"; }

case ${LOADER:=systemd-boot} in
systemd-boot | systemd-boot-counting) systemd_boot ;;
grub | extlinux | lanzaboote | external) "$LOADER" ;;
init-script) init_script ;;
*)
  echo "install-boot-loader: unknown boot loader $LOADER" >&2
  exit 1
  ;;
esac
