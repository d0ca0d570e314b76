package probe

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestExcusesForWaitOnline(t *testing.T) {
	const (
		waiter  = "systemd-networkd-wait-online.service"
		note    = "/run/deploy-ssh/network-before"
		lan     = "/etc/systemd/network/lan.network"
		lease   = "2: eth0    inet 192.0.2.5/24 scope global dynamic eth0"
		static  = "2: eth0    inet6 2001:db8::5/64 scope global"
		tunnel  = "3: tailscale0    inet 100.64.0.1/32 scope global tailscale0"
		route   = "default via 192.0.2.1 dev eth0 proto dhcp"
		route6  = "default via fe80::1 dev eth0 metric 1024 pref medium"
		onlyNew = "network-wait " + waiter + " /nix/store/new"
		both    = onlyNew + "; network-wait " + waiter + " /nix/store/old"
	)
	has := func(lines ...string) func(*machine) {
		return func(h *machine) { h.StandIn("ip", scripttest.Print(lines...)) }
	}
	rebuilt := func(hash string) string {
		return "# /nix/store/" + strings.Repeat(hash, 32) + "-systemd-" + hash + "/x\n"
	}
	checkUnits(t, "excuses.sh", example{
		files: merged(generations, tree{
			note: strings.Join([]string{lease, static, tunnel, route, route6, ""}, "\n"), "/nix/store/new" + lan: rebuilt("1"), "/nix/store/old" + lan: rebuilt("2"),
		}),
		units:   units{waiter: failed + "Before=shutdown.target,network-online.target"},
		prepare: has(lease, static, tunnel, route, route6),
		call:    "explain_failures " + waiter,
	}, []example{
		{name: "an update", want: both},
		{name: "another lease, and a tunnel is down", prepare: has(strings.Replace(lease, ".5/", ".6/", 1), static, route, route6), want: both},
		{name: "other settings", files: tree{"/nix/store/new" + lan: "DHCP=no\n"}, want: onlyNew},
		{name: "no lease", prepare: has(static, route, route6)},
		{name: "another static address", prepare: has(lease, strings.Replace(static, "::5", "::6", 1), route, route6)},
		{name: "one route is gone", prepare: has(lease, static, route)},
		{name: "its link is down", prepare: has(lease, static, route+" linkdown", route6)},
		{name: "nobody has noted the network", files: tree{note: absent}},
		{name: "it waits for something else", units: units{waiter: failed + "Before=app.service"}},
	})
}

func TestNoteOfTheNetwork(t *testing.T) {
	check(t, "online.sh", example{files: tree{"/run/deploy-ssh": folder}, call: "note_network; cat $network_note"}, []example{
		{name: "it has what ip lists", prepare: func(h *machine) { h.StandIn("ip", "echo listed") }, want: "listed"},
	})
}
