package guard

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/switchtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// harmCase takes a picture of reachableHost before a change, and one after it.
type harmCase struct {
	// way runs before the first picture.
	way, change string
	// want is the harm in words, or empty for none.
	want string
}

func runHarmCases(t *testing.T, prepare func(*scripttest.Host), cases map[string]harmCase) {
	tooltest.Slow(t)
	t.Parallel()
	const action = ourDir + "1"
	functions := Scripts.Program("evidence.sh", shell.Vars{"dir": ourDir, "login_user": "ann"}).String()
	for name, c := range cases {
		scripttest.Each(t, name, func(t *testing.T, h *scripttest.Host) {
			switchtest.Setup{}.Install(h)
			reachableHost(h)
			prepare(h)
			got := h.Output(strings.Join(lines{
				functions, logsIn, c.way, `eval "$(describe_network switch)"`, "take_picture " + action + ".before ann",
				c.change, "picture_host " + action + ".after " + action,
				`harm_in_words "$(harm_in ` + action + ".after " + action + ` | cut -f 2)"`,
			}, "\n"))
			if got = strings.TrimSpace(got); got != c.want {
				t.Errorf("expected the harm %q, got %q", c.want, got)
			}
		})
	}
}

func TestHarmToFilesAndRoutes(t *testing.T) {
	const (
		sparePort = "echo '3: eth1: <NO-CARRIER,UP>' >>/run/links; echo default via 10.0.0.1 dev eth1 metric 9 linkdown >>/run/default\n"
		cableOut  = "echo '2: eth0: <NO-CARRIER,UP>' >/run/links; sed -i 's/$/ linkdown/' /run/default\n"
		route     = "the route to the deployer"
	)
	runHarmCases(t, func(*scripttest.Host) {}, map[string]harmCase{
		"a key or a setting is added":    {change: "echo bob >>" + annsKeys + "; echo DenyUsers ann >>/etc/ssh/sshd_config"},
		"our key is removed":             {change: ": >" + annsKeys, want: annsKeys},
		"an included setting is removed": {change: "rm /etc/ssh/sshd_config.d/own.conf", want: "/etc/ssh/sshd_config.d/own.conf"},
		"a mode changes":                 {change: "chmod 777 /home/ann", want: "the owner or mode of /home/ann"},
		"our shell changes":              {change: "sed -i s/sh$/false/ /etc/passwd", want: "the account of the login user"},
		"logins are forbidden":           {change: ": >/run/nologin", want: "/run/nologin"},
		"sshd stops listening":           {change: ": >/run/listens", want: "the network or sshd"},

		"our route moves":                     {change: "echo tun0 >/run/link", want: route},
		"beside a spare port":                 {way: sparePort, change: "echo tun0 >/run/link", want: route},
		"our cable is out":                    {change: cableOut + "echo eth1 >/run/link"},
		"a mesh VPN withdraws the route":      {way: overVPN, change: "echo eth0 >/run/link"},
		"another VPN takes it":                {way: overVPN, change: "echo tun0 >/run/link", want: route},
		"a tunnel gets another gateway":       {way: overVPN + sparePort, change: "sed -i s/254/9/ /run/default", want: "the default route"},
		"the cable below a tunnel is out":     {way: overVPN, change: cableOut},
		"WireGuard loses our peer":            {way: overWireGuard, change: "sed -i /key1/d /run/peers", want: "the keys or peers of wg0"},
		"it loses another, and ours roams":    {way: overWireGuard, change: "sed -i /key2/d /run/peers; sed -i s/999/1/ /run/endpoints"},
		"it moves to a port that is not open": {way: overWireGuard, change: "echo 1 >/run/wg-port", want: "the keys or peers of wg0"},
	})
}

