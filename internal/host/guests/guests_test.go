package guests

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// inventory reads lines of list_guests. Each argument can have several.
func inventory(parts ...string) *Inventory {
	inv := (*Inventory)(nil).With("")
	for line := range strings.SplitSeq(strings.Join(parts, "\n"), "\n") {
		inv.With(line)
	}
	return inv
}

func runs(unit, start string) string { return "runs invocation:" + unit + " " + start }

// service is that of an engine, in its first or second start.
func service(name, start string) string { return "has " + name + "\n" + runs(name, start) }

// kept is a container in Docker's files, and up one that also runs.
func kept(id, name string, members ...string) string {
	return fmt.Sprintf(`docker %s {%s}`, id, strings.Join(append(members, `"Name":"/`+name+`"`), ","))
}

func up(id, name string, members ...string) string {
	return runs("docker-"+id+".scope", "x") + "\n" + kept(id, name, members...)
}

func exited(code int) string { return fmt.Sprintf(`"ExitCode":%d`, code) }

const (
	root        = "docker-root /var/lib/docker/containers"
	liveRestore = "live-restore"
	throwaway   = `"AutoRemove":true`
	byClient    = `"HasBeenManuallyStopped":true`
	ofCompose   = `"com.docker.compose.oneoff":"False"`
	vm          = `machine-qemu\x2d3\x2dmy\x2dvm.scope`
	shop        = "shop (docker-aa.scope)"
)

type lines = []string

