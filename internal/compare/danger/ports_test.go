package danger

import (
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
	unit := func(text string) edit { return func(c *Change) { c.New.Units["web.service"] = text } }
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
		{"the service goes away", "", []edit{open(), unit("")}},
		{"it was closed before", "", []edit{open(), listens("0.0.0.0:81", false)}},
		{"it listens on loopback", "", []edit{open(), listens("127.0.0.1:80", false)}},
		{"it stays open for some", "", []edit{open(http + " -s 10.0.0.0/8")}},
		{"it stays open in a VPN", "the firewall closes port 80 (except on wg0), on which web.service listens", []edit{open(http + " -i wg0")}},
		{"UDP", "the firewall closes UDP port 53, on which web.service listens", []edit{open(http), listens("[::]:53", true)}},
		{"our own port is a danger", "", []edit{open(), listens("0.0.0.0:22", false)}},
	} {
		first := func(c *Change) {
			c.Old = changed(open(http, "-p tcp --dport 22", "-p udp --dport 53")).New
			c.Host.Interfaces = []string{"lo", "eth0", "wg0"}
			c.Old.Units, c.New.Units = map[string]string{"web.service": "old"}, map[string]string{"web.service": "old"}
		}
		before := []edit{first, listens("0.0.0.0:80", false)}
		c := changed(append(before, tt.edits...)...)
		if got := strings.Join(c.PortAlerts(), "\n"); got != tt.want || !c.Questions().Ports {
			t.Errorf("%s: expected %q, got %q", tt.name, tt.want, got)
		}
	}
}
