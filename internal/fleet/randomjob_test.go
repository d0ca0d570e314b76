package fleet

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/advice"
)

// fakeStore has the systems of random jobs on disk.
type fakeStore struct {
	dir     string
	systems map[string]fakeSystem
}

func (s fakeStore) path(name string) string {
	return filepath.Join(s.dir, strings.Repeat("0", 32)+"-"+name)
}

func newFakeStore(t *testing.T) fakeStore {
	s := fakeStore{dir: t.TempDir(), systems: map[string]fakeSystem{}}
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	write := func(path, text string) {
		check(os.MkdirAll(filepath.Dir(path), 0o755))
		check(os.WriteFile(path, []byte(text), 0o644))
	}
	linux, dbus := s.path("linux"), `{"dbus":"old"}`
	for name, system := range map[string]fakeSystem{
		"first": {linux, dbus, "", ""}, "second": {linux, dbus, "", ""}, "needy": {linux, dbus, "", "db"}, "old": {linux, dbus, s.path("old-gui"), ""},
		"new": {linux, dbus, "", ""}, "new-kernel": {s.path("linux-2"), dbus, "", ""}, "new-dbus": {linux, `{"dbus":"new"}`, "", ""},
		"new-special": {linux, dbus, s.path("new-gui"), ""}, "new-needy": {linux, dbus, "", "db"},
	} {
		dir := s.path(name)
		s.systems[dir] = system
		for file, text := range map[string]string{
			"nixos-version": name, "bin/switch-to-configuration": "", "system": "x86_64-linux", "switch-inhibitors": system.inhibitors, "etc/deploy-ssh-secrets": system.needs,
		} {
			if write(filepath.Join(dir, file), text); system.special != "" {
				write(filepath.Join(system.special, file), text)
			}
		}
		write(system.kernel, "")
		check(os.Symlink(system.kernel, filepath.Join(dir, "kernel")))
		if system.special != "" {
			check(os.Mkdir(filepath.Join(dir, "specialisation"), 0o755))
			check(os.Symlink(system.special, filepath.Join(dir, "specialisation", "gui")))
		}
	}
	return s
}

// randomJob is a deploy with its hosts and its fault. All of it follows from a seed.
type randomJob struct {
	site   *site
	store  fakeStore
	random *rand.Rand
	// ids chooses the kinds of machine id, apart from all else.
	ids *rand.Rand
	// profileDice chooses all about profiles, so that a job without any stays the same when that changes.
	profileDice *rand.Rand
	// trialDice does the same for trial boots, and trials says that the job asks for them.
	trialDice *rand.Rand
	trials    bool
	// words describe it.
	words []string

	goal                  job.Goal
	rollback, appliesPlan bool
	to                    int
	flags                 []func(*Fleet)
	nodes                 []nodemap.Node
	texts                 map[string]redact.Secret
	unbuilt               map[string]error
	// supplied is the node whose system is built first; empty if all are at once.
	supplied string
	// racy says that a stop rule meets nodes that begin together. If one of them could fail in no time, chance would
	// decide whether the others begin. So none is judged or probed before they do.
	racy bool
	// sideBySide says that several nodes work at once.
	sideBySide bool
	// single says that the job has one node.
	single bool

	// calm says that little but the fault is wrong, so that the deploy gets to late moments.
	calm   bool
	victim *member
	fault  *hostFault
	// then is what follows a failure after the time waits: "again", "repaired", "rollback" or nothing.
	then  string
	waits time.Duration
}

func oneOf[T any](j *randomJob, all ...T) T { return all[j.random.IntN(len(all))] }

// maybe is true once in so many times, and then adds the words to the last line of the description.
func (j *randomJob) maybe(times int, words string) bool {
	is := j.random.IntN(times) == 0
	if is {
		j.say(words)
	}
	return is
}

// trouble is maybe, but never in a calm job.
func (j *randomJob) trouble(times int, words string) bool { return !j.calm && j.maybe(times, words) }

func (j *randomJob) say(words string) {
	if words != "" {
		j.words[len(j.words)-1] += " " + words + ";"
	}
}

