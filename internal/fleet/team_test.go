package fleet

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/flake/checkout"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// recordingDrawer also keeps that record, as tidy.sh does.
type recordingDrawer struct{ hosttest.Secrets }

func (d recordingDrawer) Tidy(ctx context.Context, h placement.Host, back bool) error {
	err := d.Secrets.Tidy(ctx, h, back)
	if err == nil && !back && d.Terms.Origin != "" {
		d.Update(func() { d.ExtraFacts = hosttest.SecretsOriginFact(d.Terms.Origin) })
	}
	return err
}

// edits give new values to the parts of a flake: the systems of the nodes a and b, the secret token, and perhaps the profile a.app.
type edits map[string]string

type teamCommit struct {
	host.Revision
	parts edits
}

// teamBranch is what somebody has deployed and not merged.
type teamBranch struct {
	tip   teamCommit
	edits edits
	// baseToken is the one that main had when the branch began.
	baseToken string
}

// gitTeam works on a real git repository, and deploys it to hosts in memory. Nobody keeps reports.
type gitTeam struct {
	*site
	random *rand.Rand
	dir    string
	// shallow says that everybody's clone has only the commit that they deploy.
	shallow  bool
	main     []teamCommit
	branches map[string]teamBranch
	// tokens has the value of the secret on each host.
	tokens map[string]string
	// rolledBack has, for each system that was rolled back, the one that took its place.
	rolledBack map[string]string
	story      []string
}

var teamHosts = []string{"a", "b"}

// withEachClone plays the same history with full and with shallow clones.
func withEachClone(t *testing.T, name string, seed uint64, play func(*gitTeam)) {
	for _, clone := range []string{"full", "shallow"} {
		t.Run(name+"/"+clone, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { play(newTeam(t, seed, clone == "shallow")) })
		})
	}
}

func newTeam(t *testing.T, seed uint64, shallow bool) *gitTeam {
	w := &gitTeam{
		site: newSite(t), random: rand.New(rand.NewPCG(seed, 1)), dir: t.TempDir(), shallow: shallow,
		branches: map[string]teamBranch{}, tokens: map[string]string{}, rolledBack: map[string]string{},
	}
	w.git("", "init", "-q", "--bare", "--template=")
	for _, name := range teamHosts {
		m, installed := w.Add(name), hosttest.WriteSystem(t, "installed")
		m.SwitchTime, m.Generations = 2*time.Second, map[int]string{}
		m.Running, m.SystemProfile, m.BootEntry = installed, installed, installed
	}
	w.main = []teamCommit{w.commit(remoteMain, "Cy", w.edit("a", "b", "token"))}
	w.succeeds(w.ci())
	return w
}

const (
	remoteMain = "refs/remotes/origin/trunk"
	tokenFile  = "/nix/store/token.age"
)