func TestStopped(t *testing.T) {
	first, second := service("docker.service", "1"), service("docker.service", "2")
	hadShop := lines{first, root, up("aa", "shop")}
	hadStack := lines{first, root, up("aa", "shop", ofCompose), runs("stack.service", "1")}
	hadPod := func(unit, flags string) lines {
		return lines{service(unit, "1"), runs("libpod-cc.scope", "x"), `podman [{"id":"cc","names":["db"]` + flags + `}]`}
	}
	hadVM := func(unit string) lines { return lines{service(unit, "1"), runs(vm, "x")} }
	podmanRestarted, libvirtRestarted := service("podman-restart.service", "2"), service("libvirt-guests.service", "2")
	failed := kept("cc", "shop", exited(1), ofCompose)
	const volatile, lostNew = `,"flags":{"Volatile":true}`, "shop (docker-cc.scope)"
	task := func(letter string) string { return "shop.1." + strings.Repeat(letter, 25) }

	for _, tt := range []struct {
		name         string
		before, now  lines
		lost, others string
	}{
		{"stays down", hadShop, lines{second, root, kept("aa", "shop")}, shop, ""},
		{"is back", hadShop, lines{second, root, up("aa", "shop")}, "", ""},
		{"runs between two crashes", hadShop, lines{second, root, noon, up("aa", "shop", crashed(5), startedAt("11:59:58"))}, shop, ""},
		{"as it did before", lines{first, root, noon, up("aa", "shop", crashed(5), startedAt("11:59:58"))}, lines{second, root, kept("aa", "shop")}, "", shop},
		{"its engine stays down too", hadShop, lines{"has docker.service", root, kept("aa", "shop")}, shop, ""},
		{"finished by itself, without a restart", hadShop, lines{first, root, kept("aa", "shop")}, "", ""},
		{"its engine was not running", lines{root, up("aa", "shop")}, lines{second, root, kept("aa", "shop")}, "", ""},
		{"its engine is removed", hadShop, lines{}, "", ""},
		{"stopped before the deploy", lines{first, root, kept("aa", "shop")}, lines{second, root, kept("aa", "shop")}, "", ""},
		{"another one is new", hadShop, lines{second, root, kept("aa", "shop"), up("bb", "wiki")}, shop, ""},
		{"made again", hadShop, lines{second, root, up("bb", "shop")}, "", ""},
		{"a task of a swarm", lines{first, root, up("aa", task("a"))}, lines{second, root, kept("aa", task("a")), up("bb", task("b"))}, "", ""},
		{"removed", hadShop, lines{second, root}, "", shop},
		{"not removed yet", hadShop, lines{second, root, kept("aa", "shop", throwaway)}, "", shop},
		{"stopped by its service", hadShop, lines{second, root, kept("aa", "shop", byClient)}, "", shop},
		{"left in the old data-root", hadShop, lines{second, "docker-root /srv/d/containers"}, shop, ""},
		{"without the engine's files", lines{first, runs("docker-aaaaaaaaaaaa01.scope", "x")}, lines{second}, "docker-aaaaaaaaaaaa", ""},
		{"and back under a new id", lines{first, runs("docker-aa.scope", "x")}, lines{second, runs("docker-bb.scope", "x")}, "", ""},
		{"a damaged file", hadShop, lines{second, root, `docker aa {"Name`}, "docker-aa.scope", ""},

		{"live-restore stops none", append(hadShop, liveRestore), lines{second, root, liveRestore, kept("aa", "shop")}, "", shop},
		{"until it ends", append(hadShop, liveRestore), lines{second, root, kept("aa", "shop", byClient)}, shop, ""},
		{"and not when it begins", hadShop, lines{second, root, liveRestore, kept("aa", "shop")}, shop, ""},
		{"containerd stops none", append(hadShop, runs("containerd.service", "1")), lines{first, root, kept("aa", "shop")}, "", ""},

		{"made again by compose, and failed", hadShop, lines{second, root, failed}, lostNew, ""},
		{"although a new one runs", hadShop, lines{second, root, failed, up("bb", "wiki")}, lostNew, ""},
		{"by a service that has restarted", hadStack, lines{first, root, failed, "service stack.service compose"}, lostNew, ""},
		{"or by one that we know nothing about", hadStack, lines{first, root, failed}, lostNew, ""},
		{"not beside the restart of another one", hadStack, lines{first, root, failed, "service stack.service other"}, "", ""},
		{"or by a job of CI", hadStack, lines{first, root, failed, runs("stack.service", "1")}, "", ""},
		{"a job of compose has ended well", hadShop, lines{second, root, kept("cc", "job", exited(0), ofCompose)}, "", shop},
		{"after failed health checks", hadShop, lines{second, root, kept("cc", "job", exited(0), exited(1), ofCompose)}, "", shop},
		{"or failed before the deploy", append(hadShop, kept("cc", "job")), lines{second, root, kept("cc", "job", exited(1), ofCompose)}, "", shop},
		{"or failed while all others are back", hadShop, lines{second, root, kept("cc", "job", exited(1), ofCompose), up("bb", "shop")}, "", ""},
		{"or at an unknown time", lines{first, runs("docker-aa.scope", "x")}, lines{second, root, failed}, "", "docker-aa.scope"},
		{"a failed one that is not of compose", hadShop, lines{second, root, kept("cc", "job", exited(1))}, "", shop},

		{"podman", hadPod("podman-restart.service", ""), lines{podmanRestarted, runs("libpod-conmon-dd.scope", "x"), `podman [{"id":"cc","na`, `podman mes":["db"]}][]`}, "db (libpod-cc.scope)", ""},
		{"podman's files are damaged", hadPod("podman-restart.service", ""), lines{podmanRestarted, `podman [][{"id`}, "db (libpod-cc.scope)", ""},
		{"podman has removed it", hadPod("podman-restart.service", ""), lines{podmanRestarted, "podman []"}, "", "db (libpod-cc.scope)"},
		{"which it didn't do before 5.8.2", append(hadPod("podman-restart.service", ""), "podman-spares"), lines{podmanRestarted, "podman []"}, "", ""},
		{"its unit stays down", append(hadPod("podman-restart.service", volatile), runs("podman-db.service", "1")),
			lines{podmanRestarted, "has podman-db.service", "podman []"}, "db (libpod-cc.scope)", ""},
		{"or is about to", hadPod("podman-restart.service", volatile), lines{podmanRestarted, `podman [][{"id":"cc"` + volatile + `}]`}, "", "libpod-cc.scope"},
		{"podman's API stops none", hadPod("podman.service", ""), lines{service("podman.service", "2"), `podman [{"id":"cc","names":["db"]}]`}, "", ""},

		{"a guest", hadVM("libvirt-guests.service"), lines{libvirtRestarted, runs(`machine-qemu\x2d4\x2dother.scope`, "x")}, "my-vm", ""},
		{"back under a new number", hadVM("libvirt-guests.service"), lines{libvirtRestarted, runs(`machine-qemu\x2d4\x2dmy\x2dvm.scope`, "x")}, "", ""},
		{"libvirtd stops none", hadVM("libvirtd.service"), lines{service("libvirtd.service", "2")}, "", ""},
		{"nor does another engine", hadVM("docker.service"), lines{second}, "", ""},
	} {
		reading := Reading{Before: inventory(tt.before...), Now: inventory(tt.now...)}
		lost, others := reading.Stopped()
		if List(lost) != tt.lost || List(others) != tt.others {
			t.Errorf("%s: expected %q and %q, got %q and %q", tt.name, tt.lost, tt.others, List(lost), List(others))
		}
		if down := reading.Now.StillDown(lost); !slices.Equal(down, lost) {
			t.Errorf("%s: only %v of %v would be remembered", tt.name, down, lost)
		}
	}
}

