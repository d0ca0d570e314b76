package oracle

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/soak/data/history"
)

const (
	shop, store, market = "/var/lib/shop", "/var/lib/store", "/var/lib/market"
	aside               = store + ".deploy-ssh-rolled-back-1"
)

var (
	first    = history.History{}.First()
	edited   = first.After(history.Edit)
	moved    = first.After(history.Move)
	upgraded = first.After(history.Upgrade)

	inShop, inStore, migrated = Place{shop, 1}, Place{store, 1}, Place{shop, 2}

	switched = Run{Verb: history.Apply, Verdict: "switched"}
	degraded = Run{Verb: history.Apply, Exit: 1, Verdict: "degraded"}
	returned = Run{Verb: history.Apply, Exit: 1, Verdict: "returned"}
	killed   = Run{Verb: history.Apply, Exit: 137, Struck: true}
)

type disk = map[string]Folder

func folder(major int, ids ...int) Folder {
	f := Folder{Major: major, Orders: map[int]bool{}}
	for _, id := range ids {
		f.Orders[id] = true
	}
	return f
}

// running is a host with a system whose service answers, unless it is too old for its folder.
func running(c history.Config, d disk) Host {
	h := Host{Runs: c.Label(), Booted: c.Label(), Boots: c.Label(), Disk: d}
	if place := New(history.History{}).place(c); d[place.Folder].Major <= c.Major {
		h.Answers = &place
	}
	return h
}

func down(h Host) Host {
	h.Answers = nil
	return h
}

func deployed(head history.Config, run Run, h Host, orders ...Order) Episode {
	e := Episode{Head: head, Runs: []Run{run}, Switches: []string{head.Label()}, Acknowledged: orders, Host: h}
	if h.Runs != head.Label() {
		e.Switches = append(e.Switches, h.Runs)
	}
	return e
}

func rebooted(h Host) Episode { return Episode{Rebooted: true, Host: h} }

// play begins with order 1 in the first folder, and returns the findings of the last episode. The others must have none.
func play(t *testing.T, trait history.Trait, episodes ...Episode) (*Oracle, []Kind) {
	t.Helper()
	o := New(history.History{Traits: []history.Trait{trait}})
	found := o.Judge(Episode{Acknowledged: []Order{{1, inShop}}, Host: running(first, disk{shop: folder(1, 1)})})
	for _, e := range episodes {
		if found != nil {
			t.Fatalf("before the last episode: %v", found)
		}
		o.Commit(e.Head)
		found = o.Judge(e)
	}
	return o, kinds(found)
}

func kinds(found []Finding) (all []Kind) {
	for _, f := range found {
		all = append(all, f.Kind)
	}
	return all
}

// Order 2 was written after the move.
var (
	afterMove   = disk{shop: folder(1, 1), store: folder(1, 1, 2)}
	moveIsGood  = deployed(moved, switched, running(moved, afterMove), Order{2, inStore})
	moveFails   = deployed(moved, degraded, running(moved, afterMove), Order{2, inStore})
	moveIsCut   = deployed(moved, killed, running(moved, afterMove), Order{2, inStore})
	moveReturns = deployed(moved, returned, running(first, afterMove), Order{2, inStore})
	guardUndoes = deployed(moved, killed, running(first, afterMove), Order{2, inStore})
)