func newRandomJob(s *site, store fakeStore, seed uint64) *randomJob {
	j := &randomJob{site: s, store: store, random: rand.New(rand.NewPCG(seed, 51)), texts: map[string]redact.Secret{}, unbuilt: map[string]error{}}
	j.ids, j.profileDice = rand.New(rand.NewPCG(seed, 1)), rand.New(rand.NewPCG(seed, 2))
	j.trialDice = rand.New(rand.NewPCG(seed, 3))
	j.words = []string{fmt.Sprintf("job %d:", seed)}
	j.calm = j.maybe(3, "calm")
	count := oneOf(j, 1, 1, 1, 1, 2, 2, 3, 4)
	j.single = count == 1
	j.chooseFlags(count)
	// Nodes mostly share their steps, as those of a map do.
	before, after := j.chooseSteps()
	for i := range count {
		if j.random.IntN(4) == 0 {
			before, after = j.chooseSteps()
		}
		j.addNode(i, before, after)
	}
	j.chooseFault()
	return j
}

// fleet is a new one with the job's flags.
func (j *randomJob) fleet() *Fleet {
	return j.site.fleetWith(func(f *Fleet) {
		f.Goal, f.Vault, f.BuildThere = j.goal, vault.New(j.texts), &closure.Build{}
		f.Call = advice.Call{Verb: "apply", Reaches: true, Repeats: true, Retries: true}
		for _, set := range j.flags {
			set(f)
		}
	})
}

func (j *randomJob) chooseFlags(count int) {
	flag := func(times int, words string, set func(*Fleet)) {
		if j.maybe(times, words) {
			j.flags = append(j.flags, set)
		}
	}
	j.goal = job.GoalSwitch
	if j.rollback = j.maybe(9, "rollback"); j.rollback {
		j.to = oneOf(j, 0, 0, 0, 0, 2, 9)
		j.say(fmt.Sprint("--to ", j.to))
	} else if j.random.IntN(4) == 0 {
		j.goal = oneOf(j, job.GoalTest, job.GoalTest, job.GoalTest, job.GoalBoot, job.GoalBoot, job.GoalBoot, job.GoalSecrets, job.GoalSecrets, job.GoalPush, job.GoalDryActivate, job.GoalBuild)
		j.say("--goal " + string(j.goal))
	}
	j.appliesPlan = !j.rollback && j.goal == job.GoalSwitch && j.maybe(10, "applies its plan")
	if j.goal == job.GoalSwitch || j.goal == job.GoalBoot {
		mode := oneOf[nodemap.Reboot](j, "always", "always", "needed")
		flag(3, "--reboot="+string(mode), func(f *Fleet) { f.Deploy.Reboot = &mode })
		flag(5, "activates first", func(f *Fleet) { f.ActivateFirst = f.Goal == job.GoalSwitch })
		flag(6, "--keep 2", func(f *Fleet) { f.Deploy.Keep = new(2) })
		flag(14, "--install-bootloader", func(f *Fleet) { f.InstallBootloader = true })
	}
	if j.trials = strings.Contains(j.words[0], "--reboot") && j.trialDice.IntN(3) > 0; j.trials {
		mode := []nodemap.TrialMode{nodemap.TrialAuto, nodemap.TrialAuto, nodemap.TrialRequired}[j.trialDice.IntN(3)]
		j.say("--trial-boot=" + string(mode))
		j.flags = append(j.flags, func(f *Fleet) { f.Deploy.TrialBoot = &mode })
	}
	flag(3, "--confirm 0", func(f *Fleet) { f.Deploy.Confirm = new(nodemap.Duration) })
	flag(4, "--switch-timeout 5m", func(f *Fleet) { f.Deploy.SwitchTimeout = new(nodemap.Duration(5 * time.Minute)) })
	flag(12, "--force", func(f *Fleet) { f.Force = true })
	flag(10, "--accept-degraded", func(f *Fleet) { f.AcceptDegraded = true })
	flag(14, "--no-steps", func(f *Fleet) { f.NoSteps = true })
	flag(10, "--no-secrets", func(f *Fleet) { f.NoSecrets = f.Goal != job.GoalSecrets })
	flag(20, "--no-check", func(f *Fleet) { f.NoCheck = true })
	flag(20, "--overwrite", func(f *Fleet) { f.Deploy.Overwrite = new(true) })
	flag(30, "--no-specialisation", func(f *Fleet) { f.Deploy.Specialisation = new("") })
	flag(8, "the last node is pinned", func(f *Fleet) {
		f.Identities = map[string]*ssh.Identity{j.nodes[count-1].Name: {Pinned: true, Settings: ssh.Settings{HostKeys: []string{"ssh-ed25519 A"}}}}
	})
	flag(2, "stamps", func(f *Fleet) {
		// No hash names the commit, so dates decide and git is not asked.
		ours := &host.Revision{Commit: "ours", Committed: time.Date(1999, 6, 1, 0, 0, 0, 0, time.UTC)}
		f.Source = &job.Source{Deployer: host.Deployer{User: "me", Machine: "desk"}, Revisions: map[string]*host.Revision{}}
		for _, node := range j.nodes {
			f.Source.Revisions[node.Name] = ours
		}
	})
	flag(4, "--go-back", func(f *Fleet) { f.Deploy.GoBack = new(true) })
	if count == 1 {
		return
	}
	strategy := oneOf(j, rollout.Serial, rollout.Parallel, rollout.Lockstep, rollout.Lockstep)
	flag(1, string(strategy), func(f *Fleet) {
		if f.Rollout.Strategy = strategy; strategy == rollout.Parallel {
			f.Rollout.Parallel = max(2, count-1)
		}
	})
	most := oneOf(j, "0", "0", "1")
	flags := len(j.flags)
	flag(2, "--max-failures "+most, func(f *Fleet) { f.Rollout.MaxFailures = limit(most) })
	j.sideBySide = strategy != rollout.Serial
	j.racy = strategy == rollout.Parallel && len(j.flags) > flags
	flag(6, "--canary 1", func(f *Fleet) { f.Rollout.Canary = 1 })
	flag(6, "--batch 2 --pause 90s", func(f *Fleet) { f.Rollout.Batch, f.Rollout.Pause = 2, 90*time.Second })
	if !j.racy && j.maybe(6, "b is built first") {
		j.supplied = "b"
	}
}

