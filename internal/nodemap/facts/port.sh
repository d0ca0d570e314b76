# Who listens on $port, by $protocol.
# uses: say.sh
# optional: port protocol - from the environment

needs Linux test -d /proc/self
case $protocol in
udp) sockets=-u ;;
*) sockets=-t ;;
esac
found=$(ss -H -n -l "$sockets" "sport = :$port") || exit
if [ -n "$found" ]; then say open yes; else say open no; fi
while read -r _ _ _ address _; do
    address=${address%:*} address=${address#[}
    [ -z "$address" ] || say addresses "${address%]}"
done <<END
$found
END