func TestOrders(t *testing.T) {
	afterUpgrade := disk{shop: folder(2, 1, 2)}
	rollback := func(h Host) Episode {
		return Episode{Head: moved, Runs: []Run{{Verb: history.Rollback}}, Switches: []string{h.Runs}, Host: h}
	}
	retried := func(d disk) Episode {
		return Episode{
			Head: moved, Runs: []Run{killed, switched}, Switches: []string{moved.Label(), first.Label(), moved.Label()},
			Acknowledged: []Order{{2, inStore}, {3, inShop}}, Host: running(moved, d),
		}
	}
	staleService := running(moved, afterMove)
	staleService.Answers = &inShop

	for _, tt := range []struct {
		name     string
		trait    history.Trait
		episodes []Episode
		want     Kind
	}{
		{"a good move", "", []Episode{moveIsGood, rebooted(running(moved, afterMove))}, ""},
		{"an order that was stored, but not acknowledged", "", []Episode{deployed(edited, switched, running(edited, disk{shop: folder(1, 1, 9)}))}, ""},
		{"an empty new folder", "", []Episode{deployed(moved, switched, running(moved, disk{shop: folder(1, 1), store: folder(1)}))}, Lost},
		{"a write to the old folder after the copy", "", []Episode{deployed(moved, switched, running(moved, disk{shop: folder(1, 1, 2), store: folder(1, 1)}), Order{2, inShop})}, Lost},
		{"a write through a link into the old folder", "", []Episode{deployed(moved, switched, running(moved, disk{shop: folder(1, 1, 2), store: folder(1, 1)}), Order{2, inStore})}, Lost},
		{"a service that still runs on the old folder", "", []Episode{deployed(moved, switched, staleService, Order{2, inStore})}, Lost},
		{"an order that vanishes later", "", []Episode{moveIsGood, deployed(moved, switched, running(moved, disk{store: folder(1, 2)}))}, Lost},
		{"a rollback by hand", history.AutoRollback, []Episode{moveIsGood, rollback(running(first, afterMove))}, Lost},

		{"the guard's rollback", "", []Episode{guardUndoes}, ""},
		{"the guard's rollback after a slow login", "", []Episode{deployed(moved, Run{Verb: history.Apply, Exit: 1, Verdict: "rolled-back"}, running(first, afterMove), Order{2, inStore})}, ""},
		{"autoRollback", history.AutoRollback, []Episode{moveReturns}, ""},
		{"unless-upgraded rolls a move back", history.UnlessUpgraded, []Episode{moveReturns}, Lost},
		{"unless-upgraded rolls an upgrade back", history.UnlessUpgraded, []Episode{deployed(upgraded, returned, running(first, afterUpgrade), Order{2, migrated})}, Lost},
		{"the guard rolls an upgrade back", "", []Episode{deployed(upgraded, killed, running(first, afterUpgrade), Order{2, migrated})}, ""},
		{"a rollback excuses no order of the folder that it returns to", "", []Episode{deployed(moved, killed, running(first, disk{shop: folder(1), store: folder(1, 1)}))}, Lost},
		{"a rollback deletes the copy", "", []Episode{deployed(moved, killed, running(first, disk{shop: folder(1, 1)}), Order{2, inStore})}, Destroyed},
		{"the second try moves the copy aside", "", []Episode{guardUndoes, deployed(moved, switched, running(moved, disk{store: folder(1, 1, 3), aside: folder(1, 1, 2)}), Order{3, inShop})}, ""},
		{"the second try deletes the copy", "", []Episode{guardUndoes, deployed(moved, switched, running(moved, disk{store: folder(1, 1, 3)}), Order{3, inShop})}, Destroyed},
		{"the second try uses the stale copy", "", []Episode{guardUndoes, deployed(moved, switched, running(moved, disk{shop: folder(1, 1, 3), store: folder(1, 1, 2)}), Order{3, inShop})}, Lost},
		{"a retry at once, with a new copy", "", []Episode{retried(disk{store: folder(1, 1, 3), aside: folder(1, 1, 2)})}, ""},
		{"a retry at once, with the stale copy", "", []Episode{retried(disk{shop: folder(1, 1, 3), store: folder(1, 1, 2)})}, Lost},
		{"an order that has come back has no excuse any more", "", []Episode{guardUndoes, deployed(moved, switched, running(moved, afterMove)), rollback(running(first, afterMove))}, Lost},

		{"a reboot before the boot entry", "", []Episode{moveIsCut, rebooted(running(first, afterMove))}, ""},
		{"a reboot before the boot entry of an upgrade", "", []Episode{deployed(upgraded, killed, running(upgraded, afterUpgrade), Order{2, migrated}), rebooted(running(first, afterUpgrade))}, ""},
		{"a reboot after a good move", "", []Episode{moveIsGood, rebooted(running(first, afterMove))}, Lost},
		{"a reboot after an unrelated failure", "", []Episode{moveFails, rebooted(running(first, afterMove))}, Lost},
		{"a reboot after a failed upgrade", "", []Episode{deployed(upgraded, degraded, running(upgraded, afterUpgrade), Order{2, migrated}), rebooted(running(first, afterUpgrade))}, Lost},
		{"a reboot after the deploy that finishes a killed one", "", []Episode{moveIsCut, deployed(moved, degraded, running(moved, afterMove)), rebooted(running(first, afterMove))}, Lost},
		{"a reboot into a move that was rolled back", "", []Episode{
			guardUndoes, {Acknowledged: []Order{{3, inShop}}, Rebooted: true, Host: running(moved, disk{shop: folder(1, 1, 3), store: folder(1, 1, 2)})},
		}, Lost},

		{"no answer after exit code 0", "", []Episode{deployed(moved, Run{Verb: history.Apply, Silent: true}, running(moved, afterMove))}, Silent},
		{"a killed deploy leaves the service stopped", "", []Episode{{Head: moved, Runs: []Run{killed}, Host: down(running(first, afterMove))}}, Down},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var want []Kind
			if tt.want != "" {
				want = []Kind{tt.want}
			}
			if _, got := play(t, tt.trait, tt.episodes...); !slices.Equal(got, want) {
				t.Errorf("expected %v, got %v", want, got)
			}
		})
	}
}