func (w *gitTeam) git(input string, args ...string) string {
	cmd := exec.Command("git", args...)
	cmd.Dir, cmd.Env, cmd.Stdin = w.dir, []string{"PATH=" + os.Getenv("PATH")}, strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	if err != nil {
		w.t.Fatalf("git %s: %v: %s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (w *gitTeam) tell(format string, args ...any) {
	w.story = append(w.story, fmt.Sprintf(format, args...))
}

func (w *gitTeam) fail(what string) {
	w.t.Helper()
	w.t.Fatalf("%s:\n%s", what, strings.Join(w.story, "\n"))
}

func (w *gitTeam) edit(parts ...string) edits {
	e := edits{}
	for _, part := range parts {
		e[part] = hosttest.WriteSystem(w.t, fmt.Sprint(part, len(w.story)))
	}
	return e
}

func (w *gitTeam) randomEdit() edits {
	return w.edit(slices.DeleteFunc([]string{"a", "b", "token"}, func(string) bool { return w.random.IntN(2) == 0 })...)
}

func (w *gitTeam) pick(all ...string) string { return all[w.random.IntN(len(all))] }

func (w *gitTeam) head() teamCommit { return w.main[len(w.main)-1] }

func (e edits) with(more edits) edits {
	all := edits{}
	maps.Copy(all, e)
	maps.Copy(all, more)
	return all
}

// commit gives each commit a patch of its own, so that git can't recognise a squashed branch.
func (w *gitTeam) commit(ref, author string, e edits, parents ...teamCommit) teamCommit {
	time.Sleep(time.Minute)
	now := time.Now().Truncate(time.Second)
	text := fmt.Sprintf("commit %s\nmark :1\ncommitter %s <x@example.org> %d +0000\ndata 0\n", ref, author, now.Unix())
	c := teamCommit{parts: e}
	for i, parent := range parents {
		text += []string{"from ", "merge "}[i] + parent.Commit + "\n"
		c.parts = parents[0].parts.with(e)
	}
	text += fmt.Sprintf("M 644 inline %d\ndata 2\nx\n\nget-mark :1\n", now.Unix())
	c.Revision = host.Revision{Commit: w.git(text, "-c", "core.fsync=none", "-c", "fastimport.unpackLimit=0", "fast-import", "--quiet", "--force"), Committed: now}
	w.tell("%s commits %.8s to %s: %s", author, c.Commit, ref, slices.Sorted(maps.Keys(e)))
	return c
}

func (w *gitTeam) push(author string, e edits, merged ...teamCommit) {
	w.main = append(w.main, w.commit(remoteMain, author, e, append([]teamCommit{w.head()}, merged...)...))
}

func person(name string) host.Deployer { return host.Deployer{User: name, Machine: name, Author: name} }

func (w *gitTeam) freshRunner() host.Deployer {
	return host.Deployer{User: "ci", Machine: fmt.Sprint("runner", len(w.story))}
}

// clone returns a checkout of the commit, which lasts until done is called. Git treats the commits in the file "shallow" as
// having no parents.
func (w *gitTeam) clone(c teamCommit) (git *checkout.Checkout, done func()) {
	file := filepath.Join(w.dir, "shallow")
	if w.shallow {
		if err := os.WriteFile(file, []byte(c.Commit+"\n"), 0o600); err != nil {
			w.t.Fatal(err)
		}
	}
	return &checkout.Checkout{Local: child.Local{Env: []string{"PATH=" + os.Getenv("PATH")}}, Dir: w.dir}, func() { _ = os.Remove(file) }
}

func (w *gitTeam) apply(ctx context.Context, who host.Deployer, c teamCommit, changes ...func(*Fleet)) fleetRun {
	time.Sleep(time.Minute)
	git, done := w.clone(c)
	defer done()
	token := nodemap.Secret{Source: nodemap.Source{Age: tokenFile}}
	if c.parts["command"] != "" {
		token.Source = nodemap.Source{Command: []string{"pass"}}
	}
	source := &job.Source{Deployer: who, Revisions: map[string]*host.Revision{}, Branch: git.Branch(ctx, &c.Revision, "")}
	var nodes []nodemap.Node
	for _, name := range teamHosts {
		nodes = append(nodes, nodemap.Node{Name: name, Toplevel: storepath.MustParse(c.parts[name]), Secrets: map[string]nodemap.Secret{"token": token}})
		source.Revisions[name] = &c.Revision
		w.Nodes[name].SecretStates = map[string]host.SecretState{"token": host.SecretChanged}
		switch w.tokens[name] {
		case c.parts["token"]:
			w.Nodes[name].SecretStates["token"] = host.SecretSame
		case lostToken:
			w.Nodes[name].SecretStates["token"] = host.SecretMissing
		}
	}
	if app := c.parts["a.app"]; app != "" {
		nodes[0] = withApp(nodes[0], storepath.MustParse(app))
	}
	got := w.runNodes(ctx, nodes, func(f *Fleet) {
		withCanary(f)
		f.Source, f.RunRecord.Commit = source, c.CleanCommit()
		f.Checkout = git
		f.Ciphertexts = map[string]string{tokenFile: c.parts["token"] + c.parts["rekeyed"]}
		f.Vault = vault.New(map[string]redact.Secret{token.Key(): redact.New("value")})
		f.Place = func(n nodemap.Node, set *placement.Set) deploy.Placer {
			return recordingDrawer{w.Placer(n, set)}
		}
		for _, change := range changes {
			change(f)
		}
	})
	for _, name := range teamHosts {
		if w.Nodes[name].SecretStates["token"] == host.SecretSame {
			w.tokens[name] = c.parts["token"]
		}
	}
	w.tell("%s deploys %s: %s %s %s", who, c.Revision, got.verdicts(), got.reason("a"), got.reason("b"))
	return got
}

func (w *gitTeam) ci(changes ...func(*Fleet)) fleetRun {
	return w.apply(w.t.Context(), w.freshRunner(), w.head(), changes...)
}

func (w *gitTeam) succeeds(run fleetRun) {
	w.t.Helper()
	if slices.ContainsFunc(run.results, func(r report.Result) bool { return !r.Verdict.Good() }) {
		w.fail("the last deploy has failed")
	}
}

func (w *gitTeam) isRefused(run fleetRun) {
	w.t.Helper()
	if run.verdicts() != "a refused, b not-started" {
		w.fail("the last deploy was not refused")
	}
}

// replaces checks that the deploy has succeeded, and names whose work it has replaced on a; nobody's if the name is empty.
func (w *gitTeam) replaces(name string, run fleetRun) {
	w.t.Helper()
	w.succeeds(run)
	notes := fmt.Sprint(run.results[0].Notes.Whole())
	isNamed := strings.Contains(notes, "deployed by "+name)
	if isNamed != (name != "") {
		w.fail("the last deploy has the notes " + notes)
	}
}

// try deploys edits from somebody's branch, with or without committing them.
func (w *gitTeam) try(name string, e edits, dirty bool) fleetRun {
	b, exists := w.branches[name]
	if !exists {
		b.tip = w.head()
		b.baseToken = b.tip.parts["token"]
	}
	b.edits = b.edits.with(e)
	if dirty {
		b.tip.Dirty, b.tip.parts = true, b.tip.parts.with(e)
	} else {
		b.tip = w.commit("refs/heads/"+name, name, e, b.tip)
	}
	w.branches[name] = b
	return w.apply(w.t.Context(), person(name), b.tip)
}

// hasChangedSecrets reports whether a host has its secrets from somebody, so that only their own commit on main can replace them.
func (w *gitTeam) hasChangedSecrets(name string) bool {
	return slices.ContainsFunc(teamHosts, func(node string) bool {
		stamp, _, _ := strings.Cut(w.Nodes[node].ExtraFacts, "\t")
		return strings.Contains(stamp, `"author":"`+name)
	})
}

// merge squashes or merges somebody's branch, with its uncommitted edits. Unless it has changed a secret, a squash may have the forge's name.
func (w *gitTeam) merge(name string) {
	b, exists := w.branches[name]
	if b.edits["token"] != "" && b.baseToken != w.head().parts["token"] { // git can't merge encrypted files
		b.edits = b.edits.with(w.edit("token"))
	}
	switch {
	case !exists:
	case w.random.IntN(3) == 0 && !b.tip.Dirty:
		w.push(name, b.edits, b.tip)
	case w.random.IntN(2) == 0 && !w.hasChangedSecrets(name):
		w.push("Forge", b.edits)
	default:
		w.push(name, b.edits)
	}
	delete(w.branches, name)
}

func (w *gitTeam) rollBackHost(name string) {
	time.Sleep(time.Minute)
	m := w.Nodes[name]
	m.Update(func() {})
	left := []string{m.Running, m.SystemProfile}
	got := w.runNodes(w.t.Context(), []nodemap.Node{{Name: name}}, func(f *Fleet) {
		f.Rollback, f.Source = &rollback.Request{Started: time.Now()}, &job.Source{Deployer: person("Dee")}
	})
	for _, system := range left {
		w.rolledBack[system] = m.Running
	}
	delete(w.rolledBack, m.Running)
	w.tell("Dee rolls back: %s", got.verdicts())
}

func (w *gitTeam) revert() {
	e := edits{}
	for _, name := range teamHosts {
		for system := w.rolledBack[w.head().parts[name]]; system != ""; system = w.rolledBack[system] {
			e[name] = system
		}
	}
	w.push("Cy", e)
}

func (w *gitTeam) failLate() {
	w.push("Cy", w.edit("a", "b"))
	w.ci(func(f *Fleet) { afterResult(f, w.Nodes["a"], (*hosttest.Node).BeginOutage) })
}

func (w *gitTeam) endOutages() {
	w.tell("all outages end")
	for _, m := range w.Nodes {
		m.Update(func() { m.InOutage, m.Refuses = false, nil })
	}
}

var teamEvents = []func(*gitTeam){
	func(w *gitTeam) { w.try(w.pick("Ann", "Bob"), w.randomEdit(), false) },
	func(w *gitTeam) { w.try(w.pick("Ann", "Bob"), w.randomEdit(), w.random.IntN(2) == 0) },
	func(w *gitTeam) { w.merge(w.pick("Ann", "Bob")) },
	func(w *gitTeam) { w.ci() },
	func(w *gitTeam) { w.apply(w.t.Context(), w.freshRunner(), w.main[w.random.IntN(len(w.main))]) },
	func(w *gitTeam) { w.rollBackHost(w.pick(teamHosts...)) },
	func(w *gitTeam) { w.Nodes[w.pick(teamHosts...)].Refuses = func() error { return hosttest.ErrRefused } },
	func(w *gitTeam) { // a try that nobody will merge
		w.try("Eve", w.edit(w.pick(teamHosts...)), w.random.IntN(2) == 0)
		delete(w.branches, "Eve")
		if w.hasChangedSecrets("Eve") {
			w.push("Eve", nil)
		}
	},
	(*gitTeam).revert,
	(*gitTeam).endOutages,
	func(w *gitTeam) {
		w.push("Cy", w.randomEdit())
		w.ci()
	},
	(*gitTeam).failLate,
	func(w *gitTeam) {
		w.push("Cy", w.randomEdit())
		// The interrupt comes during the canary's switch, its pause, or the next switch.
		ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute+[]time.Duration{1, 10, 63}[w.random.IntN(3)]*time.Second)
		defer cancel()
		w.apply(ctx, w.freshRunner(), w.head())
		if a := w.Nodes["a"]; w.random.IntN(2) == 0 {
			a.Update(a.BeginOutage)
		}
	},
}

// After any history, one deploy of the main branch from a fresh runner brings a healthy fleet to that commit.
func TestMainAlwaysGetsThrough(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git")
	for seed := range uint64(historiesToPlay() / 4) {
		withEachClone(t, fmt.Sprint(seed), seed+tooltest.Seed(t), func(w *gitTeam) {
			for range 8 {
				teamEvents[w.random.IntN(len(teamEvents))](w)
				time.Sleep(time.Hour)
			}
			if seed%2 == 0 { // few late failures would otherwise last, because any new system ends them
				w.failLate()
			}
			w.endOutages()
			w.merge("Ann")
			w.merge("Bob")
			w.revert()
			w.push("Cy", w.randomEdit())
			w.succeeds(w.ci())
			for name, m := range w.Nodes {
				if want := w.head().parts; m.Running != want[name] || m.BootEntry != want[name] || w.tokens[name] != want["token"] {
					w.fail(name + " doesn't have the last commit")
				}
			}
			w.push("Cy", nil)
			w.succeeds(w.ci())
			if calls := w.CallsOf("a") + " " + w.CallsOf("b"); calls != "probe probe" {
				w.fail("a deploy with nothing to do has made the calls " + calls)
			}
		})
	}
}

func TestStoriesOfATeam(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git")
	lands := func(w *gitTeam, e edits) teamCommit {
		w.push("Cy", e)
		w.succeeds(w.ci())
		return w.head()
	}
	rerun := func(w *gitTeam, c teamCommit, changes ...func(*Fleet)) fleetRun {
		return w.apply(w.t.Context(), w.freshRunner(), c, changes...)
	}
	// A shallow clone goes by dates, so it only names whose work a full clone would have protected.
	fullOnly := func(w *gitTeam, name string, run fleetRun) {
		if w.shallow {
			w.replaces(name, run)
		} else {
			w.isRefused(run)
		}
	}
	for name, play := range map[string]func(*gitTeam){
		"somebody else squashes a branch": func(w *gitTeam) {
			w.try("Bob", w.edit("a", "token"), false)
			lands(w, w.branches["Bob"].edits)
			lands(w, w.edit("a", "token"))
		},
		"somebody else commits the edits": func(w *gitTeam) {
			w.try("Bob", w.edit("a"), true)
			lands(w, w.branches["Bob"].edits)
			lands(w, w.edit("a"))
		},
		"its author finds the squashed branch deployed": func(w *gitTeam) {
			w.try("Bob", w.edit("a"), false)
			w.push("Bob", w.branches["Bob"].edits)
			w.apply(w.t.Context(), person("Bob"), w.head())
			w.succeeds(w.try("Ann", w.edit("a"), false))
		},
		"a hotfix stays until main moves": func(w *gitTeam) {
			w.push("Cy", w.edit("a"))
			w.try("Bob", w.edit("a"), false)
			w.isRefused(w.ci())
			w.push("Cy", nil)
			w.replaces("Bob", w.ci())
			w.push("Cy", w.edit("a"))
			w.replaces("", w.ci())
		},
		"so do uncommitted changes": func(w *gitTeam) {
			w.try("Bob", w.edit("a"), true)
			w.push("Cy", w.edit("a"))
			w.replaces("Bob", w.ci())
		},
		"the forge squashes a branch that changed in review": func(w *gitTeam) {
			w.try("Bob", w.edit("a"), false)
			w.push("Forge", w.edit("a"))
			w.replaces("Bob", w.ci())
		},
		"a bot refreshes its branch": func(w *gitTeam) {
			const branch = "refs/remotes/origin/update"
			rerun(w, w.commit(branch, "Bot", w.edit("a"), w.head()))
			w.push("Cy", nil)
			w.succeeds(rerun(w, w.commit(branch, "Bot", w.edit("a"), w.head())))
			w.push("Cy", w.edit("a"))
			w.replaces("ci", w.ci())
		},
		"an old job runs after the squash": func(w *gitTeam) {
			w.try("Bob", w.edit("a"), false)
			w.push("Cy", nil)
			old := w.head()
			lands(w, w.branches["Bob"].edits)
			fullOnly(w, "Bob", rerun(w, old))
		},
		"main doesn't bring back a leaked secret": func(w *gitTeam) {
			w.try("Bob", w.edit("a", "token"), false)
			w.push("Cy", w.edit("a"))
			w.isRefused(w.ci())
		},
		"somebody deploys and then pushes": func(w *gitTeam) {
			w.try("Ann", w.edit("a", "token"), false)
			w.main = append(w.main, w.branches["Ann"].tip)
			w.git("", "update-ref", remoteMain, w.head().Commit)
			w.succeeds(w.ci())
			w.push("Cy", w.edit("a", "token"))
			w.replaces("", w.ci())
		},
		"main gets yet another value": func(w *gitTeam) {
			w.try("Bob", w.edit("token"), false)
			w.push("Cy", w.edit("token"))
			fullOnly(w, "Bob", w.ci())
		},
		"somebody takes back their own rotation and merges it later": func(w *gitTeam) {
			rotation := w.edit("token")
			w.try("Bob", rotation, false)
			w.succeeds(w.try("Bob", w.main[0].parts, false))
			w.push("Bob", rotation)
			w.succeeds(w.ci())
		},
		"an old branch has the old value": func(w *gitTeam) {
			lands(w, w.edit("token"))
			fullOnly(w, "ci", w.apply(w.t.Context(), person("Bob"), w.commit("refs/heads/old", "Bob", nil, w.main[0])))
			lands(w, nil)
		},
		"the record has missed a rotation": func(w *gitTeam) {
			w.push("Cy", w.edit("token"))
			w.tokens["a"] = w.head().parts["token"]
			w.succeeds(w.ci())
			w.apply(w.t.Context(), person("Bob"), w.commit("refs/heads/old", "Bob", nil, w.main[0]))
			w.push("Bob", nil)
			w.succeeds(w.ci())
			w.hasToken(w.head().parts["token"])
		},
		"a reboot loses the new value": func(w *gitTeam) {
			w.try("Bob", w.edit("token"), false)
			w.tokens["a"] = lostToken
			w.push("Cy", nil)
			if run := w.ci(); !strings.Contains(fmt.Sprint(run.results[0].Notes.Whole()), "the value of token that Bob") {
				w.fail("the old value is back without a warning")
			}
		},
		"--no-secrets doesn't vouch for secrets": func(w *gitTeam) {
			w.try("Bob", w.edit("token"), false)
			w.push("Cy", nil)
			w.succeeds(w.ci(func(f *Fleet) { f.NoSecrets = true }))
			w.isRefused(w.ci())
		},
		"--overwrite takes over the secrets too": func(w *gitTeam) {
			w.try("Bob", w.edit("a", "token"), false)
			w.push("Cy", w.branches["Bob"].edits.with(w.edit("a")))
			w.succeeds(w.ci(func(f *Fleet) { f.Deploy.Overwrite = new(true) }))
			lands(w, w.edit("token"))
		},
		"a rolled-back change is reverted and put back": func(w *gitTeam) {
			change := lands(w, w.edit("a"))
			w.rollBackHost("a")
			w.succeeds(rerun(w, w.main[0]))
			w.succeeds(rerun(w, w.main[0], func(f *Fleet) { f.Deploy.Reboot = new(nodemap.RebootAlways) }))
			w.push("Cy", w.edit("b"))
			w.isRefused(w.ci())
			lands(w, w.main[0].parts)
			w.isRefused(rerun(w, change))
			lands(w, change.parts)
		},
		"old jobs run again": func(w *gitTeam) {
			change := lands(w, w.edit("a"))
			lands(w, w.main[0].parts)
			w.succeeds(rerun(w, w.main[0]))
			w.isRefused(rerun(w, change))
		},
		"somebody forgets to pull": func(w *gitTeam) {
			w.push("Bob", w.edit("a"))
			w.succeeds(w.apply(w.t.Context(), person("Bob"), w.head()))
			stale := w.commit("refs/heads/stale", "Bob", w.edit("a"), w.main[0])
			if !w.shallow { // the stale commit is the newer one
				w.isRefused(w.apply(w.t.Context(), person("Ann"), stale))
				w.isRefused(w.apply(w.t.Context(), host.Deployer{User: "Bob", Machine: "laptop", Author: "Bob"}, stale))
			}
			w.succeeds(w.apply(w.t.Context(), person("Bob"), stale))
		},
	} {
		withEachClone(t, name, 0, play)
	}
}