// chooseSteps returns steps as stepsOf reads them.
func (j *randomJob) chooseSteps() (before, after string) {
	if j.random.IntN(5) < 2 {
		return "", ""
	}
	some := func(choices ...[]string) string {
		var all []string
		for _, words := range choices {
			all = append(all, oneOf(j, words...))
		}
		return strings.Join(strings.Fields(strings.Join(all, " ")), " ")
	}
	odd := func(name string, marks string) []string {
		if j.calm {
			marks = "!"
		}
		words := slices.Repeat([]string{""}, 2*len(marks))
		for _, mark := range marks {
			words = append(words, name+string(mark)+oneOf(j, "", "", "/", "*"))
		}
		return words
	}
	before = some([]string{"", "", "room?"}, []string{"", "drain!/", "drain!/>", "drain!/>", "pooled:drain?!/", "drain!/*"}, odd("dump", "!!!!-%$$@#^"))
	after = some([]string{"", "conf?!", "conf?!/", "conf!*", "conf?!*", "conf?!", "conf?~"}, odd("warm", "!!--%$$+@#^^"), []string{"", "health?", "health?<", "health?<"}, []string{"", "enable!", "pooled:enable?!>"})
	if j.racy {
		before = ""
	}
	return before, after
}

func (j *randomJob) addNode(i int, before, after string) {
	name := string(rune('a' + i))
	j.words = append(j.words, "node "+name+":")
	wanted := oneOf(j, "new", "new", "new", "new", "new", "new-kernel", "new-kernel", "new-dbus", "new-special", "new-special", "new-needy")
	j.say(fmt.Sprintf("wants %s; before %q; after %q", wanted, before, after))
	node := nodemap.Node{Name: name, Toplevel: storepath.MustParse(j.store.path(wanted)), Before: stepsOf(before), After: stepsOf(after)}
	node.DrvPath = storepath.MustParse(newSystem + ".drv")

	var m *member
	if i > 0 && j.maybe(14, "leads to the machine of a") {
		m = j.site.lead(name, j.site.nodes["a"].machine)
	} else {
		m = j.site.add(name)
		if m.cloned = j.ids.IntN(3) == 0; m.cloned {
			j.say("is a clone")
		}
		if m.drops = j.ids.IntN(2) == 0; m.drops {
			j.say("logins that fail hang")
		}
		if m.forgets = j.ids.IntN(8) == 0; m.forgets {
			j.say("has a new id in each boot")
		}
		j.chooseHost(m, node)
		j.chooseTrial(m, node)
		j.chooseSecrets(m, &node, wanted == "new-needy")
	}
	m.settles, m.unnoticedAsks = true, j.sideBySide
	m.connects, m.copies = 7*m.latency, oneOf[time.Duration](j, 1, 1, 1, 15, 70)*time.Second+m.latency
	j.say(fmt.Sprint("a copy takes ", m.copies.Truncate(time.Second)))

	if wanted == "new-special" && j.maybe(2, "its specialisation") {
		node.Deploy.Specialisation = new("gui")
	}
	if j.maybe(10, "builds on the host") {
		node.Deploy.BuildOnTarget = new(true)
		m.buildFails = j.maybe(6, "the build fails")
	}
	if j.maybe(12, "reboots when needed") {
		node.Deploy.Reboot = when("needed")
	}
	if j.maybe(12, "keeps 3") {
		node.Deploy.Keep = new(3)
	}
	if j.maybe(30, "keeps 30 days") {
		node.Deploy.KeepDays = new(30)
	}
	if j.maybe(12, "expects its machine") {
		node.Expect.MachineID = strings.Replace(m.machineID(), m.id, "id-"+name, 1)
	}
	if j.maybe(16, "ignores app.service") {
		node.IgnoreUnits = []string{"app.service"}
	}
	if during := oneOf(j, "unlock!", "unlock!", "knock~ unlock#", "unlock-"); j.maybe(8, "during a reboot "+during) {
		node.DuringReboot = stepsOf(during)
		m.locked.Store(true)
		m.sharesKey = j.maybe(3, "the initrd has its key")
	}
	if j.maybe(8, "waits 5s for checks") {
		for i := range node.Before {
			node.Before[i].Within = nodemap.Duration(5 * time.Second)
		}
		for i := range node.After {
			node.After[i].Within = nodemap.Duration(5 * time.Second)
		}
	}
	if i > 0 && j.maybe(4, "depends on a") {
		node.Awaits, node.DependsOn = []string{"a"}, []string{"a"}
	}
	node.MaySkip = j.maybe(10, "optional")
	if j.maybe(map[bool]int{true: 2, false: 40}[node.MaySkip], "offline") {
		m.refuses = func() error { return refused }
	}
	// Behind a node that ends at once, chance decides whether a copy is one ahead, which gets a second try.
	m.copyFails = (i == 0 || j.sideBySide) && j.trouble(30, "the copy fails")
	if !j.racy && j.trouble(60, "does not build") {
		j.unbuilt[name] = errUnbuilt
	}
	if !j.racy && j.maybe(80, "does not evaluate") {
		node.EvalError = "error: no"
	}
	j.chooseProfiles(m, &node)
	j.nodes = append(j.nodes, node)
}