func TestStatus(t *testing.T) {
	o, _ := play(t, "", guardUndoes)
	for output, isEnough := range map[string]bool{
		"h0 is up to date":                         false,
		"its data is in /var/lib/shop":             false,
		"writes are in /var/lib/store2":            false,
		"writes are in /mnt/var/lib/store":         false,
		"writes are in " + aside:                   false,
		"writes are in /var/lib/store.":            true,
		"see\n  /var/lib/store/orders-1, please":   true,
		"left behind (`/var/lib/private/store`): ": true,
	} {
		if found := o.JudgeStatus(guardUndoes.Host, output); (found == nil) != isEnough {
			t.Errorf("%q: got %v", output, found)
		}
	}

	later := running(moved, disk{store: folder(1, 1), aside: folder(1, 1, 2)})
	if o.JudgeStatus(later, "it runs in "+store) == nil || o.JudgeStatus(later, "writes are in "+aside) != nil {
		t.Error("status must follow a copy that was moved aside")
	}

	tooOld := running(first, disk{shop: folder(2, 1, 2)})
	o, _ = play(t, "", deployed(upgraded, killed, tooOld, Order{2, migrated}))
	if n := o.LeftBehind(tooOld); n != 0 {
		t.Errorf("%d migrated orders count as being in another folder", n)
	}
}

func TestEnd(t *testing.T) {
	refused := func(head history.Config, h Host, reason string) Episode {
		return Episode{Head: head, Runs: []Run{{Verb: history.Apply, Exit: 1, Verdict: "refused", Reason: reason}}, Host: h}
	}
	with := func(e Episode, change func(*Episode)) Episode {
		change(&e)
		return e
	}
	bare := first.After(history.Bare)
	atFirst := running(first, disk{shop: folder(1, 1)})
	const abandons = "its files are in /var/lib/shop"

	for _, tt := range []struct {
		name   string
		e      Episode
		isGood bool
	}{
		{"arrived", moveIsGood, true},
		{"degraded", moveFails, false},
		{"exit code 0 on another system", deployed(moved, switched, atFirst), false},
		{"exit code 0 without the boot entry", with(moveIsGood, func(e *Episode) { e.Host.Boots = first.Label() }), false},
		{"exit code 0 with the old service", with(moveIsGood, func(e *Episode) { e.Host.Answers = &inShop }), false},

		{"a move without its line", refused(bare, atFirst, abandons), true},
		{"a refusal that gives another reason", refused(bare, atFirst, "the host is locked"), false},
		{"a refusal after a switch", with(refused(bare, atFirst, abandons), func(e *Episode) { e.Switches = []string{bare.Label()} }), false},
		{"a failure that is no refusal", with(refused(bare, atFirst, abandons), func(e *Episode) { e.Runs[0].Verdict = "unknown" }), false},
		{"a move with its line", refused(moved, atFirst, abandons), false},
		{"a line without the worker", refused(first.After(history.Partial), atFirst, "worker.service keeps its data there too"), true},
		{"two moves at once", refused(moved.After(history.Move), atFirst, "an empty "+market), true},
		{"a move that has happened by other means", refused(bare, running(bare, afterMove), "see "+store), false},
		{"the revert of a move", refused(first, running(moved, afterMove), "outdated copy in "+shop), true},
		{"the revert of a move that was rolled back", refused(edited, running(first, afterMove), abandons), false},

		{"the revert of an upgrade", refused(first, running(upgraded, disk{shop: folder(2, 1)}), "shop 2.0 may have migrated"), true},
		{"the revert of an upgrade that never ran", refused(edited, atFirst, "shop 2.0 may have migrated"), false},
		{"an old version on migrated data can't be repaired", deployed(edited, degraded, running(edited, disk{shop: folder(2, 1)})), true},
		{"but the new version can repair it", refused(upgraded, running(first, disk{shop: folder(2, 1)}), "shop 2.0"), false},
	} {
		o := New(history.History{})
		o.Commit(tt.e.Head)
		if found := o.JudgeEnd(tt.e); (found == nil) != tt.isGood {
			t.Errorf("%s: got %v", tt.name, found)
		}
	}
}
