# The functions for a build host.
# uses: buildhostrun.sh
# input: name - the run
keys=$HOME/.ssh/authorized_keys

fail() {
    echo "$1" >&2
    exit 1
}

# begin: makes the folder, removes those that killed runs have left, and describes this machine.
begin() {
    local tool type
    for tool in nix nix-store nix-daemon gzip; do
        command -v $tool >/dev/null || fail "the user $(id -un) has no $tool in PATH"
    done
    (umask 077 && mkdir -p "$folder") || exit
    find "$base" -mindepth 1 -maxdepth 1 -type d -name 'build-*' -mtime +1 -exec rm -rf {} + # an expiry
    printf 'folder %s\n' "$folder"
    printf 'zstd %s\n' "$(command -v zstd)"
    printf 'processors %s\n' "$(nproc 2>/dev/null)"
    sed -n 's/^MemAvailable: *\([0-9]*\) kB$/memory \1/p' /proc/meminfo 2>/dev/null
    for type in ed25519 ecdsa rsa; do
        sed 's/^/host-key /' /etc/ssh/ssh_host_${type}_key.pub 2>/dev/null
    done
    return 0
}

# end NAME...: removes all that the run has made, with the gc roots that keep.sh made under these names.
end() {
    local copy
    for copy; do rm -rf "/nix/var/nix/gcroots/deploy-ssh-copy/${copy:?}" 2>/dev/null; done
    rm -rf "$folder"
    withdraw "$name" || exit
    rmdir "$base" 2>/dev/null || true
}

# send SCRIPT PACK: prints the archives that the script prints, through the command PACK.
send() {
    local said
    { said=$({ eval "$1" | $2; } 2>&1 >&4); } 4>&1 || fail "$said"
    case $said in *error:*) fail "$said" ;; esac
}

# offer ID KEY SCRIPT PACK: lets the owner of a key log in for ten minutes. The first login gets a line
# for receive.sh and what send prints, and no login gets anything else. See AUTHORIZED_KEYS FILE FORMAT in sshd(8).
offer() {
    local until expiry
    umask 077
    [ ! -L "$keys" ] || fail "$keys is a link, so another program manages it"
    # The login shell can be any shell, so the command must work without quotes.
    case $folder in *[!A-Za-z0-9/._@+-]*) fail "the folder $folder has unusual characters" ;; esac
    until=$(($(date +%s) + 600)) && expiry=$(date -d "@$until" +%Y%m%d%H%M%S) || exit # an expiry
    printf '%s\n' "$3" >"$folder/$1.dump" || exit
    printf '%s\n' "$PATH" "$4" >"$folder/$1.settings" || exit
    cat >"$folder/$1" <<'END' || exit
{ read -r PATH && read -r pack; } <"$0.settings" && export PATH && rm "$0.settings" &&
    printf '\ndeploy-ssh archives\n' && /bin/sh "$0.dump" | $pack
END
    mkdir -p "${keys%/*}" && lock || exit
    [ -z "$(tail -c 1 "$keys" 2>/dev/null)" ] || echo >>"$keys" || exit
    echo "restrict,expiry-time=\"$expiry\",command=\"/bin/sh $folder/$1\" $2 deploy-ssh-offer:$until:$name:$1" >>"$keys"
}

# withdraw ID: removes the key of an offer, or all keys of a run, and those that have expired. The file is
# replaced as a whole, so that a full disk can't lock anybody out.
withdraw() {
    local now
    grep -qs ' deploy-ssh-offer:' "$keys" && [ ! -L "$keys" ] || return 0
    lock || exit
    now=$(date +%s) # an expiry
    cp -p "$keys" "$keys.deploy-ssh" && awk -v id="$1" -v now="$now" '
        /^restrict,/ && split($NF, w, ":") == 4 && w[1] == "deploy-ssh-offer" &&
            (w[2] + 0 < now + 0 || w[3] == id || w[4] == id) { next }
        { print }' "$keys" >"$keys.deploy-ssh" && sync "$keys.deploy-ssh" && mv -f "$keys.deploy-ssh" "$keys"
}

# lock: keeps other copies and runs from the keys until this script ends.
lock() { umask 077 && exec 9>>"$base/keys.lock" && flock -w 10 9; }