// chooseHost gives a machine its past, and its troubles.
func (j *randomJob) chooseHost(m *member, node nodemap.Node) {
	old, wanted := j.store.path("old"), node.Toplevel.String()
	m.systems, m.now = j.store.systems, time.Now()
	m.generations = map[int]string{2: j.store.path("first"), 3: earlier, 5: j.store.path(oneOf(j, "second", "second", "second", "needy")), 7: old}
	m.runs, m.profile, m.boots, m.booted = old, old, old, old
	m.switches, m.installs, m.restarts = 8*time.Second, time.Second, oneOf(j, 0, 5*time.Second, 20*time.Second)
	j.say(fmt.Sprint("a boot takes ", m.restarts))
	if j.maybe(25, "has one generation") {
		m.generations = map[int]string{7: old}
	}
	if j.maybe(25, "is a container") {
		m.container = "incus"
	}
	if says := oneOf(j, "restarting loop.service", "wrapped yes", "system-hostname before", "tool-flock /x\nstates-error no answer"); j.maybe(15, fmt.Sprintf("says %q", says)) {
		m.says = says
	}

	if flaw := oneOf(j, flawUnit, flawUnit, flawUnit, flawLateUnit, flawLateUnit, flawJob, flawStops, flawSnippet, flawCheck, flawHangs, flawKilled, flawLocksOut, flawLocksOut, flawNoBoot, flawSlowBoot, flawFallback); j.trouble(3, "in the new system "+string(flaw)) {
		m.flaws = map[string]systemFlaw{wanted: flaw}
	}
	if j.maybe(6, "has an old failure") {
		m.fail("old.service")
	}
	past := oneOf(j, "", "", "", "", "", "", "", "", "", "", "stores it", "runs it", "runs it unproven", "boots it", "runs and boots it", "runs and boots it", "runs and boots it",
		"has booted it", "has booted it", "has booted it unseen", "runs a specialisation", "somebody activates it", "somebody activates another", "waits for a login")
	if m.flaws[wanted] == flawLocksOut || m.flaws[wanted] == flawNoBoot {
		past = ""
	}
	j.say(past)
	switch past {
	case "stores it":
		m.valid[wanted] = true
	case "runs a specialisation":
		m.runs = m.systems[old].special
	case "somebody activates it", "somebody activates another":
		system := map[bool]string{true: wanted, false: rivalSystem}[past == "somebody activates it"]
		m.valid[system] = true
		m.start(nil, shellVars{"id": "theirs", "name": "test", "toplevel": system, "boot_id": m.bootID(), "run_script": "attempts='1'\n"})
	case "waits for a login":
		m.valid[wanted] = true
		confirm := oneOf(j, "2", "10", "100")
		j.say("for " + confirm + " s")
		m.start(nil, shellVars{
			"id": "theirs", "name": "test", "toplevel": wanted, "boot_id": m.bootID(), "run_script": "attempts='1'\n",
			"back_unit": "back", "old": old, "back_script": "attempts='600'\nconfirm='" + confirm + "'\nundone='" + wanted + "'\n",
		})
	case "runs it unproven":
		m.unproven = &failedBefore{old, []string{wanted}, m.failed}
		m.enter(wanted)
	case "has booted it unseen":
		m.unseen = &failedBefore{wanted, []string{wanted}, m.failed}
	}
	if strings.Contains(past, "boot") {
		m.install(wanted, 0)
		m.boots = wanted
	}
	if strings.HasPrefix(past, "has booted") {
		m.booted = wanted
	}
	if past == "runs it" || past == "runs and boots it" || m.booted == wanted {
		m.enter(wanted)
	}

	for _, check := range []string{"room", "pooled", "health"} {
		m.holds[check] = !j.trouble(map[string]int{"room": 8, "pooled": 6, "health": 3}[check], "not "+check)
	}
	m.holds["drain"], m.holds["conf"], m.holds["enable"] = false, j.maybe(2, "conf holds"), j.maybe(2, "enable holds")
	if check := oneOf(j, "pooled", "health", "conf"); j.trouble(20, "no answer about "+check) {
		delete(m.holds, check)
	}
	m.holds["lacks undo"] = j.trouble(40, "lacks a program")
	m.holds["stuck"] = j.maybe(14, "undos fail")
	if step := oneOf(j, "drain", "drain", "dropped"); j.maybe(9, step+" is open") {
		m.open = []string{"theirs before " + oneOf(j, wanted, wanted, old) + " " + step}
		m.failedBeforeSteps = oneOf(j, m.failed, m.failed, nil)
	}
	if j.trouble(16, "a colleague has deployed a newer revision") {
		then := time.Date(1999, 9, 1, 0, 0, 0, 0, time.UTC)
		m.origins[old+" deployed"] = host.Stamp{
			Deployer: host.Deployer{User: "you", Machine: "laptop"}, Time: then, Revision: &host.Revision{Commit: strings.Repeat("a", 40), Committed: then},
		}.Line()
	}
	m.loaderFails, m.loaderLies, m.profileFails = j.trouble(30, "the loader fails"), j.trouble(60, "the loader lies"), j.trouble(60, "the profile can't be set")
	m.unscheduled, m.rebootFails = j.trouble(60, "systemd starts no run"), j.trouble(25, "refuses to reboot")
	if j.trouble(50, "the lock is held") {
		m.lockHolder = "nixos-rebuild (pid 7)"
	}
}

