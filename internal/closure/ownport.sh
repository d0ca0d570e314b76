# Ends the script with the status $foreign unless root or the user $login listens on $port of 127.0.0.1. With
# GatewayPorts yes, sshd reports a port that it got only on IPv6, and any user can have the same one on IPv4.
# The port is in hex. The addresses are 127.0.0.1 in both byte orders, and the one that stands for all.
grep -Eq "^ *[0-9]+: (0100007F|7F000001|00000000):$port [^ ]+ 0A( +[^ ]+){3} +(0|$(id -u -- "$login" 2>/dev/null || id -u)) " \
    /proc/net/tcp || exit "$foreign"
