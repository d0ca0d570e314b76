package danger

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
)

func TestPortAlerts(t *testing.T) {
	open := func(rules ...string) edit {
		var lines []string
		for _, rule := range rules {
			lines = append(lines, "ip46tables -A nixos-fw "+rule+" -j nixos-fw-accept")
		}
		return iptables(strings.Join(lines, "\n"))
	}
	listens := func(address string, udp bool) edit {
		return func(c *Change) {
			c.Host.Listeners = []Listener{{"web.service", netip.MustParseAddrPort(address), udp}}
		}
	}
	unit := func(text string) edit { return func(c *Change) { c.New.setUnit("web.service", text) } }
	const http, other = "-p tcp --dport 80", "-p tcp --dport 8080"
	const closes = "the firewall closes port 80, on which web.service listens"
	for _, tt := range []struct {
		name, want string
		edits      []edit
	}{
		{"closed", closes, []edit{open()}},
		{"closed in an update", closes, []edit{open(), unit("new")}},
		{"closed by nftables", closes, []edit{nft("")}},
		{"another port opens instead", closes, []edit{open(other)}},
		{"the service moves there", "", []edit{open(other), unit("new")}},
		{"it stays open", "", []edit{open(http, other)}},
		{"the service goes away", "", []edit{open(), func(c *Change) { delete(c.New.Units, "web.service") }}},
		{"it was closed before", "", []edit{open(), listens("0.0.0.0:81", false)}},
		{"it listens on loopback", "", []edit{open(), listens("127.0.0.1:80", false)}},
		{"it stays open for some", "", []edit{open(http + " -s 10.0.0.0/8")}},
		{"it stays open in a VPN", "the firewall closes port 80 (except on wg0), on which web.service listens", []edit{open(http + " -i wg0")}},
		{"UDP", "the firewall closes UDP port 53, on which web.service listens", []edit{open(http), listens("[::]:53", true)}},
		{"several sockets", "the firewall closes port 80 and UDP port 53, on which web.service listens", []edit{open(), func(c *Change) {
			c.Host.Listeners = append(c.Host.Listeners,
				Listener{"web.service", netip.MustParseAddrPort("[::]:80"), false}, Listener{"web.service", netip.MustParseAddrPort("[::]:53"), true})
		}}},
		{"it stays open in a VPN, with nftables", "the firewall closes port 80 (except on wg0), on which web.service listens", []edit{nft(`iifname "wg*" accept`)}},
		{"our own port is a danger", "", []edit{open(), listens("0.0.0.0:22", false)}},
	} {
		first := func(c *Change) {
			c.Old = changed(open(http, "-p tcp --dport 22", "-p udp --dport 53")).New
			c.Host.Interfaces = []string{"lo", "eth0", "wg0"}
			c.Old.setUnit("web.service", "old")
			c.New.setUnit("web.service", "old")
		}
		before := []edit{first, listens("0.0.0.0:80", false)}
		c := changed(append(before, tt.edits...)...)
		if got := strings.Join(c.PortAlerts(), "\n"); got != tt.want || !c.Questions().Ports {
			t.Errorf("%s: expected %q, got %q", tt.name, tt.want, got)
		}
	}
}

// portRules makes firewalls that open some ports, and trust the interfaces of containers.
var portRules = map[string]func(ports []string) edit{
	"iptables": func(ports []string) edit {
		return iptables("ip46tables -A nixos-fw -i ve-+ -j ACCEPT\n" + linesOf("ip46tables -A nixos-fw -p tcp --dport %s -j nixos-fw-accept", ports))
	},
	"nftables": func(ports []string) edit { return nft("iifname ve-* accept\n" + linesOf("tcp dport %s accept", ports)) },
	"nftables-set": func(ports []string) edit {
		return nft("iifname ve-* accept\ntcp dport { " + strings.Join(ports, ", ") + " } accept")
	},
}

func linesOf(format string, items []string) string {
	var text strings.Builder
	for _, item := range items {
		fmt.Fprintf(&text, format+"\n", item)
	}
	return text.String()
}

// containerHost has 40 containers and a service with many ports. The change updates the service, and closes its first ports.
func containerHost(rules func([]string) edit, sockets, closed int) *Change {
	var ports []string
	var listeners []Listener
	for i := range sockets {
		ports = append(ports, fmt.Sprint(10000+i))
		listeners = append(listeners, Listener{Unit: "docker.service", Address: netip.MustParseAddrPort("0.0.0.0:" + ports[i])})
	}
	c := changed(rules(ports[closed:]))
	c.Old = changed(rules(ports)).New
	c.Old.setUnit("docker.service", "old")
	c.New.setUnit("docker.service", "new")
	c.Host.Listeners = listeners
	c.Host.Interfaces = []string{"lo", "eth0"}
	for i := range 40 {
		c.Host.Interfaces = append(c.Host.Interfaces, fmt.Sprintf("ve-%02d", i))
	}
	return c
}

func TestManyClosedPortsTakeOneLine(t *testing.T) {
	const want = "the firewall closes ports 10000, 10001, 10002 and 47 more (except on ve-00, ve-01, ve-02 and 37 more), on which docker.service listens"
	for name, rules := range portRules {
		c := containerHost(rules, 80, 50)
		if got := strings.Join(c.PortAlerts(), "\n"); got != want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

// BenchmarkPortAlerts measures what a firewall edit adds to a plan, with 2,000 sockets and as many open ports.
func BenchmarkPortAlerts(b *testing.B) {
	for name, rules := range portRules {
		for _, closed := range []int{1, 1920} {
			b.Run(fmt.Sprintf("%s/closed=%d", name, closed), func(b *testing.B) {
				c := containerHost(rules, 2000, closed)
				for b.Loop() {
					if alerts := c.PortAlerts(); len(alerts) != 1 {
						b.Fatalf("expected one alert, got %q", alerts)
					}
				}
			})
		}
	}
}
