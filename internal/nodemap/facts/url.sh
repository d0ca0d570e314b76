# How $url answers. Curl says why it doesn't, in $limit seconds at most.
# uses: say.sh
# optional: url limit - from the environment

answer=$(curl -q --silent --globoff --proto '=http,https' --max-time "$limit" --output /dev/null \
    --write-out '%{http_code} %{errormsg}' --url "$url")
failed=$?
case $failed in
1 | 2 | 3 | 126 | 127) # no such protocol, no such option, no URL, no curl
    printf '%s\n' "$answer" >&2
    exit "$failed"
    ;;
esac
status=${answer%% *}
[ "$status" != 000 ] || status=0
say status "$status"
# Curl's "after 3 ms" is another one each time.
[ "$failed" = 0 ] || say error "$(printf '%s' "${answer#* }" | sed 's/ after [0-9]* ms//')"
