# Reads the containers and guests, and which of some services run compose.
# uses: guests.sh
# input: services - their names

# list_compose_services: looks at their settings, and at the script that NixOS has made for each. Both can have secrets.
# shellcheck disable=SC2086 # a list of names
list_compose_services() {
    local shown
    [ -n "$services" ] || return 0
    shown=$(timeout 30 systemctl -p Id,Description,Environment,WorkingDirectory,ExecStartPre,ExecStart,ExecStartPost,ExecStop show -- $services) || return 0
    printf '%s\n' "$shown" | awk -v RS= -F '\n' '
        { text = $0 }
        match($0, "/nix/store/[^/]*-unit-script-[^/]*/bin/[^/= ]*-start") { while ((getline part < substr($0, RSTART, RLENGTH)) > 0) text = text part }
        { for (i = 1; i <= NF; i++) if ($i ~ /^Id=/) print "service", substr($i, 4), (text ~ /compose/ ? "compose" : "other") }'
} 2>/dev/null

{
    list_guests
    list_compose_services
} | sed 's/^/guest /'
