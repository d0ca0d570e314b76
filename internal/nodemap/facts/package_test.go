package facts

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

const store = "/nix/store/00000000000000000000000000000000-"

func TestPackage(t *testing.T) {
	fact, _ := Find("package")
	closure := func(names ...string) string { return scripttest.Print(store + strings.Join(names, "\n"+store)) }
	process := func(h *scripttest.Host, pid, cgroup string, files ...string) {
		h.Write("/proc/"+pid+"/cgroup", cgroup+"\n")
		h.Write("/proc/"+pid+"/maps", "7f00-7f01 r-xp 0 00:1f 12 "+store+strings.Join(files, "\n7f00-7f01 r--p 0 00:1f 12 "+store)+"\n")
	}
	for _, tt := range []struct {
		name, wanted, uid string
		arrange           func(h *scripttest.Host)
		want              string
	}{
		{"a host without it", "curl", "0", func(*scripttest.Host) {}, `{"exists":false}`},
		{"its outputs count once", "openssl", "0", func(*scripttest.Host) {}, `{"exists":true,"versions":["3.0.2"],"system":["3.0.2"]}`},
		{"a longer name", "openssl-python", "0", func(*scripttest.Host) {}, `{"exists":true,"versions":["1.0"],"system":["1.0"]}`},
		{"other profiles", "openssl", "0", func(h *scripttest.Host) {
			h.Put(scripttest.Files{
				"/nix/var/nix/profiles/per-user/root/app-1-link": "", "/nix/var/nix/profiles/per-user/root/app": "",
				"/nix/var/nix/gcroots/auto/a": "-> /home/ann/my home-7-link", "/home/ann/my home": "",
				"/nix/var/nix/gcroots/auto/b": "-> /home/gone/profile-1-link", "/nix/var/nix/gcroots/auto/c": "-> /home/ann/result",
			})
		}, `{"exists":true,"versions":["1.1.1w","3.0.2"],"system":["3.0.2"],"profiles":["1.1.1w in /home/ann/my home","1.1.1w in /nix/var/nix/profiles/per-user/root/app"]}`},
		{"processes", "openssl", "0", func(h *scripttest.Host) {
			process(h, "10", "1:name=systemd:/\n0::/system.slice/a.service", "openssl-3.0.2/lib/libssl.so", "openssl-3.0.2/lib/libcrypto.so")
			process(h, "11", "0::/system.slice/a.service/worker", "openssl-3.0.2-bin/bin/openssl")
			process(h, "12", "2:cpu:/\n1:name=systemd:/system.slice/vault.service\n0::/", "openssl-3.0.9/lib/libssl.so (deleted)")
			process(h, "13", "0::/machine.slice/container@db.service/payload/system.slice/pg.service", "openssl-3.0.9/lib/libssl.so")
			process(h, "14", "0::/user.slice/user-1000.slice/user@1000.service/app.slice/sync.service", "openssl-3.0.9/lib/libssl.so")
			process(h, "15", "0::/system.slice/b.service", "openssl-python-1.0/lib/ssl.so")
		}, `{"exists":true,"versions":["3.0.2","3.0.9"],"system":["3.0.2"],"loaded":["3.0.2","3.0.9"],"units":["3.0.9 in pg.service of container@db.service (not installed)",` +
			`"3.0.9 in sync.service of user@1000.service (not installed)","3.0.9 in vault.service (not installed)","3.0.2 in a.service"]}`},
		{"a fix that keeps the version", "openssl", "0", func(h *scripttest.Host) {
			process(h, "10", "0::/system.slice/a.service", "openssl-3.0.2/lib/libssl.so")
			h.Write("/proc/11/cgroup", "0::/system.slice/b.service\n")
			h.Write("/proc/11/maps", "7f00-7f01 r-xp 0 00:1f 12 "+strings.ReplaceAll(store, "0", "1")+"openssl-3.0.2/lib/libssl.so\n")
		}, `{"exists":true,"versions":["3.0.2"],"system":["3.0.2"],"loaded":["3.0.2"],"units":["3.0.2 in b.service (not installed)","3.0.2 in a.service"]}`},
		{"a process that root may not read", "curl", "0", func(h *scripttest.Host) {
			process(h, "10", "0::/system.slice/a.service", "curl-8.0/lib/libcurl.so")
			h.Output("chmod 0 /proc/10/maps")
		}, `{"unread":["some processes"]}`},
		{"without root", "curl", "1000", func(h *scripttest.Host) {
			h.Put(scripttest.Files{"/nix/var/nix/gcroots/auto/a": "-> /home/bob/state/profile-1-link", "/home/bob": scripttest.Folder})
			h.Output("chmod 600 /home/bob")
		}, `{"unread":["the processes of other users","the profile /home/bob/state/profile"]}`},
		{"a Mac", "curl", "0", func(h *scripttest.Host) { h.Remove("/proc/self") }, `{"unread":["all processes"]}`},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Put(scripttest.Files{"/run/current-system": scripttest.Folder, "/proc/self": scripttest.Folder})
			h.Env = []string{"name=" + tt.wanted}
			h.StandIn("id", "echo "+tt.uid)
			h.Answer("nix-store", "--query --requisites /run/current-system", closure("openssl-3.0.2", "openssl-3.0.2-bin", "openssl-python-1.0", "system"),
				"--query --requisites *", closure("openssl-1.1.1w"))
			tt.arrange(h)
			got, err := fact.Read([]byte(h.Output(fact.Script())))
			if err != nil || string(got) != tt.want {
				t.Errorf("got %s and the error %v\nwant %s", got, err, tt.want)
			}
		})
	}
	scripttest.Each(t, "a system that Nix can't list is no good news", func(t *testing.T, h *scripttest.Host) {
		h.Mkdir("/run/current-system")
		h.Env = []string{"name=openssl"}
		h.StandIn("nix-store", "exit 1")
		if got := h.Run(fact.Script()); got.Status == 0 {
			t.Errorf("got %+v", got)
		}
	})
}
