# in_caches SECONDS PATHS URLS: prints which of these paths the caches at these addresses have, or
# that they did not answer in time. Prints nothing when they failed. Nix asks them side by side and
# lists what it would fetch below a line that says so. Derivations are left out, because it would ask for their outputs.
# uses: util/standin/timeout.sh
in_caches() {
    local said
    said=$(
        NIX_CONFIG="$NIX_CONFIG
substituters = $3
substitute = true
connect-timeout = $(($1 - 2))
download-attempts = 1"
        export NIX_CONFIG
        printf '%s\n' "$2" | sed '/[.]drv$/d' | timeout "$1" xargs nix-store --realise --dry-run 2>&1 >/dev/null
    )
    case $? in
    0)
        echo caches-asked yes
        printf '%s\n' "$said" | sed -n '/^[^ ]/h; /^  \/nix\/store\//{ s/^  /in-cache /; G; /\n.*will be fetched/{ s/\n.*//; p; }; }'
        ;;
    124) echo caches-slow yes ;;
    esac
}
