# Prints what the host shows about why new logins fail, over the deploy's own connection. It changes only the deploy's folder.
#
# uses: owners.sh wayin.sh
# uses: host/probe/health.sh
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

load_network
evidence_of_failure
timeout 5 journalctl -b -q -n 30 -o cat --since=-2min -t sshd -t sshd-session -t sshd-auth _UID=0 2>/dev/null |
    grep -iE 'refused|denied|not allowed|invalid|bad |error|fatal|unable|could not|expired|penalty|no hostkeys' | grep -Ev '^(debug[0-9]|pam_env)' |
    awk '{ kind = $0; gsub(/[0-9]/, "", kind) } !seen[kind]++ { print "sshd: " $0 }' | tail -n 2
for file in /run/nologin /etc/nologin; do [ ! -e $file ] || echo "$file exists"; done
[ "$(stat -f -c %a /run)" != 0 ] || echo '/run is full'
[ -e "$dir/before.files" ] || exit 0

while read -r _ _ file; do [ -e "$file" ] || printf '%s\n' "$file is gone"; done <"$dir/before.files" | sort -u
changed_files | while read -r owner mode file; do printf '%s\n' "$file no longer has owner $owner and mode $mode"; done
for kind in iptables ip6tables nft routing; do changed_rules $kind; done
