# A system has a link to each of its specialisations, and they have none back. See
# nixos/modules/system/activation/specialisation.nix in nixpkgs.
# uses: notes.sh say.sh systems.sh

# specialises SYSTEM BASE: whether a system is a specialisation of another one.
specialises() {
    local special
    for special in "$2"/specialisation/* "$2"/specialisation/.[!.]*; do
        leads_to "$special" "$1" && return 0
    done
    return 1
}

# specialisations_of BASE: prints each as "BASE SYSTEM NAME". A map that nobody trusts yet can lead links out of the store.
specialisations_of() {
    local special special_system
    [ ! -L "$1/specialisation" ] || return 0
    for special in "$1"/specialisation/* "$1"/specialisation/.[!.]*; do
        [ -d "$special" ] || continue
        special_system=$(readlink -f "$special")
        case $special_system in /nix/store/*) say specialisation "$(readlink -f "$1") $special_system ${special##*/}" ;; esac
    done
}

# specialisations TOPLEVEL: prints those of the profile's system, of the wanted one, and of the bases of what runs, what was booted,
# and what ran before a failed deploy. After --goal test only our own root leads to the base.
specialisations() {
    local present_system used parent earlier=''
    unwrap /nix/var/nix/profiles/system
    present_system=$unwrapped
    specialisations_of "$present_system"
    [ -z "$1" ] || leads_to "$present_system" "$1" || specialisations_of "$1"
    if [ -r "$baseline_note" ]; then
        read -r earlier _ <"$baseline_note"
    elif unseen_boot; then
        read -r earlier _ <"$reboot_note"
    fi
    for used in /run/current-system /run/booted-system $earlier; do
        leads_to "$used" "$present_system" || specialises "$used" "$present_system" && continue
        for parent in /nix/var/nix/profiles/system-*-link /nix/var/nix/gcroots/deploy-ssh-*; do
            specialises "$used" "$parent" || continue
            specialisations_of "$(system_of "$parent")"
            break
        done
    done
}

# etc_is FOLDER: whether /etc was made from this one. With system.etc.overlay there is no /etc/static, and each link leads
# straight into the store.
etc_is() {
    local name
    if [ -e /etc/static ]; then leads_to /etc/static "$1"; return; fi
    [ -d "$1" ] && find "$1/" -type l -lname '/nix/store/*' -printf '%P\n' | (
        while IFS= read -r name; do
            [ ! -L "/etc/$name" ] || [ ! -e "$1/$name" ] || leads_to "/etc/$name" "$1/$name" || exit 1
        done
    )
}

# provides_etc BASE: whether /etc leads into that system or one of its specialisations. An activation that stops half-way can leave
# it there while /run/current-system is still the old system, and then only our root keeps sshd's and PAM's files.
provides_etc() {
    local special
    for special in "$1" "$1"/specialisation/*; do
        etc_is "$special/etc" && return 0
    done
    return 1
}