// chooseTrial gives a machine what matters to a trial boot.
func (j *randomJob) chooseTrial(m *member, node nodemap.Node) {
	wanted := node.Toplevel.String()
	switch throw := j.trialDice.IntN(16); {
	case throw == 0:
		m.trial.staged = wanted
		j.say("a trial boot was cut off")
	case !j.trials:
	case throw == 1:
		m.trial.obstacle = "grubenv"
		j.say("can't boot on trial")
	case throw == 2:
		m.trial.lateObstacle = "variables"
		j.say("an obstacle appears")
	case throw == 3:
		m.trial.passphrase = true
		j.say("has an encrypted disk")
	case throw < 8 && m.booted != wanted:
		m.flaws = map[string]systemFlaw{wanted: flawPanics}
		j.say("in the new system " + string(flawPanics))
	}
}

func (j *randomJob) chooseSecrets(m *member, node *nodemap.Node, needed bool) {
	state := func(name string) string { return name + oneOf(j, "", ":same", ":same", ":changed", ":changed") + " " }
	text := ""
	if j.random.IntN(5) < 2 || j.goal == job.GoalSecrets || needed && j.random.IntN(4) > 0 {
		text = state("db") + oneOf(j, "", "", "", "", "", "gone:extra", state("used"), state("used"), state("dies"), state("dies"), state("nobody"), state("full"), state("sshd"),
			state("disk"), state("post"), state("post"))
		j.say("secrets " + strings.TrimSpace(text))
	}
	m.secrets, node.Secrets = statesOf(text), map[string]nodemap.Secret{}
	if text != "" && j.maybe(7, "a deploy of secrets has not ended well") {
		if m.keeps = statesOf("db:changed"); m.secrets["dies"] == host.SecretSame {
			m.keeps["dies"] = host.SecretChanged
			m.fail("dies.service")
		}
	}
	for name, state := range m.secrets {
		if secret := secretNamed(name); state != host.SecretExtra {
			secret.Restart = []string{name + ".service"}
			node.Secrets[name], j.texts[secret.Key()] = secret, redact.New("text of "+name)
		}
	}
}

