package storefiles

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestFactsOfTheConnection(t *testing.T) {
	const forwarded = `0 0 127.0.0.1:4000 127.0.0.1:5000 users:(("sshd",pid=7,fd=11))`
	for _, tt := range []struct{ name, ends, here, peer, route, address, want string }{
		{
			"IPv4 on an IPv6 socket, with a lease and a gateway", "[::ffff:10.0.0.2]:22 [::ffff:192.0.2.9]:50000", "10.0.0.2", "192.0.2.9",
			"192.0.2.9 from 10.0.0.2 via 10.0.0.1 dev eth0 uid 0", "2: eth0    inet 10.0.0.2/24 scope global dynamic eth0",
			"connection 10.0.0.2:22 192.0.2.9:50000\ngateway 10.0.0.1\nvia eth0\nleased yes\nvia eth0\nipv4 10.0.0.2\n",
		},
		{
			"a link-local address", "[fe80::2]%eth0:22 [fe80::9]:50000", "fe80::2", "fe80::9",
			"fe80::9 from fe80::2 dev eth0 proto kernel", "2: eth0@if5    inet6 fe80::2/64 scope link",
			"connection [fe80::2]%eth0:22 [fe80::9]:50000\nvia eth0\nvia eth0\nipv4 10.0.0.2\n",
		},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.StandIn("ss", scripttest.Print(forwarded, "0 0 "+tt.ends+` users:(("sshd",pid=7,fd=4))`))
			h.Answer("ip",
				"-o route get "+tt.peer+" from "+tt.here, scripttest.Print(tt.route),
				"-o address show to "+tt.here, scripttest.Print(tt.address),
				"-o -4 address show dev eth0", scripttest.Print("2: eth0    inet 10.0.0.2/24 scope global"))
			got := h.Output(scripts.Program("connection.sh", nil).Call("say_connection", "7|6").String())
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("-want +got\n%s", diff)
			}
		})
	}
}

func TestFactsOfTheInterfaces(t *testing.T) {
	scripttest.Each(t, "one card", func(t *testing.T, h *scripttest.Host) {
		h.Link("/sys/class/net/eth0/device/driver/module", "../module/e1000")
		h.StandIn("ip", scripttest.Print("1: lo: <UP>", "2: eth0: <UP>", "    link/ether 02:00:00:00:00:01 brd ff", "    altname ens3"))
		h.StandIn("udevadm", scripttest.Print("ID_MODEL=A * card", "ID_NET_NAME_PATH=enp0s3", "ID_NET_NAME_SLOT=ens3"))
		want := "interface lo\ninterface eth0\ncard-module e1000\npredictable ens3\npredictable enp0s3\nmac 02:00:00:00:00:01\naltname ens3\n"
		if diff := cmp.Diff(want, h.Output(scripts.Program("connection.sh", nil).Call("say_interfaces").String())); diff != "" {
			t.Errorf("-want +got\n%s", diff)
		}
	})
}
