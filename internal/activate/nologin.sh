# Prints what the host shows about why new logins fail, over the deploy's own connection. It changes only the deploy's folder.
#
# uses: loginpath/owners.sh loginpath/picture.sh
# uses: probe/health.sh util/redact/declared.sh
# input: dir - the deploy's folder
# optional: had_peer - our login; see load_network

# changed_rules KIND: prints the first few that have come or gone since the switch began. Rules about our address come first.
changed_rules() {
    rules_can_be_compared "$1" || return 0
    awk -v kind="$1" -v peer="${had_peer:-unknown}" '
        {
            gsub(/^[ \t]+| # handle .*| \[[0-9:]*\]$/, "")
            $1 = $1
        }
        /^([#*}]|COMMIT|:[^ ]* (ACCEPT|-)$|$)/ { next }
        NR == FNR { before[$0] = 1; next }
        !($0 in before) && !($0 in after) { print (index($0, peer) ? 1 : /DROP|REJECT|drop|reject/ ? 2 : 4), "new in " kind ": " $0 }
        { after[$0] = 1 }
        END { for (rule in before) if (!(rule in after)) print 3, "gone from " kind ": " rule }' "$dir/before.$1" "$dir/after.$1" |
        sort | sed -n '1,3s/^. //p'
}

# sshd_complaints: prints sshd's last complaints, after the one that names a file with wrong permissions, which others often follow.
# Those from before the last activation are about another system's settings, and unknown users at other addresses are scanners.
sshd_complaints() {
    local since activated
    since=$(($(date +%s) - 120))
    activated=$(stat -c %Y /run/current-system) || activated=0
    [ "$activated" -lt $since ] || since=$activated
    timeout 5 journalctl -b -q -n 100 -o cat --since="@$since" -t sshd -t sshd-session -t sshd-auth _UID=0 2>/dev/null | mask_secrets 0 |
        grep -iE 'refused|denied|not allowed|not in Pubkey|invalid|bad |error|fatal|unable|could not|expired|penalty|no hostkeys|too open' |
        grep -Ev '^(debug[0-9]|pam_env)' | awk -v peer="${had_peer:-}" '
            peer != "" && /[Ii]nvalid user/ && !index($0 " ", " " peer " ") { next }
            { kind = $0; gsub(/[0-9]/, "", kind) }
            seen[kind]++ { next }
            /too open|bad ownership/ { permissions = $0; next }
            { other[++n] = $0 }
            END {
                if (permissions != "") print "sshd: " permissions
                for (i = (n > 1 ? n - 1 : 1); i <= n; i++) print "sshd: " other[i]
            }'
}

load_network
evidence_of_failure
sshd_complaints
for file in /run/nologin /etc/nologin; do [ ! -e $file ] || echo "$file exists"; done
[ "$(stat -f -c %a /run)" != 0 ] || echo '/run is full'
[ -e "$dir/before.files" ] || exit 0

while read -r _ _ file; do [ -e "$file" ] || printf '%s\n' "$file is gone"; done <"$dir/before.files" | sort -u
changed_files | while read -r owner mode file; do printf '%s\n' "$file no longer has owner $owner and mode $mode"; done
for kind in iptables ip6tables nft routing; do changed_rules $kind; done
