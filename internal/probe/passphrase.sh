# Finds out whether a boot may need a person.
# uses: root.sh

# may_ask_for_passphrase: whether an encrypted disk is open that neither a key file nor a TPM without a PIN is known to unlock.
may_ask_for_passphrase() {
    local mapped disk tokens
    for mapped in "$root"/sys/block/dm-*; do
        grep -qs '^CRYPT-LUKS' "$mapped/dm/uuid" || continue
        NAME=$(cat "$mapped/dm/name") awk '$1 == ENVIRON["NAME"] && $3 ~ /^\// { found = 1 } END { exit !found }' "$root/etc/crypttab" 2>/dev/null && continue
        for disk in "$mapped"/slaves/*; do
            tokens=$(timeout 10 head -c 16384 "$root/dev/${disk##*/}" 2>/dev/null | tr -cd '!-~')
            case $tokens in *'"tpm2-pin":true'*) return 0 ;; *'"type":"systemd-tpm2"'* | *'"type":"clevis"'*) ;; *) return 0 ;; esac
        done
    done
    grep -qsx 1 "$root"/sys/fs/bcachefs/*/options/encrypted && return 0
    [ -e "$root/dev/zfs" ] && timeout 30 zfs get -H -o value -t filesystem keylocation 2>/dev/null | grep -qx prompt
}
