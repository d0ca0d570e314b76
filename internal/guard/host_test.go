package guard

import "github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"

const (
	annsKeys = "/home/ann/.ssh/authorized_keys"

	// logsIn begins a script of ann, who has come over eth0. One of the next three may follow it, for another path.
	logsIn        = "export SSH_CONNECTION='192.0.2.9 4000 192.0.2.1 22'\n"
	overTunnel    = "SSH_CONNECTION='127.0.0.1 4000 127.0.0.1 22'; echo lo >/run/link\n"
	overWireGuard = "echo wg0 >/run/link\n"
	overVPN       = "echo mesh >/run/link\n"

	blocksUs = "sed -i '1i -A INPUT -j DROP' /run/rules\n"
)

// nixosFirewall has the rules of NixOS's firewall with the open ports 22 and 80.
const nixosFirewall = `-A INPUT -j nixos-fw
-A nixos-fw -i lo -j nixos-fw-accept
-A nixos-fw -m conntrack --ctstate RELATED,ESTABLISHED -j nixos-fw-accept
-A nixos-fw -p tcp -m tcp --dport 22 -j nixos-fw-accept
-A nixos-fw -p tcp -m tcp --dport 80 -j nixos-fw-accept
-A nixos-fw -p udp -m udp --dport 51820 -j nixos-fw-accept
-A nixos-fw -j nixos-fw-refuse
-A nixos-fw-accept -j ACCEPT
-A nixos-fw-refuse -j DROP
`

// reachableHost has sshd, a firewall, a WireGuard link, a VPN with a tun device, a reverse tunnel and an application. Its programs
// print files in /run, which a case can change.
func reachableHost(h *scripttest.Host) {
	h.Put(files{
		holdFile: "d1 boot 1045 0 who\n", "/nix/var/deploy-ssh/steps": "", "/run/journal": "",
		"/run/link": "eth0\n", "/run/links": "2: eth0: <UP>\n", "/run/default": "default via 192.0.2.254 dev eth0 metric 1\n",
		"/run/socket": "ESTAB 0 0\n bytes_acked:5 bytes_received:7 rto:1\n", "/run/listens": " *:22 \n", "/run/rules": nixosFirewall,
		"/run/wg-port": "51820\n", "/run/peers": "key1\t192.0.2.9/32\nkey2\t10.0.0.2/32\n", "/run/endpoints": "key1\t203.0.113.2:999\nkey2\t198.51.100.1:999\n",
		"/etc/passwd": "ann:x:1:1::/home/ann:sh\n", annsKeys: "ann's key\n",
		"/etc/ssh/sshd_config": "Port 22\nInclude sshd_config.d/*.conf\n", "/etc/ssh/sshd_config.d/own.conf": "AllowUsers ann\n",

		"/proc/5000001/cgroup": "0::/system.slice/tunnel.service\n", "/proc/5000001/cmdline": "/nix/store/x/bin/frpd\x00--config=/etc/tunnel.conf\x00", "/etc/tunnel.conf": "",
		"/proc/5000002/cgroup": "0::/system.slice/vpn.service\n", "/proc/5000002/cmdline": "tailscaled\x00/etc/vpn.conf\x00", "/etc/vpn.conf": "",
		"/proc/5000002/fd/3": "-> /dev/net/tun", "/proc/5000002/fdinfo/3": "iff:\tmesh\n",
		unitLink + "tunnel.service": "-> first", unitLink + "vpn.service": "-> first", unitLink + "sshd.service": "-> first",
		unitLink + "app.service": "-> first", unitLink + "backup.service": "-> first",
		"/run/sockets": `tcp ESTAB 0 0 127.0.0.1:4000 127.0.0.1:22 cgroup:/system.slice/tunnel.service
tcp ESTAB 0 0 127.0.0.1:22 127.0.0.1:4000 cgroup:/system.slice/sshd.service
tcp ESTAB 0 0 192.0.2.1:5000 203.0.113.1:443 cgroup:/system.slice/tunnel.service
udp UNCONN 0 0 0.0.0.0:41641 0.0.0.0:* cgroup:/system.slice/vpn.service
`,
	})
	h.StandIn("ip", `case $* in
*route\ get*) echo "peer dev $(cat /run/link) src" ;;
-4*default) cat /run/default ;;
'-o link show') cat /run/links ;;
-d*wg0) echo link/none wireguard addrgenmode none ;;
-d*mesh | -d*tun0) echo link/none tun type tun ;;
'neighbour show') echo 192.0.2.77 dev eth0 lladdr 02:00:00:00:00:01 ;;
esac`)
	h.StandIn("ss", `case $1 in -Htni) cat /run/socket ;; -Hltn) cat /run/listens ;; -Htuane) cat /run/sockets ;; esac`)
	h.StandIn("iptables-save", "echo '*filter'; cat /run/rules")
	h.StandIn("iptables-restore", "did restores rules")
	h.StandIn("wg", `case $3 in allowed-ips) cat /run/peers ;; endpoints) cat /run/endpoints ;; listen-port) cat /run/wg-port ;; esac`)
	h.StandIn("journalctl", "cat /run/journal")
}
