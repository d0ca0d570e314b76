# Ends the script with the status $foreign unless root or the user $login listens on $port of 127.0.0.1. With
# GatewayPorts yes, sshd reports a port that it got only on IPv6, and any user can have the same one on IPv4.
# The port is in hex. The addresses are all of IPv4, or 127.0.0.1 in either byte order, also as IPv6 writes it.
# input: port login foreign
address='0{8}|(0{16}(FFFF0000|0000FFFF))?(0100007F|7F000001)'
owner="0|$(id -u -- "$login" 2>/dev/null || id -u)"
grep -Eqs "^ *[0-9]+: ($address):$port [^ ]+ 0A( +[^ ]+){3} +($owner) " /proc/net/tcp /proc/net/tcp6 || exit "$foreign"