func TestStillDown(t *testing.T) {
	const then, later = `"StartedAt":"2026-01-01T10:00:00Z"`, `"StartedAt":"2026-01-01T11:00:00Z"`
	container := Guest{Scope: "docker-aa.scope", Name: "shop", Running: 2, StartedAt: "2026-01-01T10:00:00Z", Root: "/var/lib/docker/containers"}
	nameless := Guest{Scope: "docker-aa.scope", Running: 2}
	pod := Guest{Scope: "libpod-cc.scope", Name: "db", Running: 1}
	guest := Guest{Scope: vm, Name: "my-vm", Running: 1}
	for _, tt := range []struct {
		name   string
		lost   Guest
		now    lines
		isDown bool
	}{
		{"nobody has touched it", container, lines{root, kept("aa", "shop", then)}, true},
		{"others have started", container, lines{root, kept("aa", "shop", then), up("bb", "wiki"), up("cc", "blog")}, true},
		{"it runs", container, lines{root, up("aa", "shop", later)}, false},
		{"but only between two crashes", container, lines{root, noon, up("aa", "shop", crashed(5), startedAt("11:59:58"))}, true},
		{"it was removed", container, lines{root}, false},
		{"it was renamed", container, lines{root, kept("aa", "old-shop", then)}, true},
		{"it was made again", container, lines{root, up("bb", "shop", later)}, false},
		{"and failed", container, lines{root, kept("bb", "shop", later, exited(1))}, true},
		{"and never started", container, lines{root, kept("bb", "shop", `"StartedAt":"`+neverStarted+`"`)}, true},
		{"it was started, and failed", container, lines{root, kept("aa", "shop", later, exited(1))}, true},
		{"it was started, and finished", container, lines{root, kept("aa", "shop", later, exited(0))}, false},
		{"it was started, and stopped", container, lines{root, kept("aa", "shop", later, exited(137), byClient)}, false},
		{"it is in the old data-root", container, lines{"docker-root /srv/d/containers"}, true},
		{"Docker's files can't be read", container, lines{runs("docker-bb.scope", "x")}, true},
		{"but as many run as before", container, lines{runs("docker-bb.scope", "x"), runs("docker-cc.scope", "x")}, false},
		{"without a name", nameless, lines{runs("docker-bb.scope", "x")}, true},
		{"it runs with its old id", nameless, lines{runs("docker-aa.scope", "x")}, false},
		{"podman has it", pod, lines{`podman [{"id":"cc","names":["db"]}]`}, true},
		{"podman has removed it", pod, lines{`podman []`}, false},
		{"podman runs its name", pod, lines{`podman [{"id":"dd","names":["db"]}]`, runs("libpod-dd.scope", "x")}, false},
		{"libvirt has it", guest, lines{"libvirt qemu", "libvirt my_-vm.xml"}, true},
		{"libvirt's files can't be read", guest, lines{}, true},
		{"libvirt has only another one", guest, lines{"libvirt qemu", "libvirt my-vm2.xml"}, false},
		{"its name was cut", Guest{Scope: vm, Name: strings.Repeat("a", 57)}, lines{"libvirt " + strings.Repeat("a", 70) + ".xml"}, true},
		{"libvirt runs it", guest, lines{runs(`machine-qemu\x2d9\x2dmy\x2dvm.scope`, "x")}, false},
	} {
		stored := ParseRecord((&Record{Lost: []Guest{tt.lost}}).Line())
		if isDown := len(inventory(tt.now...).StillDown(stored.Lost)) > 0; isDown != tt.isDown {
			t.Errorf("%s: expected down to be %t", tt.name, tt.isDown)
		}
	}
	if down := (*Inventory)(nil).StillDown([]Guest{container}); len(down) != 1 {
		t.Error("a container counts as back without an answer")
	}
}

