package fleet

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// appEdits are the systems that each version of the app comes in.
var appEdits = map[string]hosttest.Flaw{
	"good": "", "edited": "", "typo": hosttest.FlawUnit, "snippet": hosttest.FlawSnippet, "secret": hosttest.FlawSecret, "lockout": hosttest.FlawLocksOut, "panic": hosttest.FlawPanics,
}

const newestApp = 4

// appStore has systems whose app.service keeps data, and is the Nix that lists their closures.
type appStore struct {
	hosttest.Store
	versions map[string]int
	flaws    map[string]hosttest.Flaw
	graph    string
}

func (s appStore) system(version int, edit string) string {
	return s.Path(fmt.Sprintf("%s_%d", edit, version))
}

func newAppStore(t *testing.T) appStore {
	s := appStore{Store: hosttest.Store{Dir: t.TempDir(), Systems: map[string]hosttest.System{}}, versions: map[string]int{}, flaws: map[string]hosttest.Flaw{}}
	for version := 1; version <= newestApp; version++ {
		for edit, flaw := range appEdits {
			dir, app := s.system(version, edit), s.Path(fmt.Sprintf("app-%d.0", version))
			s.Systems[dir], s.versions[dir], s.flaws[dir] = hosttest.System{}, version, flaw
			s.graph += fmt.Sprintf("%q [label = \"\"];\n%q [label = \"\"];\n%q -> %q [color = \"red\"];\n", dir, app, app, dir)
			for file, text := range map[string]string{
				"nixos-version": edit, "bin/switch-to-configuration": "", "system": "x86_64-linux",
				"etc/systemd/system/app.service": "[Service]\nStateDirectory=app\nExecStart=" + app + "/bin/app --" + edit + "\n",
			} {
				file = filepath.Join(dir, file)
				if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
	return s
}

func (s appStore) Run(ctx context.Context, c child.Command) (child.Result, error) {
	if c.Name == "nix-store" && slices.Contains(c.Args, "--graph") {
		return child.Result{Stdout: []byte(s.graph + "}\n")}, nil
	}
	if c.Name == "nix-store" && slices.Contains(c.Args, "--print-invalid") {
		return child.Result{}, nil
	}
	return hosttest.EmptyStore{}.Run(ctx, c)
}

// appHost plays commands on one host, and follows the versions that open the app's data.
type appHost struct {
	*site
	store appStore
	m     *hosttest.Node
	// mode is the autoRollback of the node and of its health check.
	mode  nodemap.Deploy
	story []string
	// read is how much of the machine's history has been looked at.
	read int
	// wanted is the system of the last deploy, and warned what the last command that changed the host has said.
	wanted, warned string
}

func newAppHost(t *testing.T, store appStore, mode string) *appHost {
	h := &appHost{site: newSite(t), store: store, wanted: store.system(1, "good"), story: []string{"autoRollback = " + mode}}
	h.m = h.Add("a")
	m, first := h.m, h.wanted
	m.Systems, m.Flaws, m.RebootTime, m.Generations = store.Systems, store.flaws, 20*time.Second, map[int]string{7: first}
	m.Running, m.SystemProfile, m.BootEntry, m.Booted = first, first, first, first
	if err := h.mode.SetAutoRollback(mode); err != nil {
		t.Fatal(err)
	}
	return h
}

func (h *appHost) fail(format string, args ...any) {
	h.t.Helper()
	h.t.Fatalf("%s\nafter:\n%s", fmt.Sprintf(format, args...), strings.Join(h.story, "\n"))
}

func (h *appHost) colleague() colleague {
	node := nodemap.Node{Name: "a", Toplevel: storepath.MustParse(h.wanted), Deploy: h.mode, Before: hosttest.ParseSteps("backup~"), After: hosttest.ParseSteps("health?")}
	node.Before[0].OnUpgrade = nodemap.Services{nodemap.AnyService}
	node.After[0].GoBack, node.After[0].UnlessUpgraded = h.mode.GoesBack(), h.mode.KeepsUpgrades()
	return colleague{h.site, h.m, node, func(f *Fleet) { f.Tools.Nodes, f.Copier.Runner = []string{"a"}, h.store }}
}

// checkStory also holds what status says about a rollback's downgrade to the versions themselves.
func (h *appHost) checkStory(r *report.Result) {
	st := h.colleague().checkStory(r)
	runs, target := h.store.versions[h.m.Running], h.store.versions[h.m.Generations[offerAmong(st.Commands, "a").to]]
	if warns := aboutRollback.MatchString(fmt.Sprint(st.Findings, st.Notes)); warns != (target > 0 && target < runs) {
		h.t.Errorf("story: status names the rollback's downgrade\nfrom %d to %d: %q", runs, target, st.Notes)
	}
	if h.t.Failed() {
		h.fail("the commands disagree")
	}
}

// command runs a verb, and returns all that it has said.
func (h *appHost) command(title string, verb func(*Fleet, []nodemap.Node)) (said string) {
	f, node := h.colleague().fleet(), h.colleague().node
	f.Emit = func(r report.Record) {
		switch {
		case r.Progress != nil && r.Progress.Warning:
			said += r.Progress.Text + "\n"
		case r.Result != nil:
			said += fmt.Sprintln(r.Result.Verdict, r.Result.Reason.Whole(), r.Result.Notes.Whole(), r.Result.Commands)
		case r.Status != nil:
			said += fmt.Sprintln(r.Status.Findings, r.Status.Notes, r.Status.Next, r.Status.Commands)
		}
	}
	verb(f, []nodemap.Node{node})
	h.story = append(h.story, title, "    "+strings.ReplaceAll(strings.TrimSpace(said), "\n", "\n    "))
	return said
}

// downgrades returns each step backwards in the versions that have opened the data since the last call.
func (h *appHost) downgrades() (all []string) {
	h.m.Update(func() {})
	for ; h.read+1 < len(h.m.Snapshots); h.read++ {
		was, is := h.store.versions[h.m.Snapshots[h.read].Running], h.store.versions[h.m.Snapshots[h.read+1].Running]
		if is < was {
			all = append(all, fmt.Sprintf("app %d.0 → %d.0", was, is))
		}
	}
	return all
}

// expectNamed returns whether anything was downgraded.
func (h *appHost) expectNamed(outputs ...string) bool {
	h.t.Helper()
	downgrades := h.downgrades()
	for _, downgrade := range downgrades {
		for _, said := range outputs {
			if !strings.Contains(said, downgrade) {
				h.fail("%s has happened, and this output doesn't say so:\n%s", downgrade, said)
			}
		}
	}
	return len(downgrades) > 0
}

func (h *appHost) deploy(version int, edit string, healthy, onTrial bool) report.Result {
	h.wanted = h.store.system(version, edit)
	ran, flaw := h.store.versions[h.m.Running], appEdits[edit]
	h.m.Update(func() { h.m.Checks["health"] = healthy })
	var result report.Result
	said := h.command(fmt.Sprintf("deploy %s %d, check passes: %t, on trial: %t", edit, version, healthy, onTrial), func(f *Fleet, nodes []nodemap.Node) {
		if onTrial {
			f.Deploy.Reboot, f.Deploy.TrialBoot = when("always"), new(nodemap.TrialAuto)
		}
		result = h.apply(h.t.Context(), f, nodes, nil)[0]
	})
	h.warned = said
	downgraded, backedUp := h.expectNamed(said), slices.Contains(h.NodeCalls["a"], "do backup")
	keeps := (h.mode.KeepsUpgrades() || !h.mode.GoesBack()) && version > ran && flaw != hosttest.FlawLocksOut && flaw != hosttest.FlawPanics
	switch {
	case flaw == "" && healthy && !result.Verdict.Good():
		h.fail("a healthy deploy has failed")
	case keeps && downgraded:
		h.fail("an upgrade was rolled back")
	case keeps && !onTrial && flaw != hosttest.FlawSnippet && edit != "secret" && h.m.BootEntry != h.wanted:
		h.fail("a reboot would undo the upgrade that was kept")
	case (flaw == hosttest.FlawSnippet || (onTrial && version != ran)) && !result.Verdict.Good() && result.From.BootEntry != h.wanted && h.m.BootEntry == h.wanted:
		h.fail("the system has a boot entry that isn't safe")
	case backedUp && version == ran:
		h.fail("the backup ran without an upgrade")
	case !backedUp && version > ran && !slices.ContainsFunc(h.m.Snapshots[:h.m.Since+1], func(s hosttest.Snapshot) bool { return h.store.versions[s.Running] == version }):
		h.fail("no backup ran before a new version")
	case backedUp && !result.Verdict.Good() && !strings.Contains(said, `backup steps that ran: "backup"`):
		h.fail("the result doesn't name the backup")
	}
	return result
}

func (h *appHost) status() string {
	return h.command("status", func(f *Fleet, nodes []nodemap.Node) { h.site.status(h.t.Context(), f, nodes) })
}

// aboutReboot matches the warning about a reboot, for which one about a rollback is no substitute.
var aboutReboot = regexp.MustCompile(`a reboot (?:or a rollback )?would downgrade app \S+ → \S+`)

func (h *appHost) reboot() {
	said := h.status()
	h.story = append(h.story, "reboot")
	h.m.Update(h.m.Reboot)
	time.Sleep(time.Minute)
	h.expectNamed(aboutReboot.FindString(said), aboutReboot.FindString(h.warned), h.status())
}

func (h *appHost) rollBack() {
	h.m.Update(func() { h.m.Checks["health"] = true })
	said := h.command("rollback", func(f *Fleet, nodes []nodemap.Node) {
		f.Rollback = &rollback.Request{}
		if h.apply(h.t.Context(), f, nodes, nil)[0].HostChanged != verdict.No {
			h.warned = ""
		}
	})
	h.expectNamed(said)
	if slices.Contains(h.NodeCalls["a"], "do backup") {
		h.fail("the backup ran in a rollback")
	}
}

// TestNoSilentDowngrade plays random histories. Whenever an older version opens the data, the output has named both versions.
func TestNoSilentDowngrade(t *testing.T) {
	t.Parallel()
	store := newAppStore(t)
	for seed := range howMany(t, 60) {
		t.Run(fmt.Sprintf("%05d", seed), func(t *testing.T) {
			playWithEachRepair(t, func(t *testing.T, repair func(colleague)) {
				random := rand.New(rand.NewPCG(uint64(seed), tooltest.Seed(t)))
				h := newAppHost(t, store, []string{"false", "true", nodemap.UnlessUpgraded, nodemap.UnlessUpgraded}[random.IntN(4)])
				version, edit := 1, "good"
				for range 10 {
					var result *report.Result
					switch action := random.IntN(10); {
					case action == 0:
						h.rollBack()
					case action <= 2:
						h.reboot()
					case action == 3 && edit != "panic": // a retry
						result = h.m.CurrentResult(h.deploy(version, edit, true, false))
					default:
						version = min(max(version+[]int{-1, 0, 0, 1, 1}[random.IntN(5)], 1), newestApp)
						edit = []string{"good", "edited", "typo", "typo", "snippet", "lockout", "panic"}[random.IntN(7)]
						result = h.m.CurrentResult(h.deploy(version, edit, random.IntN(4) > 0, edit == "panic" || (edit != "lockout" && random.IntN(6) == 0)))
					}
					h.checkStory(result)
				}
				repair(h.colleague())
			})
		})
	}
}

func TestKeptUpgradeCountsAsFailed(t *testing.T) {
	t.Parallel()
	store := newAppStore(t)
	for name, c := range map[string]struct {
		autoRollback string
		reboots      bool
	}{"at once": {nodemap.UnlessUpgraded, false}, "after a reboot": {nodemap.UnlessUpgraded, true}, "by default": {"false", true}} {
		start := func(t *testing.T) *appHost {
			h := newAppHost(t, store, c.autoRollback)
			if r := h.deploy(2, "typo", true, false); r.Verdict != verdict.Degraded || !strings.Contains(r.Reason.Whole(), "a rollback would downgrade app 2.0 → 1.0") {
				h.fail("expected a degraded host, and a word about the rollback")
			}
			if c.reboots {
				h.reboot()
			}
			return h
		}
		for then, check := range map[string]func(*appHost){
			"a rollback leaves it": func(h *appHost) {
				if h.rollBack(); h.m.Running != store.system(1, "good") {
					h.fail("the host runs %s", h.m.Running)
				}
			},
			"a later rollback skips it": func(h *appHost) {
				h.deploy(2, "good", true, false)
				if h.rollBack(); h.m.Running != store.system(1, "good") {
					h.fail("the host runs %s", h.m.Running)
				}
			},
			"a revert makes no backup": func(h *appHost) {
				if h.deploy(1, "edited", true, false); slices.Contains(h.NodeCalls["a"], "do backup") {
					h.fail("the backup ran")
				}
			},
			"status says what its rollback would do": func(h *appHost) {
				if !strings.Contains(h.status(), "a rollback would downgrade app 2.0 → 1.0") {
					h.fail("it doesn't")
				}
			},
		} {
			t.Run(name+", "+then, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { check(start(t)) }) })
		}
	}
}

func TestAFailedDeployGetsItsBootEntryOnlyForASafeUpgrade(t *testing.T) {
	t.Parallel()
	store := newAppStore(t)
	for name, c := range map[string]struct {
		version         int
		edit, alsoFails string
		getsEntry       bool
	}{
		"a service has failed":             {version: 2, edit: "typo", getsEntry: true},
		"a check has failed":               {version: 2, edit: "edited", getsEntry: true},
		"there is no upgrade":              {version: 1, edit: "typo"},
		"the network has failed too":       {version: 2, edit: "typo", alsoFails: "dhcpcd.service"},
		"the activation script has failed": {version: 2, edit: "snippet"},
		"a failed unit hides that":         {version: 2, edit: "secret"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newAppHost(t, store, "false")
				if c.alsoFails != "" {
					h.deploy(2, "snippet", true, false)
					h.m.Update(func() { h.m.FailUnit(c.alsoFails) })
				}
				h.deploy(c.version, c.edit, c.edit != "edited", false)
				if (h.m.BootEntry == h.wanted) != c.getsEntry {
					h.fail("the host boots %s", short(h.m.BootEntry))
				}
				for _, said := range []string{h.warned, h.status()} {
					if aboutReboot.MatchString(said) != (c.version == 2 && !c.getsEntry) {
						h.fail("expected a warning only if a reboot would downgrade:\n%s", said)
					}
				}
			})
		})
	}
}
