#!/bin/bash
# Attacks the run's cache, whose URL is in NIX_CONFIG, and prints what it gets. $1 is a system of another node, and
# $2 a large path of this one. It keeps its connections until /root/leave exists.
trap '' PIPE
ulimit -n 4096
url=$(grep -o 'http://127[^ ]*' <<<"$NIX_CONFIG")
port=${url##*:} port=${port%/*} token=${url##*/}
other=${1:11:32} own=${2:11:32}

ask() { curl -s --path-as-is -m 60 -o /dev/null -w '%{http_code}\n' "$@"; }
connect() { exec {line}<>"/dev/tcp/127.0.0.1/$port"; }

echo "own: $(ask "$url/$own.narinfo")"
for path in "" nar/ "$other.narinfo" "nar/$other.nar" "nar/$other.nar.zst" "nar/$own.nar.zst/../$other.nar.zst" \
    "../../..$1/activate" ../../../../etc/passwd %2e%2e/%2e%2e/etc/passwd ..%2f..%2fetc%2fpasswd %252e%252e/config \
    /etc/passwd "$own.narinfo%00" "log/$own" "../$own.narinfo"; do
    echo "outside: $(ask "$url/$path")"
done | sort -u
echo "upload: $(ask -X PUT -d text "$url/$own.narinfo")"
echo "proxy: $(ask --noproxy '' -x "127.0.0.1:$port" http://127.0.0.1:22/)"
echo "header: $(ask -H "X: $(printf '%030000d' 0)" "$url/$own.narinfo")"

# These take every compressor, and read next to nothing.
for _ in 1 2 3 4; do
    connect
    printf 'GET /%s/nar/%s.nar.zst HTTP/1.1\r\nHost: x\r\n\r\n' "$token" "$own" >&"$line"
    read -r -t 60 -u "$line" _
done
# These send one byte of a request.
for _ in $(seq 600); do
    connect
    printf G 2>/dev/null 1>&"$line"
done
read -r -t 30 -u "$line" _ 2>/dev/null
if [ $? -gt 128 ]; then echo "crowd: kept"; else echo "crowd: closed"; fi
touch /root/holding
await '[ -e /root/leave ]'