func TestRecordsOfEarlierReleases(t *testing.T) {
	const line = `{"system":"/new","default":"/old","lost":[{"scope":"docker-aa.scope","name":"shop","running":2,"startedAt":"2026-01-01T10:00:00Z","root":"/d"}]}`
	if got := ParseRecord(line).Line(); got != line {
		t.Errorf("expected %s, got %s", line, got)
	}
	if torn := ParseRecord(line[:40]); torn != nil {
		t.Errorf("a torn line gives %v", torn)
	}
}

func TestAHostCannotWriteOurSentences(t *testing.T) {
	if got, want := (Guest{Scope: "a\nb", Name: "x; run rm"}).String(), "x??run?rm (a?b)"; got != want {
		t.Errorf("expected %q, got %q", want, got)
	}
}

func TestStoppedBy(t *testing.T) {
	running := lines{root, up("aa", "shop"), kept("bb", "wiki"), runs("libpod-cc.scope", "x"), runs(vm, "x")}
	for _, tt := range []struct {
		units           string
		has             string
		endsLiveRestore bool
		want            string
	}{
		{"docker.service", "", false, shop},
		{"docker.service", liveRestore, false, ""},
		{"docker.service", liveRestore, true, shop},
		{"libvirt-guests.service", liveRestore, false, "my-vm"},
		{"podman-restart.service", "", false, "libpod-cc.scope"},
		{"podman-restart.service", "podman-spares", false, ""},
		{"podman.service libvirtd.service", "", false, ""},
	} {
		services := StoppingServices(strings.Fields(tt.units))
		if got := List(inventory(append(running, tt.has)...).StoppedBy(services, tt.endsLiveRestore)); got != tt.want {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}

func TestAContainerOfAUnit(t *testing.T) {
	const unit = "docker-shop.service"
	before := inventory(service("docker.service", "1"), root, service(unit, "1"), up("aa", "shop", throwaway))
	restarted := service("docker.service", "2") + "\n" + root
	for name, c := range map[string]struct {
		now    *Inventory
		isLost bool
	}{
		"the unit stays down":         {inventory(restarted, "has "+unit), true},
		"it is starting again":        {inventory(restarted, service(unit, "2")), false},
		"the system has dropped it":   {inventory(restarted), false},
		"only the unit has restarted": {inventory(service("docker.service", "1"), root, service(unit, "2")), false},
	} {
		lost, _ := Reading{Before: before, Now: c.now}.Stopped()
		stillDown := c.now.StillDown([]Guest{{Scope: "docker-aa.scope", Name: "shop"}})
		if (len(lost) > 0) != c.isLost || (len(stillDown) > 0) != c.isLost {
			t.Errorf("%s: lost are %v, and still down %v", name, lost, stillDown)
		}
	}
}
