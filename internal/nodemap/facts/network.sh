# The host's own addresses and its gateways. Those for itself alone are left out.
# uses: say.sh

needs Linux test -d /proc/self
known=
shown=$(ip -o address show up) || exit
routes=$(ip -4 -o route show default && ip -6 -o route show default) || exit
say hostName "$(uname -n)"
while read -r _ interface _ address rest; do
    case $rest in
    *"scope host"* | '') ;;
    *)
        say addresses "${address%/*}"
        case $known in
        *" $interface "*) ;;
        *) say interfaces "$interface" && known="$known $interface " ;;
        esac
        ;;
    esac
done <<END
$shown
END
while read -r _ via gateway _; do
    [ "$via" != via ] || say gateways "$gateway"
done <<END
$routes
END
