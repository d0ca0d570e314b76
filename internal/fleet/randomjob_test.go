package fleet

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// randomJob is a deploy with its hosts and its fault. All of it follows from a seed.
type randomJob struct {
	site   *site
	store  hosttest.Store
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
	victim *hosttest.Node
	fault  *hosttest.Fault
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

func newRandomJob(s *site, store hosttest.Store, seed uint64) *randomJob {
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
		flag(6, "--keep-generations 2", func(f *Fleet) { f.Deploy.Keep = new(2) })
		flag(14, "--install-bootloader", func(f *Fleet) { f.InstallBootloader = true })
	}
	if j.trials = strings.Contains(j.words[0], "--reboot") && j.trialDice.IntN(3) > 0; j.trials {
		mode := []nodemap.TrialMode{nodemap.TrialAuto, nodemap.TrialAuto, nodemap.TrialRequired}[j.trialDice.IntN(3)]
		j.say("--trial-boot=" + string(mode))
		j.flags = append(j.flags, func(f *Fleet) { f.Deploy.TrialBoot = &mode })
	}
	flag(3, "--confirm-timeout 0", func(f *Fleet) { f.Deploy.Confirm = new(nodemap.Duration) })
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
	flag(4, "--auto-rollback", func(f *Fleet) { f.Deploy.GoBack = new(true) })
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

// chooseSteps returns steps as ParseSteps reads them.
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
	before = some([]string{"", "", "room?"}, []string{"", "drain!/", "drain!/>", "drain!/>", "pooled:drain?!/", "drain!/*"}, odd("dump", "!!!!-%$$@#^"), []string{"", "", "", "", "", "", "", "vpn=/"})
	after = some([]string{"", "conf?!", "conf?!/", "conf!*", "conf?!*", "conf?!", "conf?~"}, odd("warm", "!!--%$$+@#^^"), []string{"", "", "", "", "", "", "keys^/", "tunnel=/"}, []string{"", "health?", "health?<", "health?<"}, []string{"", "enable!", "pooled:enable?!>"})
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
	node := nodemap.Node{Name: name, Toplevel: storepath.MustParse(j.store.Path(wanted)), Before: hosttest.ParseSteps(before), After: hosttest.ParseSteps(after)}
	node.DrvPath = storepath.MustParse(hosttest.NewSystem + ".drv")

	var m *hosttest.Node
	if i > 0 && j.maybe(14, "leads to the machine of a") {
		m = j.site.AddOn(name, j.site.Nodes["a"].Machine)
	} else {
		m = j.site.Add(name)
		if m.Cloned = j.ids.IntN(3) == 0; m.Cloned {
			j.say("is a clone")
		}
		if m.DropsPackets = j.ids.IntN(2) == 0; m.DropsPackets {
			j.say("logins that fail hang")
		}
		if m.VolatileID = j.ids.IntN(8) == 0; m.VolatileID {
			j.say("has a new id in each boot")
		}
		j.chooseHost(m, node)
		j.chooseTrial(m, node)
		j.chooseSecrets(m, &node, wanted == "new-needy")
	}
	m.Settles, m.UnnoticedAsks = true, j.sideBySide
	m.ConnectTime, m.CopyTime = 7*m.Latency, oneOf[time.Duration](j, 1, 1, 1, 15, 70)*time.Second+m.Latency
	j.say(fmt.Sprint("a copy takes ", m.CopyTime.Truncate(time.Second)))

	if wanted == "new-special" && j.maybe(2, "its specialisation") {
		node.Deploy.Specialisation = new("gui")
	}
	if j.maybe(10, "builds on the host") {
		node.Deploy.BuildOnTarget = new(true)
		m.BuildFails = j.maybe(6, "the build fails")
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
		node.Expect.MachineID = strings.Replace(m.MachineID(), m.ID, "id-"+name, 1)
	}
	if j.maybe(16, "ignores app.service") {
		node.IgnoreUnits = []string{"app.service"}
	}
	if during := oneOf(j, "unlock!", "unlock!", "knock~ unlock#", "unlock-"); j.maybe(8, "during a reboot "+during) {
		node.DuringReboot = hosttest.ParseSteps(during)
		m.DiskLocked.Store(true)
		m.SharesKey = j.maybe(3, "the initrd has its key")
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
		m.Refuses = func() error { return hosttest.ErrRefused }
	}
	// Behind a node that ends at once, chance decides whether a copy is one ahead, which gets a second try.
	m.CopyFails = (i == 0 || j.sideBySide) && j.trouble(30, "the copy fails")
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
func (j *randomJob) chooseHost(m *hosttest.Node, node nodemap.Node) {
	old, wanted := j.store.Path("old"), node.Toplevel.String()
	m.Systems, m.Now = j.store.Systems, time.Now()
	m.Generations = map[int]string{2: j.store.Path("first"), 3: hosttest.EarlierSystem, 5: j.store.Path(oneOf(j, "second", "second", "second", "needy")), 7: old}
	m.Running, m.SystemProfile, m.BootEntry, m.Booted = old, old, old, old
	m.SwitchTime, m.InstallTime, m.RebootTime = 8*time.Second, time.Second, oneOf(j, 0, 5*time.Second, 20*time.Second)
	j.say(fmt.Sprint("a boot takes ", m.RebootTime))
	if j.maybe(25, "has one generation") {
		m.Generations = map[int]string{7: old}
	}
	if j.maybe(25, "is a container") {
		m.Container = "incus"
	}
	if says := oneOf(j, "restarting loop.service", "wrapped yes", "system-hostname before", "tool-flock /x\nstates-error no answer"); j.maybe(15, fmt.Sprintf("says %q", says)) {
		m.ExtraFacts = says
	}

	if flaw := oneOf(j, hosttest.FlawUnit, hosttest.FlawUnit, hosttest.FlawUnit, hosttest.FlawLateUnit, hosttest.FlawLateUnit, hosttest.FlawJob, hosttest.FlawStops, hosttest.FlawSnippet, hosttest.FlawCheck, hosttest.FlawHangs, hosttest.FlawKilled, hosttest.FlawLocksOut, hosttest.FlawLocksOut, hosttest.FlawNoBoot, hosttest.FlawSlowBoot, hosttest.FlawFallback); j.trouble(3, "in the new system "+string(flaw)) {
		m.Flaws = map[string]hosttest.Flaw{wanted: flaw}
	}
	if j.maybe(6, "has an old failure") {
		m.FailUnit("old.service")
	}
	past := oneOf(j, "", "", "", "", "", "", "", "", "", "", "stores it", "runs it", "runs it unproven", "boots it", "runs and boots it", "runs and boots it", "runs and boots it",
		"has booted it", "has booted it", "has booted it unseen", "runs a specialisation", "somebody activates it", "somebody activates another", "waits for a login")
	if m.Flaws[wanted] == hosttest.FlawLocksOut || m.Flaws[wanted] == hosttest.FlawNoBoot {
		past = ""
	}
	j.say(past)
	switch past {
	case "stores it":
		m.Valid[wanted] = true
	case "runs a specialisation":
		m.Running = m.Systems[old].Specialisation
	case "somebody activates it", "somebody activates another":
		system := map[bool]string{true: wanted, false: hosttest.RivalSystem}[past == "somebody activates it"]
		m.Valid[system] = true
		m.StartRun(nil, hosttest.Vars{"id": "theirs", "name": "test", "toplevel": system, "boot_id": m.BootID(), "run_script": "attempts='1'\n"})
	case "waits for a login":
		m.Valid[wanted] = true
		confirm := oneOf(j, "2", "10", "100")
		j.say("for " + confirm + " s")
		m.StartRun(nil, hosttest.Vars{
			"id": "theirs", "name": "test", "toplevel": wanted, "boot_id": m.BootID(), "run_script": "attempts='1'\n",
			"back_unit": "back", "old": old, "back_script": "attempts='600'\nconfirm='" + confirm + "'\nundone='" + wanted + "'\n",
		})
	case "runs it unproven":
		m.Unproven = &hosttest.Baseline{Before: old, Systems: []string{wanted}, FailedUnits: m.FailedUnits}
		m.SetRunning(wanted)
	case "has booted it unseen":
		m.UnseenReboot = &hosttest.Baseline{Before: wanted, Systems: []string{wanted}, FailedUnits: m.FailedUnits}
	}
	if strings.Contains(past, "boot") {
		m.SetProfile(wanted, 0)
		m.BootEntry = wanted
	}
	if strings.HasPrefix(past, "has booted") {
		m.Booted = wanted
	}
	if past == "runs it" || past == "runs and boots it" || m.Booted == wanted {
		m.SetRunning(wanted)
	}

	for _, check := range []string{"room", "pooled", "health"} {
		m.Checks[check] = !j.trouble(map[string]int{"room": 8, "pooled": 6, "health": 3}[check], "not "+check)
	}
	m.Checks["drain"], m.Checks["conf"], m.Checks["enable"] = false, j.maybe(2, "conf holds"), j.maybe(2, "enable holds")
	if check := oneOf(j, "pooled", "health", "conf"); j.trouble(20, "no answer about "+check) {
		delete(m.Checks, check)
	}
	m.Checks["lacks undo"] = j.trouble(40, "lacks a program")
	m.Checks["stuck"] = j.maybe(14, "undos fail")
	if step := oneOf(j, "drain", "drain", "dropped"); j.maybe(9, step+" is open") {
		m.OpenSteps = []string{"theirs before " + oneOf(j, wanted, wanted, old) + " " + step}
		m.FailedBeforeSteps = oneOf(j, m.FailedUnits, m.FailedUnits, nil)
	}
	if j.trouble(16, "a colleague has deployed a newer revision") {
		then := time.Date(1999, 9, 1, 0, 0, 0, 0, time.UTC)
		m.DeployRecords[old+" deployed"] = host.Stamp{
			Deployer: host.Deployer{User: "you", Machine: "laptop"}, Time: then, Revision: &host.Revision{Commit: strings.Repeat("a", 40), Committed: then},
		}.Line()
	}
	m.LoaderFails, m.LoaderLies, m.ProfileFails = j.trouble(30, "the loader fails"), j.trouble(60, "the loader lies"), j.trouble(60, "the profile can't be set")
	m.Unscheduled, m.RebootFails = j.trouble(60, "systemd starts no run"), j.trouble(25, "refuses to reboot")
	if j.trouble(50, "the lock is held") {
		m.LockHolder = "nixos-rebuild (pid 7)"
	}
}

// chooseTrial gives a machine what matters to a trial boot.
func (j *randomJob) chooseTrial(m *hosttest.Node, node nodemap.Node) {
	wanted := node.Toplevel.String()
	switch throw := j.trialDice.IntN(16); {
	case throw == 0:
		m.Trial.Staged = wanted
		j.say("a trial boot was cut off")
	case !j.trials:
	case throw == 1:
		m.Trial.Obstacle = "grubenv"
		j.say("can't boot on trial")
	case throw == 2:
		m.Trial.LateObstacle = "variables"
		j.say("an obstacle appears")
	case throw == 3:
		m.Trial.Passphrase = true
		j.say("has an encrypted disk")
	case throw < 8 && m.Booted != wanted:
		m.Flaws = map[string]hosttest.Flaw{wanted: hosttest.FlawPanics}
		j.say("in the new system " + string(hosttest.FlawPanics))
	}
}

func (j *randomJob) chooseSecrets(m *hosttest.Node, node *nodemap.Node, needed bool) {
	state := func(name string) string { return name + oneOf(j, "", ":same", ":same", ":changed", ":changed") + " " }
	text := ""
	if j.random.IntN(5) < 2 || j.goal == job.GoalSecrets || needed && j.random.IntN(4) > 0 {
		text = state("db") + oneOf(j, "", "", "", "", "", "gone:extra", state("used"), state("used"), state("dies"), state("dies"), state("nobody"), state("full"), state("sshd"),
			state("disk"), state("post"), state("post"))
		j.say("secrets " + strings.TrimSpace(text))
	}
	m.SecretStates, node.Secrets = hosttest.ParseSecrets(text), map[string]nodemap.Secret{}
	if text != "" && j.maybe(7, "a deploy of secrets has not ended well") {
		if m.KeptSecrets = hosttest.ParseSecrets("db:changed"); m.SecretStates["dies"] == host.SecretSame {
			m.KeptSecrets["dies"] = host.SecretChanged
			m.FailUnit("dies.service")
		}
	}
	for name, state := range m.SecretStates {
		if secret := hosttest.SecretNamed(name); state != host.SecretExtra {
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
	j.victim = j.site.Nodes[node.Name]
	j.then, j.waits = oneOf(j, "", "again", "again", "repaired", "repaired", "rollback"), oneOf(j, 0, 0, 10*time.Minute)
	defer j.say(fmt.Sprintf("after a failure %q in %v", j.then, j.waits))
	if !j.calm && j.random.IntN(3) == 0 {
		return
	}
	j.fault = j.faultFor(node)
	if j.random.IntN(4) == 0 { // while the deploy cleans up
		j.fault.Next = &hosttest.Fault{
			Kind: oneOf(j, hosttest.FaultLost, hosttest.FaultGone, hosttest.FaultDenied, hosttest.FaultDenied, hosttest.FaultReboot, hosttest.FaultInterrupt), Late: oneOf(j, false, true),
			At: oneOf(j, "probe", "probe", "identify", "doubt", "restore", "settle", "tidy", "undo", "close", "accept", "follow", "test"),
		}
	}
	j.say(fmt.Sprintf("on %s %v", node.Name, j.fault))
}

func (j *randomJob) faultFor(node nodemap.Node) *hosttest.Fault {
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
	if mayLockOut(j.victim, node) {
		moments = append(moments, slices.Repeat([]string{"hanging login"}, len(moments)/2)...)
	}
	if len(node.Secrets) > 0 {
		moments = append(moments, "place", "place", "settle", "settle", "tidy", "tidy", "phase secrets", "phase restart")
	}
	if strings.Contains(j.words[0], "--reboot") {
		moments = append(moments, "probe", "reboot", "reboot", "booted", "booted", "rebooted", "phase reboot", "phase reboot")
	}
	if strings.Contains(j.words[0], "--keep-generations") {
		moments = append(moments, "finalize", "finalize", "probe", "phase finalize")
	}
	if node.Deploy.BuildOnTarget != nil {
		moments = append(moments, "build", "build", "inspect")
	}
	if j.goal == job.GoalDryActivate {
		moments = []string{"probe", "copy", "dry", "dry", "phase copy"}
	}
	kinds := []hosttest.FaultKind{
		hosttest.FaultLost, hosttest.FaultLost, hosttest.FaultGone, hosttest.FaultGone, hosttest.FaultReboot, hosttest.FaultReboot, hosttest.FaultReboot, hosttest.FaultInterrupt, hosttest.FaultInterrupt, hosttest.FaultInterrupt, hosttest.FaultRival, hosttest.FaultRivalTest,
		hosttest.FaultRivalStep, hosttest.FaultRivalLock, hosttest.FaultUnit, hosttest.FaultUnit, hosttest.FaultNoUnits, hosttest.FaultLockOut, hosttest.FaultGarbage, hosttest.FaultSecrets, hosttest.FaultSwapped, hosttest.FaultOutage, hosttest.FaultDenied, hosttest.FaultDenied,
	}
	if len(j.nodes) == 1 {
		kinds = append(kinds, hosttest.FaultKill, hosttest.FaultKill, hosttest.FaultKill)
	}
	if len(node.Profiles) > 0 {
		kinds = append(kinds, hosttest.FaultRivalProfiles, hosttest.FaultRivalProfiles)
	}
	if j.victim.OS != "" {
		kinds = slices.DeleteFunc(kinds, func(kind hosttest.FaultKind) bool {
			return kind == hosttest.FaultRival || kind == hosttest.FaultRivalTest
		})
	}
	f := &hosttest.Fault{Kind: oneOf(j, kinds...), At: oneOf(j, moments...), Late: oneOf(j, false, true)}
	if j.trials && j.trialDice.IntN(3) == 0 {
		f.At = []string{"stage", "reboot", "extend", "booted", "claim", "clear", "postmortem", "finalize"}[j.trialDice.IntN(8)]
	}
	switch at := f.At; {
	case at == "test" && j.random.IntN(8) == 0:
		f.Kind, f.Late = hosttest.FaultOutage, true
	case at == "hanging login":
		f.Kind, f.Late = oneOf(j, f.Kind, hosttest.FaultInterrupt), true
	case at == "login":
		f.Skips = oneOf(j, 0, 0, min(len(node.Profiles)+len(node.Secrets)+len(node.After), 1))
		f.Kind = oneOf(j, f.Kind, f.Kind, hosttest.FaultTimeUp, hosttest.FaultLastLogin, hosttest.FaultReboot)
	case at == "place" && strings.Contains(j.words[0], "--reboot"):
		f.Skips = j.random.IntN(2)
	case strings.HasPrefix(at, "phase "):
		f.Late = true
	case at == "probe" || at == "ask":
		f.Skips = j.random.IntN(3)
	case at == "finalize" && strings.Contains(j.words[0], "--keep-generations"), at == "test" && len(node.After) > 0:
		f.Skips = oneOf(j, 0, 0, 1)
	}
	return f
}