// chooseFault names its moment by a call that the victim is likely to get, not by a count of all calls. So it stays the
// same when the program reads a host once more.
func (j *randomJob) chooseFault() {
	j.words = append(j.words, "then:")
	node := oneOf(j, j.nodes...)
	j.victim = j.site.nodes[node.Name]
	j.then, j.waits = oneOf(j, "", "again", "again", "repaired", "repaired", "rollback"), oneOf(j, 0, 0, 10*time.Minute)
	defer j.say(fmt.Sprintf("after a failure %q in %v", j.then, j.waits))
	if !j.calm && j.random.IntN(3) == 0 {
		return
	}
	j.fault = j.faultFor(node)
	if j.random.IntN(4) == 0 { // while the deploy cleans up
		j.fault.next = &hostFault{
			kind: oneOf(j, faultLost, faultGone, faultDenied, faultDenied, faultReboot, faultInterrupt), late: oneOf(j, false, true),
			at: oneOf(j, "probe", "probe", "identify", "doubt", "restore", "settle", "tidy", "undo", "close", "accept", "follow", "test"),
		}
	}
	j.say(fmt.Sprintf("on %s %v", node.Name, j.fault))
}

func (j *randomJob) faultFor(node nodemap.Node) *hostFault {
	moments := []string{"probe", "copy", "test", "test", "test", "login", "login", "finalize", "finalize", "phase probe", "phase copy", "phase switch", "phase finalize"}
	for _, step := range slices.Concat(node.Before, node.After) {
		if step.Acts() {
			moments = append(moments, "do "+step.Name, "do "+step.Name)
		}
	}
	if len(node.After) > 0 {
		moments = append(moments, "ask", "probe", "accept", "close", "phase after", "phase review")
	}
	if node.NoSystem {
		moments = slices.DeleteFunc(moments, func(at string) bool {
			return slices.Contains([]string{"test", "finalize", "phase switch", "phase finalize"}, at)
		})
	}
	for range node.Profiles {
		moments = append(moments, "profile prepare", "profile begin", "profile begin", "profile follow", "profile follow", "profile accept", "phase profile", "login")
	}
	if j.victim.mayLockOut(node) {
		moments = append(moments, slices.Repeat([]string{"hanging login"}, len(moments)/2)...)
	}
	if len(node.Secrets) > 0 {
		moments = append(moments, "place", "place", "settle", "settle", "tidy", "tidy", "phase secrets", "phase restart")
	}
	if strings.Contains(j.words[0], "--reboot") {
		moments = append(moments, "probe", "reboot", "reboot", "booted", "booted", "rebooted", "phase reboot", "phase reboot")
	}
	if strings.Contains(j.words[0], "--keep") {
		moments = append(moments, "finalize", "finalize", "probe", "phase finalize")
	}
	if node.Deploy.BuildOnTarget != nil {
		moments = append(moments, "build", "build", "inspect")
	}
	if j.goal == job.GoalDryActivate {
		moments = []string{"probe", "copy", "dry", "dry", "phase copy"}
	}
	kinds := []faultKind{
		faultLost, faultLost, faultGone, faultGone, faultReboot, faultReboot, faultReboot, faultInterrupt, faultInterrupt, faultInterrupt, faultRival, faultRivalTest,
		faultRivalStep, faultRivalHold, faultUnit, faultUnit, faultNoUnits, faultLockOut, faultGarbage, faultSecrets, faultSwapped, faultOutage, faultDenied, faultDenied,
	}
	if len(j.nodes) == 1 {
		kinds = append(kinds, faultKill, faultKill, faultKill)
	}
	if len(node.Profiles) > 0 {
		kinds = append(kinds, faultRivalHome, faultRivalHome)
	}
	if j.victim.os != "" {
		kinds = slices.DeleteFunc(kinds, func(kind faultKind) bool { return kind == faultRival || kind == faultRivalTest })
	}
	f := &hostFault{kind: oneOf(j, kinds...), at: oneOf(j, moments...), late: oneOf(j, false, true)}
	if j.trials && j.trialDice.IntN(3) == 0 {
		f.at = []string{"stage", "reboot", "extend", "booted", "claim", "clear", "postmortem", "finalize"}[j.trialDice.IntN(8)]
	}
	switch at := f.at; {
	case at == "test" && j.random.IntN(8) == 0:
		f.kind, f.late = faultOutage, true
	case at == "hanging login":
		f.kind, f.late = oneOf(j, f.kind, faultInterrupt), true
	case at == "login":
		f.skips = oneOf(j, 0, 0, min(len(node.Profiles)+len(node.Secrets)+len(node.After), 1))
		f.kind = oneOf(j, f.kind, f.kind, faultTimeUp, faultLastLogin, faultReboot)
	case at == "place" && strings.Contains(j.words[0], "--reboot"):
		f.skips = j.random.IntN(2)
	case strings.HasPrefix(at, "phase "):
		f.late = true
	case at == "probe" || at == "ask":
		f.skips = j.random.IntN(3)
	case at == "finalize" && strings.Contains(j.words[0], "--keep"), at == "test" && len(node.After) > 0:
		f.skips = oneOf(j, 0, 0, 1)
	}
	return f
}