func TestHarmByIptables(t *testing.T) {
	const harm = "the iptables rules"
	first := func(rules ...string) string {
		return scripttest.Print(rules...) + " | cat - /run/rules >/run/new; mv /run/new /run/rules\n"
	}
	const onlyAdmins = "sed -i 's/--dport 22/& -m set --match-set admins src/' /run/rules\n"
	runHarmCases(t, func(*scripttest.Host) {}, map[string]harmCase{
		"a drop":                          {change: blocksUs, want: harm},
		"one that we never reach":         {change: "echo '-A INPUT -j DROP' >>/run/rules"},
		"one of our replies":              {change: first("-A OUTPUT -p tcp --sport 22 -j DROP"), want: harm},
		"our port is closed":              {change: "sed -i /22/d /run/rules", want: harm},
		"it is opened in another way":     {change: "sed -i 's/--dport 22/--dports 22,443/' /run/rules"},
		"the firewall stops":              {way: onlyAdmins, change: ": >/run/rules"},
		"a rule that may accept us goes":  {way: onlyAdmins, change: "sed -i /22/d /run/rules", want: harm},
		"a jump to a chain that drops us": {way: "echo '-A own -j DROP' >>/run/rules", change: first("-A INPUT -j own"), want: harm},
		"such a chain without a jump":     {change: first("-A own -j DROP")},
		"a chain that spares us":          {change: first("-A INPUT -j own", "-A own -s 192.0.2.0/24 -j RETURN", "-A own -j DROP")},
		"a ban of our address":            {change: first("-A INPUT -s 192.0.2.9/32 -j DROP"), want: harm},
		"one by fail2ban":                 {change: first("-A INPUT -j f2b-sshd", "-A f2b-sshd -s 192.0.2.9/32 -j REJECT")},
		"a ban of all but a set":          {change: first("-A INPUT -m set ! --match-set admins src -j DROP"), want: harm},
		"rules for others": {change: "sed -i /80/d /run/rules\n" + first("-A INPUT -s 198.51.100.1/32 -j DROP", "-A INPUT ! -s 192.0.2.0/24 -j DROP",
			"-A INPUT -m set --match-set bans src -j DROP", "-A FORWARD -j DROP", "-A INPUT -p tcp --dport 25 -j DROP", "-A INPUT -p udp -j DROP")},

		"bans and other ports beside WireGuard": {way: overWireGuard, change: first("-A INPUT -s 198.51.100.1/32 -j DROP", "-A INPUT -p udp --dport 53 -j DROP")},
		"its port is closed":                    {way: overWireGuard, change: "sed -i /51820/d /run/rules", want: harm},
		"its endpoint is banned":                {way: overWireGuard, change: first("-A INPUT -s 203.0.113.2/32 -j DROP"), want: harm},
		"without wg, any UDP port counts":       {way: overWireGuard + `rm "$PATH/wg"`, change: first("-A INPUT -p udp --dport 53 -j DROP"), want: harm},
		"bans and other ports beside a VPN":     {way: overVPN, change: first("-A INPUT -s 198.51.100.0/24 -j DROP", "-A INPUT -p tcp --dport 25 -j DROP")},
		"the VPN's port is blocked":             {way: overVPN, change: first("-A INPUT -p udp --dport 41641 -j DROP"), want: harm},
		"a neighbour may be its peer":           {way: overVPN, change: first("-A INPUT -s 192.0.2.77/32 -j DROP"), want: harm},
		"our port is closed inside it":          {way: overVPN, change: "sed -i /22/d /run/rules", want: harm},
		"bans and other ports beside a tunnel":  {way: overTunnel, change: "sed -i /22/d /run/rules\n" + first("-A INPUT -s 198.51.100.1/32 -j DROP", "-A OUTPUT -p tcp --dport 25 -j DROP")},
		"the tunnel's way out is blocked":       {way: overTunnel, change: first("-A OUTPUT -p tcp --dport 443 -j REJECT"), want: harm},
	})
}

// nixosNftables is how nft lists the firewall of NixOS, and a table of the host's own.
const nixosNftables = `table inet nixos-fw { # handle 1
	set temp-ports { # handle 5
		type inet_proto . inet_service
	}
	chain rpfilter { # handle 1
		type filter hook prerouting priority mangle + 10; policy drop;
		meta nfproto ipv4 udp sport . udp dport { 67 . 68, 68 . 67 } accept comment "DHCPv4 client/server" # handle 6
		fib saddr . mark . iif oif exists accept # handle 7
	}
	chain input { # handle 2
		type filter hook input priority filter; policy drop;
		iifname "lo" accept comment "trusted interfaces" # handle 8
		ct state vmap { invalid : drop, established : accept, related : accept, new : jump input-allow, untracked : jump input-allow } # handle 9
		tcp flags syn / fin,syn,rst,ack log prefix "drop connection: " level info # handle 10
	}
	chain input-allow { # handle 3
		tcp dport { 22, 80 } accept # handle 11
		meta l4proto . th dport @temp-ports accept # handle 12
		icmp type echo-request accept comment "allow ping" # handle 13
	}
}
table inet own { # handle 2
	chain in { # handle 1
		type filter hook input priority filter; policy accept;
		RULES
	}
	chain closed { # handle 2
		counter reject with icmpx admin-prohibited # handle 3
	}
}
`

