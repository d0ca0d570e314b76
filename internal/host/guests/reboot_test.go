package guests

import (
	"slices"
	"testing"
)

const always = `"RestartPolicy":{"Name":"always","MaximumRetryCount":0}`

func TestStoppedByAReboot(t *testing.T) {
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
		{"the host doesn't answer", hadShop, nil, "", ""},
		{"has no policy", lines{first, root, up("aa", "shop")}, lines{second, root, kept("aa", "shop")}, "", shop},
		{"the boot doesn't start Docker", hadShop, lines{"has docker.service", root, kept("aa", "shop", always)}, "", shop},
		{"its service has stopped it", hadShop, lines{second, root, kept("aa", "shop", always, byClient)}, "", shop},
		{"or removed it", hadShop, lines{second, root}, "", shop},
		{"a job with --rm", lines{first, root, up("aa", "job", throwaway)}, lines{second, root, kept("aa", "job", throwaway)}, "", ""},
		{"the new system has no Docker", hadShop, lines{}, "", ""},
		{"was down before", lines{first, root, kept("aa", "shop", always)}, lines{second, root, kept("aa", "shop", always)}, "", ""},
		{"was in a crash loop before", lines{first, root, noon, up("aa", "shop", always, crashed(9), startedAt("11:59:58"))}, lines{second, root, kept("aa", "shop", always)}, "", shop},
		{"podman", hadPod, lines{"has podman-restart.service", `podman [{"id":"cc","names":["db"]}]`}, "", "db (libpod-cc.scope)"},
		{"a guest", hadVM, lines{service("libvirt-guests.service", "2")}, "", "my-vm"},
		{"a guest that is back", hadVM, lines{service("libvirt-guests.service", "2"), runs(`machine-qemu\x2d1\x2dmy\x2dvm.scope`, "x")}, "", ""},
	} {
		reboot := Reboot{Before: inventory(tt.before...)}
		if tt.now != nil {
			reboot.Now = inventory(tt.now...)
		}
		if reboot.IsUnread() != (tt.now == nil) {
			t.Errorf("%s: IsUnread is %t", tt.name, reboot.IsUnread())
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

func TestAContainerMayNeedTheSpecialisation(t *testing.T) {
	engine := service("docker.service", "2") + "\n" + root + "\n" + kept("aa", "shop", always)
	reboot := Reboot{Before: inventory(engine, runs("docker-aa.scope", "1")), Now: inventory(engine), AwaitsSpecialisation: true}
	if lost, others := reboot.Stopped(); lost != nil || List(others) != shop {
		t.Errorf("got %v and %v", lost, others)
	}
}
