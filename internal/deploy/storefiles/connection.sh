# Prints the facts about the network that our login has come through.
# uses: say.sh

# say_connection PIDS: prints the connection of these processes of sshd, which are separated by "|", and its interfaces.
say_connection() {
    local here peer device details
    # Forwarded connections come later, so they have higher descriptors.
    # shellcheck disable=SC2046 # descriptor, local end, peer
    set -- $(timeout 10 ss -Htnp state established 2>/dev/null |
        sed -nE -e 's/\[::ffff:([0-9.]*)\]/\1/g' -e "s/^ *[0-9]+ +[0-9]+ +([^ ]+) +([^ ]+) .*pid=($1),fd=([0-9]+).*/\\4 \\1 \\2/p" | sort -n)
    [ $# -ge 3 ] || return 0
    say connection "$2 $3"
    case $3 in 127.* | '[::1]:'*) timeout 10 ss -Htne src "$3" dst "$2" 2>/dev/null | sed -n 's,.*/\([^/]*[.]service\).*,tunnel \1,p' ;; esac
    here=$(address_of "$2")
    peer=$(address_of "$3")
    ip -o route get "$peer" from "$here" 2>/dev/null |
        sed -nE -e 'h; s/.* via (inet6 )?([^ ]+).*/gateway \2/p' -e 'g; s/.* dev ([^ ]+).*/via \1/p'
    ip -o address show to "$here" 2>/dev/null | while read -r _ device details; do
        case $details in *' dynamic '*) say leased yes ;; esac
        say via "${device%@*}"
        ip -o -4 address show dev "${device%@*}" | sed -n '1s/.* inet \([0-9.]*\).*/ipv4 \1/p'
    done
}

# address_of END: prints an end of a connection without its port, interface and brackets.
address_of() {
    local address="${1%:*}"
    address=${address%\%*}
    address=${address#\[}
    printf '%s\n' "${address%\]}"
}

say_interfaces() {
    local fact value
    ip link show 2>/dev/null |
        sed -n 's/^[0-9]*: \([^:@]*\).*/interface \1/p; s/^ *altname /altname /p; /permaddr/d; s,^ *link/ether \([^ ]*\).*,mac \1,p' |
        while read -r fact value; do
            say "$fact" "$value"
            if [ "$fact" = interface ] && [ -e "/sys/class/net/$value/device" ]; then say_card "$value"; fi
        done
}

# say_card INTERFACE: prints its driver's module, and the names that udev can give it.
say_card() {
    local module properties policy property
    if module=$(readlink "/sys/class/net/$1/device/driver/module"); then say card-module "${module##*/}"; fi
    properties=$(timeout 5 udevadm info -q property "/sys/class/net/$1" 2>/dev/null)
    for policy in FROM_DATABASE ONBOARD SLOT PATH; do # as in systemd's 99-default.link
        for property in $properties; do
            case $property in "ID_NET_NAME_$policy="?*) say predictable "${property#*=}" ;; esac
        done
    done
}