func TestHarmByNftables(t *testing.T) {
	const harm = "the nft rules"
	adds := func(rules ...string) string {
		return "sed -i " + shell.Quote("s|RULES|"+strings.Join(rules, ` # handle 9\n`)+" # handle 9|") + " /run/nft"
	}
	runHarmCases(t, func(h *scripttest.Host) {
		h.Write("/run/nft", nixosNftables)
		h.StandIn("nft", "cat /run/nft")
	}, map[string]harmCase{
		"our port is closed":              {change: "sed -i 's/{ 22, 80 }/80/' /run/nft", want: harm},
		"another is opened":               {change: "sed -i 's/22, 80/22, 80, 443/' /run/nft"},
		"a drop":                          {change: adds("tcp dport 22 ct state new drop"), want: harm},
		"a policy":                        {change: "sed -i 's/policy accept/policy drop/' /run/nft", want: harm},
		"a jump to a chain that drops us": {change: adds("jump closed"), want: harm},
		"one whose name ends in log":      {change: adds("log jump closed") + "; sed -i s/closed/drop_log/ /run/nft", want: harm},
		"a base chain in capitals":        {change: adds("tcp dport 22 drop") + "; sed -i 's/chain in /chain INPUT /' /run/nft", want: harm},
		"a map that leads there":          {change: adds("tcp dport vmap { 22 : goto closed, 80 : accept }"), want: harm},
		"a ban of our address":            {change: adds("ip saddr { 10.0.0.1, 192.0.2.0/24 } drop"), want: harm},
		"the ruleset is flushed":          {change: ": >/run/nft"},
		"rules for others": {change: adds("ip saddr 198.51.100.1 drop", "ip saddr @bans jump closed", "ip saddr . tcp dport @bans drop", "ip6 saddr ::/0 drop",
			"tcp dport != 22 drop", `iifname "eth1" drop`, "ct state invalid drop", `log prefix "drop "`)},
		"a ban beside a VPN":        {way: overVPN, change: adds("ip saddr 198.51.100.1 drop")},
		"the VPN's port is blocked": {way: overVPN, change: adds("udp dport 41641 drop"), want: harm},
	})
}

func TestWhatACommandUses(t *testing.T) {
	for command, want := range map[string]string{
		`tar c "/var/lib/tailscale" wg | /nix/store/x/bin/wg set`: "calls tar, calls wg",
		`# wg down` + "\n" + `echo "$("$PROFILE/bin/wg" show)"`:   "calls echo, calls wg",
		`systemctl --now stop a@b.service 'vpn'`:                  "calls systemctl, controls stop.service, controls a@b.service, controls vpn.service",
		`ssh db systemctl stop vpn`:                               "calls ssh",
		`A=1 timeout 5s env B=2 wg show tailscale`:                "calls timeout, calls env, calls wg",
		`sudo -u ann wg show`:                                     "calls sudo, calls ann, calls wg",
		`flock /run/lock wg show`:                                 "calls flock, calls wg",
		`command -v wg`:                                           "calls command",
		`'sh' '-ec' 'true; wg show'`:                              "calls sh, calls true, calls wg",
		`cat /etc/a >/etc/b; cp /etc/c /etc/d; tee -a /etc/e`:     "calls cat, puts /etc/b, calls cp, puts /etc/d, calls tee, puts /etc/e",
		`sed p /etc/a; sed -i d /etc/b`:                           "calls sed, puts d, puts /etc/b",
		`if`:                                                      "",
	} {
		if diff := cmp.Diff(want, strings.Join(Undoable{Command: command}.uses(), ", ")); diff != "" {
			t.Errorf("%s:\n%s", command, diff)
		}
	}
}
