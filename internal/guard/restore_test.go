package guard

import (
	"cmp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

// restoreCase notes a host on which ann has logged in, changes it, and then calls a function of restore.sh.
type restoreCase struct {
	name string
	// before and after are rules, separated by semicolons. prepare runs before the notes are taken, and change after that.
	before, after   string
	prepare, change string
	// want is the output, with semicolons between its lines.
	want string
}

const ipOfRestore = `case $* in
*'route get'*) echo "$4 dev $(cat /run/link)" ;;
'-o link show') cat /run/links ;;
-d*wg0) echo link/none wireguard addrgenmode ;;
esac`

// runRestoreCases gives the stand-ins the present rules in /run/rules.
func runRestoreCases(t *testing.T, standIns tools, call string, cases []restoreCase) {
	t.Parallel()
	vars := shell.Vars{"id": "d1", "dir": ourDir, "toplevel": oldSystem, "undone": newSystem, "stuck_after": 120, "reading_interval": 5}
	functions := Scripts.Program("restore.sh", vars).String()
	asLines := func(text string) string { return strings.TrimPrefix(strings.ReplaceAll(text, "; ", "\n")+"\n", "\n") }
	for _, c := range cases {
		scripttest.Each(t, c.name, func(t *testing.T, h *scripttest.Host) {
			h.Put(files{
				currentSystem: "-> " + oldSystem, oldSystem: folder, "/run/links": "2: eth0: <UP>\n", ourDir + "services": "",
				ourDir + "network": "had_peer=198.51.100.7 had_port=22 login_address=192.0.2.1\n",
				"/run/rules":       asLines(c.before), "/run/later": asLines(cmp.Or(c.after, c.before)), "/run/link": "eth0",
				"/etc/passwd": "ann:x:1:1::/home/ann:sh\n", "/etc/ssh/sshd_config": "HostKey /srv/key\n", "/srv/key": "", "/home/ann/.ssh/authorized_keys": "",
			})
			for name, text := range with(tools{"ip": ipOfRestore, "ss": ""}, standIns) {
				h.StandIn(name, text)
			}
			steps := lines{functions, c.prepare, "note_way_in ann " + newSystem + " & wait", "cp /run/later /run/rules", c.change, "load_network", call, ":"}
			if got := h.Output(strings.Join(steps, "\n")); got != asLines(c.want) {
				t.Errorf("expected:\n%sgot:\n%s", asLines(c.want), got)
			}
		})
	}
}

var iptables = tools{"iptables-save": "echo '*filter'; cat /run/rules; [ ! -e /run/fails ]", "iptables-restore": "cat >>/run/restored"}

const (
	overIPv6 = "echo had_peer=2001:db8::a7 >>" + ourDir + "network"
	firewall = "-A INPUT -j nixos-fw"
	dropsSSH = "-A INPUT -p tcp -m tcp --dport 22 -j DROP"
)

func TestWhichIptablesRulesAreUndone(t *testing.T) {
	const (
		undone     = "-D INPUT -p tcp -m tcp --dport 22 -j DROP"
		killSwitch = "-A OUTPUT ! -o wg0 -m mark ! --mark 0xca6c -j REJECT"
		database   = "-A INPUT -p tcp --dport 5432 -j ACCEPT"
	)
	runRestoreCases(t, iptables, "added_blocks iptables | cut -f 3", []restoreCase{
		{name: "an added drop", before: firewall, after: dropsSSH + "; " + firewall, want: undone},
		{name: "an earlier one, repeated by a reload", before: dropsSSH, after: dropsSSH + "; " + dropsSSH},
		{name: "conditions that we meet", after: "-A INPUT ! -s 10.0.0.0/8 -i eth+ -j REJECT; -A OUTPUT -d 198.51.96.0/21 --sports 1,20:30 -j DROP",
			want: "-D OUTPUT -d 198.51.96.0/21 --sports 1,20:30 -j DROP; -D INPUT ! -s 10.0.0.0/8 -i eth+ -j REJECT"},
		{name: "we came over IPv6", prepare: overIPv6, after: ":INPUT DROP; " + dropsSSH},
		{name: "ranges", want: "-D INPUT --src-range 198.51.99.9-198.51.100.7 -j DROP", after: "-A INPUT --src-range 198.51.99.9-198.51.100.7 -j DROP; " +
			"-A INPUT --src-range 198.51.100.8-198.51.100.99 -j DROP; -A OUTPUT ! --dst-range 198.51.100.7-198.51.100.9 -j DROP"},
		{name: "sources that we can't evaluate", after: "-A INPUT -m mac --mac-source 02:00:00:00:00:01 -j DROP; -A INPUT -m geoip ! --source-country DE -j DROP; " +
			"-A INPUT -m set ! --match-set admins src -j DROP; -A OUTPUT --dst-cc AQ -j DROP"},
		{name: "other unknown conditions", after: "-A INPUT --ctstate NEW -j DROP; -A OUTPUT ! --dst-type LOCAL -j REJECT",
			want: "-D OUTPUT ! --dst-type LOCAL -j REJECT; -D INPUT --ctstate NEW -j DROP"},
		{name: "jumps", after: `-A INPUT -j f2b-sshd; -A INPUT -j ts-input; -A INPUT -j DROPS; -A INPUT -m comment --comment "no -j DROP here" -j DOCKER`},
		{name: "a jump to a chain that drops us", before: firewall, after: "-A INPUT -j own; " + firewall + "; -A own -s 10.0.0.1/32 -j RETURN; -A own -j DROP", want: "-D INPUT -j own"},
		{name: "one to a firewall that may accept us", after: "-A INPUT -j own; -A own -m set --match-set admins src -j ACCEPT; -A own -j DROP"},
		{name: "one to a ban of our address", after: "-A INPUT -j f2b-sshd; -A f2b-sshd -s 198.51.100.7/32 -j REJECT"},
		{name: "a drop that we never reach", before: "-A INPUT -p tcp --dport 22 -j ACCEPT", after: ":INPUT DROP; -A INPUT -p tcp --dport 22 -j ACCEPT; -A INPUT -j DROP"},
		{name: "a drop behind another", after: "-A INPUT -j DROP; " + dropsSSH, want: undone + "; -D INPUT -j DROP"},
		{name: "bans", after: "-A f2b-sshd -s 198.51.100.7/32 -j REJECT; -A INPUT -s 198.51.100.6/32 -j DROP; -A INPUT -m set --match-set sshguard4 src -j DROP"},
		{name: "other packets", after: ":FORWARD DROP; -A FORWARD -j DROP; -A INPUT --dport 222 -j DROP; -A INPUT -p udp -j DROP; -A INPUT -i eth1 -j DROP; " +
			"-A INPUT -d 10.0.0.1/32 -j DROP; -A OUTPUT --dport 22 -j DROP; -A OUTPUT --uid-owner 70 -j DROP"},
		{name: "those of our tunnel", prepare: "echo wg0 >/run/link", after: "-A INPUT -p udp -j DROP", want: "-D INPUT -p udp -j DROP"},
		{name: "Docker's, beside our tunnel", prepare: "echo wg0 >/run/link", after: "-A PREROUTING -d 172.17.0.3/32 ! -i docker0 -j DROP; -A INPUT -p tcp --dport 5432 -j DROP"},
		{name: "a policy", before: ":OUTPUT ACCEPT; " + firewall, after: ":OUTPUT DROP; " + firewall, want: "-P OUTPUT ACCEPT"},
		{name: "an earlier policy", before: ":INPUT DROP [1:1]", after: ":INPUT DROP [2:2]"},
		{name: "a policy whose chain has lost a rule", before: database + "; " + firewall, after: ":INPUT DROP; " + firewall},
		{name: "a drop in place of the firewall", before: firewall, after: dropsSSH},
		{name: "a filter has moved to another chain", before: "-A INPUT -p tcp --dport 5432 -j DROP", after: "-A PREROUTING -p tcp --dports 22,5432 -j DROP"},
		{name: "a drop of only our port replaces nothing", before: "-A PREROUTING -p tcp --dport 5432 -j DROP", after: dropsSSH, want: "-D" + dropsSSH[2:]},
		{name: "a drop in place of a policy", before: ":INPUT DROP", after: dropsSSH},
		{name: "a drop hides a new opening", before: firewall, after: "-A INPUT -j DROP; " + database + "; " + firewall},
		{name: "a drop beside one", before: firewall, after: dropsSSH + "; " + database + "; " + firewall, want: undone},
		{name: "a kill switch has a new mark", before: strings.Replace(killSwitch, "6c", "6d", 1), after: killSwitch},
		{name: "a VPN has come up", after: ":OUTPUT DROP; " + killSwitch, change: "echo 3: wg0: UP >>/run/links"},
		{name: "it is gone with the new system", after: killSwitch, want: "-D" + killSwitch[2:]},
		{name: "the note is incomplete", prepare: ": >/run/fails", change: "rm /run/fails", after: dropsSSH},
	})
}

func TestWhichIp6tablesRulesAreUndone(t *testing.T) {
	runRestoreCases(t, tools{"ip6tables-save": iptables["iptables-save"]}, "added_blocks ip6tables | cut -f 3", []restoreCase{
		{name: "we came over IPv6", prepare: overIPv6, want: "-D INPUT -s 2001:db8::/32 -j DROP",
			after: "-A INPUT -s 2001:db8::/32 -j DROP; -A INPUT -s 2001:db8::a6/128 -j DROP; -A INPUT -s ::1/128 -j DROP"},
		{name: "over IPv4", after: ":INPUT DROP; " + dropsSSH},
		{name: "through a tunnel", prepare: "echo wg0 >/run/link", after: ":INPUT DROP", want: "-P INPUT ACCEPT"},
		{name: "through a proxy on the host", prepare: "echo lo >/run/link", after: ":INPUT DROP", want: "-P INPUT ACCEPT"},
	})
}

func TestFailedRemovalsAreReported(t *testing.T) {
	refusing := with(iptables, tools{"iptables-restore": "cat >/dev/null; exit 1"})
	runRestoreCases(t, refusing, "restore_filter iptables; restore_routing", []restoreCase{
		{name: "a filter", after: dropsSSH, want: "it could not undo the iptables rule " + dropsSSH},
		{name: "a routing rule", change: "diverting_rule() { echo 9 blackhole; }; ip_rule() { false; }", want: "it could not remove the routing rule 9 blackhole"},
	})
}

func TestWhichNftablesRulesAreUndone(t *testing.T) {
	chain := func(rules ...string) string {
		return "table inet t { # handle 1; chain c { # handle 1; type filter hook input priority 0; " + strings.Join(rules, " # handle 7; ") + " # handle 8; }; }"
	}
	runRestoreCases(t, tools{"nft": "cat /run/rules"}, "added_blocks nft | cut -f 3", []restoreCase{
		{name: "our port", before: chain("jump allow"), after: chain(`tcp dport { 21-23, 80 } drop comment "x"`, "jump allow"), want: "delete rule inet t c handle 7"},
		{name: "an earlier rule with a new handle", before: chain("tcp dport 22 drop"), after: chain("tcp dport 22 drop", "counter")},
		{name: "the other family", after: chain("meta nfproto ipv6 tcp dport 22 drop", "ip6 saddr != ::1 tcp dport 22 drop")},
		{name: "its table", after: strings.Replace(chain("tcp dport 22 drop"), "inet", "ip6", 1)},
		{name: "all but some sources", want: "delete rule inet t c handle 8", after: chain("ip saddr != { 10.0.0.1, 198.51.100.0/24 } tcp dport 22 drop",
			"ether saddr != 02:00:00:00:00:01 tcp dport 22 drop", "ip saddr != 10.0.0.0/8 tcp dport 22 drop")},
		{name: "bans and kill switches", after: chain("tcp dport 22 ip saddr @addr-set-sshd reject", "ip saddr 10.0.0.1 tcp dport 22 drop", "tcp dport 222 drop", "counter reject")},
	})
}

func TestWhichRoutingRulesAreRemoved(t *testing.T) {
	// The login takes the route in /run/link for as long as a rule has the priority 9.
	ip := tools{"ip": `case $* in
*'rule show') cat /run/rules ;;
*'rule del'*) sed -i "/^$5:/d" /run/rules ;;
*'route get'*) if grep -q ^9: /run/rules; then sed 's/^/x dev /' /run/link | grep .; else echo x dev eth0; fi ;;
*'table 100'*) echo "default dev $(cat /run/link) " ;;
*'link show dev office') echo link/none ;;
esac`}
	const drops, removed = ": >/run/link", "it removed the routing rule "
	runRestoreCases(t, ip, "restore_routing", []restoreCase{
		{name: "a blackhole among others", before: "1: from all prohibit", change: drops, want: removed + "9 from all to 198.51.100.0/24 blackhole",
			after: "2: from all prohibit; 3: from 10.0.0.1 blackhole; 4: from all fwmark 0x80000/0xff0000 unreachable; 5: from all lookup 52; 9: from all to 198.51.100.0/24 blackhole"},
		{name: "a table", after: "9: from 192.0.2.1 lookup 100", change: "echo eth1 >/run/link", want: removed + "9 from 192.0.2.1 lookup 100"},
		{name: "our route is the same", after: "8: from all lookup 100; 40000: from all blackhole"},
		{name: "a VPN and its kill switch", after: "9: from all lookup 100; 10: from all blackhole", change: "echo office >/run/link"},
		{name: "ip would delete another rule", after: "9: from 10.0.0.1 blackhole; 9: from all blackhole", change: drops},
	})
}

func TestWhichFilesAreRestored(t *testing.T) {
	const keys = "/home/ann/.ssh/authorized_keys"
	const decoy = "mkdir -m 700 /srv/x; (umask 077; : >/srv/x/authorized_keys); "
	runRestoreCases(t, tools{"systemctl": ""}, "restore_files | sed 's/it restored.* mode //'; stat -L -c %a "+keys, []restoreCase{
		{name: "nothing has changed", want: "644"},
		// Nix's sandbox lets nobody set the setgid bit.
		{name: "modes", change: "chmod g+s /etc/ssh 2>/dev/null; chmod 777 /etc/ssh /srv/key " + keys + "; echo :sshd.service >" + ourDir + "services",
			want: "0755 of /etc/ssh; 0644 of " + keys + "; 0644 of /srv/key; it restarted sshd.service; 644"},
		{name: "a file becomes a link", change: decoy + "ln -sf /srv/x/authorized_keys " + keys, want: "600"},
		{name: "its folder does", change: decoy + "rm -r /home/ann/.ssh; ln -s /srv/x /home/ann/.ssh", want: "600"},
		{name: "a hard link", change: decoy + "ln -f /srv/x/authorized_keys " + keys, want: "600"},
		{name: "the folders above its real place", prepare: "mkdir -m 755 /srv/p /srv/p/ann /srv/p/bob; mv /home/ann/.ssh /srv/p/ann; ln -s /srv/p/ann/.ssh /home/ann",
			change: "chmod 775 /srv/p /srv/p/ann /srv/p/bob", want: "0755 of /srv/p; 0755 of /srv/p/ann; 644"},
		{name: "it has always been a link", prepare: decoy + "ln -sf /srv/x/authorized_keys " + keys, change: "chmod 666 " + keys, want: "0600 of /srv/x/authorized_keys; 600"},
	})
}

func TestWhenTheWayInIsRestored(t *testing.T) {
	meanwhile := func(text string) string { return "sleep() { command sleep 1; " + text + "; }" }
	const undone = "deploy-ssh: it undid the iptables rule " + dropsSSH + "; *filter; -D INPUT -p tcp -m tcp --dport 22 -j DROP; COMMIT; "
	runRestoreCases(t, iptables, "restore_way_in 3 | cut -d , -f 1; grep -s . /run/restored; clock; echo $now", []restoreCase{
		{name: "nothing is left", want: "1000"},
		{name: "no login comes", after: dropsSSH, change: "ln -s earlier " + ourDir + "reached", want: undone + "1003"},
		{name: "one is refused", after: dropsSSH, change: meanwhile("ln -s no " + ourDir + "refused"), want: undone + "1001"},
		{name: "one works", after: dropsSSH, change: meanwhile("ln -s yes " + ourDir + "reached"), want: "deploy-ssh: it kept some changes to its packet filter; 1001"},
		{name: "somebody switches", after: dropsSSH, change: meanwhile("ln -sfn /srv /run/current-system"), want: "1003"},
		{name: "nothing was noted", after: dropsSSH, change: "rm " + ourDir + "before.*", want: "1000"},
	})
}
