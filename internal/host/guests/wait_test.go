package guests

import (
	"strings"
	"testing"
	"time"
)

func TestAContainerIsBackWhenItsStartHasLasted(t *testing.T) {
	limits := Limits{Patience: 30 * time.Second, Settle: 3 * time.Second, AfterCrash: 10 * time.Second}
	// A look has the start of the container at a second, or none.
	type look struct {
		second   int
		start    string
		restarts int
	}
	for _, tt := range []struct {
		name     string
		looks    []look
		isBack   bool
		settling time.Duration
	}{
		{"one look", []look{{0, "b", 0}}, false, 3 * time.Second},
		{"two that are too close", []look{{0, "b", 0}, {2, "b", 0}}, false, time.Second},
		{"the settle time apart", []look{{0, "b", 0}, {2, "b", 0}, {3, "b", 0}}, true, 0},
		{"it has never stopped", []look{{0, "a", 0}}, true, 0},
		{"it has not started", []look{{0, "", 0}, {4, "", 0}}, false, 0},
		{"it has ended again", []look{{0, "b", 0}, {4, "", 0}}, false, 0},
		{"another start needs longer", []look{{0, "b", 0}, {2, "", 0}, {4, "c", 0}, {8, "c", 0}}, false, 6 * time.Second},
		{"also if only Docker has seen the crash", []look{{0, "c", 1}, {4, "c", 1}}, false, 6 * time.Second},
		{"and then counts", []look{{0, "b", 0}, {2, "c", 1}, {12, "c", 1}}, true, 0},
		{"a start at the last moment gets its time", []look{{29, "", 0}, {31, "b", 0}}, false, 3 * time.Second},
		{"a later one doesn't", []look{{29, "", 0}, {31, "b", 0}, {33, "c", 0}}, false, 0},
	} {
		before := inventory(service("docker.service", "1"), root, kept("aa", "shop"), runs("docker-aa.scope", "a"))
		wait := Wait{Limits: limits, Before: before}
		reading := Reading{Before: before}
		for _, l := range tt.looks {
			reading.Now = inventory(service("docker.service", "2"), root, kept("aa", "shop", crashed(l.restarts)), up("bb", "wiki"))
			if l.start != "" {
				reading.Now.With(runs("docker-aa.scope", l.start))
			}
			wait.Add(reading.Now, time.Duration(l.second)*time.Second)
		}
		lost, others := reading.Stopped()
		if settling := reading.Now.Settling(lost); (lost == nil) != tt.isBack || others != nil || settling != tt.settling {
			t.Errorf("%s: lost are %v, others %v, and the next may be back in %v", tt.name, lost, others, settling)
		}
	}
}

func TestWhatIsAwaitedAfterOneLook(t *testing.T) {
	first, second := service("docker.service", "1"), service("docker.service", "2")
	again := func(line string) string { return strings.Replace(line, ".scope x", ".scope y", 1) }
	for _, tt := range []struct {
		name        string
		before, now lines
		awaited     string
	}{
		{"a guest", lines{service("libvirt-guests.service", "1"), runs(vm, "x")}, lines{service("libvirt-guests.service", "2"), runs(vm, "y")}, "my-vm"},
		{"one without a name", lines{first, runs("docker-aa.scope", "x")}, lines{second, runs("docker-bb.scope", "x")}, "docker-aa.scope"},
		{"one that compose has made again", lines{first, root, up("aa", "shop", ofCompose)}, lines{second, root, up("bb", "shop", ofCompose)}, "shop (docker-bb.scope)"},
		{"not one with --rm, whose unit is judged", lines{first, root, up("aa", "shop", throwaway)}, lines{second, root, up("bb", "shop", throwaway)}, ""},
		{"nor one that a client has restarted", lines{first, root, up("aa", "shop")}, lines{first, root, again(up("aa", "shop"))}, ""},
	} {
		reading := Reading{Before: inventory(tt.before...), Now: inventory(tt.now...)}
		wait := Wait{Limits: Limits{Patience: time.Minute, Settle: time.Second}, Before: reading.Before}
		wait.Add(reading.Now, 0)
		lost, others := reading.Stopped()
		if List(lost) != tt.awaited || others != nil || (reading.Now.Settling(lost) > 0) != (lost != nil) {
			t.Errorf("%s: got %v and %v, settling for %v", tt.name, lost, others, reading.Now.Settling(lost))
		}
		wait.Add(reading.Now, time.Second)
		if lost, _ := reading.Stopped(); lost != nil {
			t.Errorf("%s: %v is not back after the settle time", tt.name, lost)
		}
	}
}

func TestAnInterruptCutsALongSettleTime(t *testing.T) {
	for settle, want := range map[time.Duration]time.Duration{3 * time.Second: 33 * time.Second, 5 * time.Minute: 40 * time.Second} {
		if got := (Limits{Patience: 30 * time.Second, Settle: settle, AfterCrash: settle}).Hurried().Longest(); got != want {
			t.Errorf("with %v: expected %v, got %v", settle, want, got)
		}
	}
}
