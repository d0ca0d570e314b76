# Prints the host's public keys, of which a connection shows only one. It needs no root.
for public in /etc/ssh/ssh_host_*_key.pub; do
    [ -f "$public" ] || continue
    public_key=
    read -r public_type public_key _ 2>/dev/null <"$public"
    [ -z "$public_key" ] || printf 'host-key %s %s\n' "$public_type" "$public_key"
done
