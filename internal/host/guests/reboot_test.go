package guests

import (
	"slices"
	"testing"
)

func TestStoppedByAReboot(t *testing.T) {
	const always = `"RestartPolicy":{"Name":"always","MaximumRetryCount":0}`
	first, second := service("docker.service", "1"), service("docker.service", "2")
	hadShop := lines{first, root, up("aa", "shop", always)}
	hadPod := lines{"has podman-restart.service", runs("libpod-cc.scope", "x"), `podman [{"id":"cc","names":["db"]}]`}
	hadVM := lines{service("libvirt-guests.service", "1"), runs(vm, "x")}
	for _, tt := range []struct {
		name         string
		before, now  lines
		lost, others string
	}{
		{"is back", hadShop, lines{second, root, up("aa", "shop", always)}, "", ""},
		{"made again by compose", hadShop, lines{second, root, up("bb", "shop", always)}, "", ""},
		{"fails to start", hadShop, lines{second, root, kept("aa", "shop", always, exited(128))}, shop, ""},
		{"is left in the old data-root", hadShop, lines{second, "docker-root /srv/d/containers"}, shop, ""},
		{"the host doesn't answer", hadShop, nil, shop, ""},
		{"has no policy", lines{first, root, up("aa", "shop")}, lines{second, root, kept("aa", "shop")}, "", shop},
		{"the boot doesn't start Docker", hadShop, lines{"has docker.service", root, kept("aa", "shop", always)}, "", shop},
		{"its service has stopped it", hadShop, lines{second, root, kept("aa", "shop", always, byClient)}, "", shop},
		{"or removed it", hadShop, lines{second, root}, "", ""},
		{"a job with --rm", lines{first, root, up("aa", "job", throwaway)}, lines{second, root, kept("aa", "job", throwaway)}, "", ""},
		{"the new system has no Docker", hadShop, lines{}, "", ""},
		{"was down before", lines{first, root, kept("aa", "shop", always)}, lines{second, root, kept("aa", "shop", always)}, "", ""},
		{"podman", hadPod, lines{"has podman-restart.service", `podman [{"id":"cc","names":["db"]}]`}, "", "db (libpod-cc.scope)"},
		{"a guest", hadVM, lines{service("libvirt-guests.service", "2")}, "", "my-vm"},
		{"a guest that is back", hadVM, lines{service("libvirt-guests.service", "2"), runs(`machine-qemu\x2d1\x2dmy\x2dvm.scope`, "x")}, "", ""},
	} {
		reboot := Reboot{Before: inventory(tt.before...)}
		if tt.now != nil {
			reboot.Now = inventory(tt.now...)
		}
		lost, others := reboot.Stopped()
		if List(lost) != tt.lost || List(others) != tt.others {
			t.Errorf("%s: expected %q and %q, got %q and %q", tt.name, tt.lost, tt.others, List(lost), List(others))
		}
		if down := reboot.Now.StillDown(lost); !slices.Equal(down, lost) {
			t.Errorf("%s: only %v of %v would be remembered", tt.name, down, lost)
		}
	}
}
