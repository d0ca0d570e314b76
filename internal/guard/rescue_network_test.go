package guard

import (
	"strings"
	"testing"
)

func TestWhichNetworkServicesARescueRestarts(t *testing.T) {
	// The login came over lan0, and wan0 has the default route.
	const usual = `had_link=lan0 had_route=4 had_uplinks=' lan0:physical:static wan0:physical:static' up='lan0 wan0' link_list='' refused=none
network_fault() { echo no-address; }
addresses() { for one in $up; do echo "$one 192.0.2.7 static"; done; }
default_route() { :; }
ip() { case $5 in '') echo "$link_list" ;; ?an0) echo link/ether ;; *) echo link/none ;; esac; }
earlier_services() { printf '%s.service\n' dhcpcd network-addresses-lan0 network-addresses-wan0 nginx; }
tell() { :; }
timeout() { case $* in *$refused*) return 5 ;; *) shift 5; echo "$@" ;; esac; }
`
	for _, tt := range []struct{ name, change, want string }{
		{"our link has lost its address", "up=wan0", "dhcpcd lan0"},
		{"all links have", "up=", "dhcpcd lan0 wan0"},
		{"the default route is gone", "default_route() { false; }", "dhcpcd lan0 wan0"},
		{"systemd 262 refuses a whole command for one unit", "up=wan0 refused=dhcpcd", "lan0"},
		{"only a tunnel is down", "had_link=wg0", ""},
		{"a tunnel with another name", `had_link=office had_uplinks="$had_uplinks office:virtual:static"`, ""},
		{"a tunnel is down with its uplinks", "had_link=wg0 up=", "dhcpcd lan0 wan0"},
		{"our cable is out", "up=wan0 link_list='2: lan0: <NO-CARRIER,UP>' dir=.; echo direct lan0 >before.link", ""},
		{"a spare port has no cable", "up=wan0 link_list='3: wan0: <NO-CARRIER,UP>' dir=.; echo direct lan0 >before.link", "dhcpcd lan0"},
		{"the gateway is down", "network_fault() { echo silent-gateway; }", ""},
	} {
		out := withRescueFunctions(t, usual+tt.change+"\nrestart_network\n")
		if got := strings.NewReplacer("network-addresses-", "", ".service", "", "\n", " ").Replace(out); got != tt.want {
			t.Errorf("%s: expected a restart of %q, got %q", tt.name, tt.want, got)
		}
	}
}
