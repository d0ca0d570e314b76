package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// machine is a host in memory: what it is, and what it says when it is read. machine_runs_test.go has what it does.
// Its methods want mu held, and never wait.
type machine struct {
	mu sync.Mutex
	// id is its machine id, and container its kind of container; empty for none.
	id, container string
	// cloned says that it gives the machine id of all clones in place of id, and forgets that it gives a new one in each boot.
	cloned, forgets bool
	// os is empty for NixOS. user says that logins are not root's.
	os   string
	user bool
	// members are the nodes that lead here.
	members []*member

	runs, profile, boots, booted string
	reboots                      int
	// generations are those of the profile by number, and generation is the present one.
	generations map[int]string
	generation  int
	// changes are the lines of its history, and the three links have the times at which they were made.
	changes                              []string
	currentLink, bootedLink, profileLink int
	valid                                map[string]bool
	// systems describes those that have more than a name, and flaws those that don't work here.
	systems map[string]fakeSystem
	flaws   map[string]systemFlaw
	// profiles are those beside the system, by name. Their packages can have flaws, too.
	profiles map[string]*fakeProfile
	// origins are the stamps, by "SYSTEM deployed", "SYSTEM rolled-back" and "SYSTEM foreign".
	origins map[string]string

	// failed are the failed units. One named old.service fails in each system and boot.
	failed []string
	// halfway says that a switch has left its lists, and unmade whose boot loader has not ended well.
	halfway bool
	unmade  string
	// unproven is the note of an activation that has not ended well, accepted that of the last one that has, and
	// unseen that of a reboot. activated is the deploy that activated last.
	unproven, accepted, unseen *failedBefore
	activated                  string
	supervised                 []*fakeRun

	// open are the lines of the open steps, and failedBeforeSteps the units that it keeps with them.
	open, failedBeforeSteps []string
	// holds says which checks hold, by their word; see stepsOf.
	holds map[string]bool

	hold  fakeHold
	trial fakeTrial

	// secrets are the states of its secrets by name. keeps has the states before the last deploy that placed some, nil
	// when that ended well, and keptFor the system that used them.
	secrets, keeps map[string]host.SecretState
	keptFor        string

	// switches is how long an activation takes, installs a boot entry, and restarts a reboot.
	switches, installs, restarts time.Duration
	// down says that it is booting, and lockedOut that it lets nobody in until the next boot.
	down, lockedOut bool
	// badKey says that sshd was restarted with a secret with which it lets nobody in.
	badKey bool
	// drops says that a login that fails gets no answer, and so hangs until its time limit.
	drops bool
	// agenda is what will happen by itself in this boot, and now the time of what happens.
	agenda []hostEvent
	now    time.Time
	// history has a snapshot for each change and each reading.
	history []hostSnapshot

	quirks
}

// quirks are what is wrong with a machine, whatever it runs.
type quirks struct {
	// loaderFails with an exit code; loaderLies says that it ends well and makes no entry.
	loaderFails, loaderLies, profileFails bool
	// loginFails keeps out only the fresh logins.
	loginFails                                         bool
	buildFails, unscheduled, rebootFails, unitsUnknown bool
	// lockHolder holds the lock of switch-to-configuration for good.
	lockHolder string
	// crashes says that it reboots during the activation, into the new system.
	crashes bool
	// crashesLater says that it reboots before the login that follows, into what it boots.
	crashesLater bool
	// collects is how often it has lost a new system by the time it should start it.
	collects int
	// busy is how often it will still be seen while another deploy activates busyWith, with which that ends.
	busy     int
	busyWith string
	// says are more lines of its probe, and built those about a system that it has built.
	says, built string
}

// fakeSystem is what a toplevel says about itself.
type fakeSystem struct {
	kernel, inhibitors string
	// special is the toplevel of its specialisation "gui", and needs the secret that its services need.
	special, needs string
}

// systemFlaw is what goes wrong when a system is activated or booted.
type systemFlaw string

const (
	flawUnit     systemFlaw = "a unit fails"
	flawLateUnit systemFlaw = "a unit fails late"
	flawStops    systemFlaw = "a unit stops"
	flawJob      systemFlaw = "a timer's job fails, as it may in any system"
	flawSnippet  systemFlaw = "a snippet fails"
	flawSecret   systemFlaw = "a snippet fails, and so does the unit that needs it"
	flawEarly    systemFlaw = "the activation stops before it moves /run/current-system"
	flawCheck    systemFlaw = "a pre-switch check fails"
	flawHangs    systemFlaw = "the switch takes an hour"
	flawKilled   systemFlaw = "the switch is killed"
	flawLocksOut systemFlaw = "nobody can log in"
	flawSlowBoot systemFlaw = "its boot never finishes"
	flawNoBoot   systemFlaw = "it does not boot"
	flawPanics   systemFlaw = "its kernel panics"
	flawFallback systemFlaw = "the loader falls back"
)

// failedBefore is a host's note of the time before an activation or a reboot; see baseline in units.sh.
type failedBefore struct {
	before          string
	systems, failed []string
}

// hostEvent is something that a machine will do by itself.
type hostEvent struct {
	at time.Time
	do func()
}

// newMachine runs and boots /old, its generation 7.
func newMachine(id string) *machine {
	return &machine{
		id: id, runs: "/old", profile: "/old", boots: "/old", generation: 7, generations: map[int]string{3: earlier}, currentLink: 1,
		valid: map[string]bool{}, origins: map[string]string{}, holds: map[string]bool{},
	}
}

// after has something happen later, unless the machine reboots first.
func (m *machine) after(wait time.Duration, do func()) {
	m.agenda = append(m.agenda, hostEvent{m.now.Add(wait), do})
	slices.SortStableFunc(m.agenda, func(a, b hostEvent) int { return a.at.Compare(b.at) })
}

// catchUp does what was due by now. It also notices what a test has changed.
func (m *machine) catchUp() {
	m.generations[m.generation] = m.profile
	m.remember(unprompted)
	for len(m.agenda) > 0 && !m.agenda[0].at.After(time.Now()) {
		next := m.agenda[0]
		m.agenda, m.now = m.agenda[1:], next.at
		next.do()
		m.remember(unprompted)
	}
	m.now = time.Now()
}

// baseOf is the system of which this one is a specialisation, or else itself.
func (m *machine) baseOf(system string) string {
	for base, s := range m.systems {
		if s.special == system && system != "" {
			return base
		}
	}
	return system
}

func (m *machine) flawOf(system string) systemFlaw { return m.flaws[m.baseOf(system)] }

// stores reports whether a system is in the store.
func (m *machine) stores(system string) bool {
	base := m.baseOf(system)
	return m.valid[base] || base == m.baseOf(m.runs) || base == m.baseOf(m.booted) || slices.Contains(slices.Collect(maps.Values(m.generations)), base)
}

// letsIn reports whether a new login succeeds.
func (m *machine) letsIn() bool {
	return !m.down && !m.lockedOut && !m.badKey && m.flawOf(m.runs) != flawLocksOut && !m.profileLocksOut()
}

func (m *machine) fail(unit string) {
	if !slices.Contains(m.failed, unit) {
		m.failed = append(slices.Clone(m.failed), unit)
	}
}

func (m *machine) repair(units ...string) {
	m.failed = slices.DeleteFunc(slices.Clone(m.failed), func(unit string) bool { return slices.Contains(units, unit) })
}

// enter makes a system the running one, with its units.
func (m *machine) enter(system string) {
	m.runs = system
	m.touchLink(&m.currentLink)
	m.repair("app.service", "late.service", "job.service")
	if flaw := m.flawOf(system); flaw == flawUnit || flaw == flawSecret {
		m.fail("app.service")
	}
	if m.flawOf(system) == flawJob {
		m.fail("job.service")
	}
}

// install makes a system that of the profile, in the generation with this number if that has it.
func (m *machine) install(system string, number int) {
	if m.profile == system {
		return
	}
	if m.generations[number] != system {
		if number = slices.Max(slices.Collect(maps.Keys(m.generations))); m.generations[number] != system {
			number++
		}
	}
	m.profile, m.generation, m.generations[number] = system, number, system
	m.touchLink(&m.profileLink)
}

// reboot ends all connections and all that is in /run.
func (m *machine) reboot() {
	for _, member := range m.members {
		member.dead = true
	}
	m.reboots++
	m.hold.boots(m.now)
	m.losesSecrets()
	m.agenda, m.supervised, m.unproven, m.accepted, m.activated = nil, nil, nil, nil, ""
	m.halfway, m.unmade, m.lockedOut, m.down = false, "", false, true
	m.badKey = false
	for _, p := range m.profiles {
		p.cutRuns()
	}
	m.repair("dies.service", "db.service")
	if m.booted = m.boots; m.flawOf(m.boots) == flawFallback {
		m.booted = earlier
	}
	m.bootOnTrial()
	m.enter(m.booted)
	m.touchLink(&m.bootedLink)
	if flaw := m.flawOf(m.runs); flaw != flawNoBoot && flaw != flawPanics {
		m.after(m.restarts, func() { m.down = false })
	}
}

func (m *machine) losesSecrets() {
	for name, state := range m.secrets {
		if secretNamed(name).Lasts() {
			m.secrets[name] = cmp.Or(map[host.SecretState]host.SecretState{host.SecretUnproven: host.SecretSame}[state], state)
		} else if m.secrets[name] = host.SecretMissing; state == host.SecretExtra {
			delete(m.secrets, name)
		}
	}
	m.keeps = nil
}

// unseenBoot is the note of a reboot whose end no deploy has seen; nil without one.
func (m *machine) unseenBoot() *failedBefore {
	if m.unseen == nil || m.unseen.systems[0] != m.booted || m.booted != m.runs {
		return nil
	}
	return m.unseen
}

// examine is examine_generation of generation.sh; empty if there is no such system.
func (m *machine) examine(to int, system string) string {
	best := 0
	for number, candidate := range m.generations {
		if number == to || to == 0 && number <= m.generation && number > best && candidate != m.runs {
			best = number
		}
	}
	return cmp.Or(system, m.generations[best])
}

// recordChange is record_change of history.sh.
func (m *machine) recordChange(step, change string) {
	if change != "" {
		m.changes = append(m.changes, fmt.Sprint(step, " ", m.generation, " ", change))
	}
}

// sayHistory is history of history.sh.
func (m *machine) sayHistory(f *factLines) {
	for _, number := range slices.Sorted(maps.Keys(m.generations)) {
		f.say("past", fmt.Sprint(number, " ", 946000000+number, " ", m.generations[number], " x"))
	}
	f.say("change", m.changes...)
	kernel, booted := m.systems[m.baseOf(m.runs)].kernel, m.systems[m.booted].kernel
	f.sayIf(kernel != "" && booted != "" && kernel != booted, "reboot-pending", "kernel")
}

// mayBeUnwell reports whether lastchange.sh prints the whole history.
func (m *machine) mayBeUnwell() bool {
	return m.runs != m.profile || m.unproven != nil || m.unseen != nil || strings.Contains(strings.Join(m.changes, ""), `"fail`)
}

// touchLink gives a link a later time than all others.
func (m *machine) touchLink(link *int) { *link = max(m.currentLink, m.bootedLink, m.profileLink) + 1 }

func (m *machine) bootID() string {
	if m.cloned {
		return m.id + strings.Repeat("+", m.reboots)
	}
	return "b" + strings.Repeat("+", m.reboots)
}

func (m *machine) machineID() string {
	switch {
	case m.forgets:
		return m.id + strings.Repeat("+", m.reboots)
	case m.cloned:
		return "id-clone"
	}
	return m.id
}

// identity is the end of an observation.
func (m *machine) identity() string {
	if m.id == "" {
		return "observed yes\n"
	}
	return "machine-id " + m.machineID() + "\nobserved yes\n"
}

// identified is what identify.sh prints.
func (m *machine) identified() string {
	var f factLines
	f.say("uid", map[bool]string{false: "0", true: "1000"}[m.user])
	if m.os == macOS { // it has neither a machine id nor a boot id
		return f.String() + "darwin yes\nobserved yes\n"
	}
	f.say("boot-id", m.bootID())
	f.say("booted", m.booted)
	return f.String() + m.identity()
}

// factLines are the lines of an answer.
type factLines struct{ strings.Builder }

// say adds a line for each value that is not empty.
func (f *factLines) say(name string, values ...string) {
	for _, value := range values {
		if value != "" {
			f.WriteString(name + " " + value + "\n")
		}
	}
}

func (f *factLines) sayIf(is bool, name, value string) {
	if is {
		f.say(name, value)
	}
}

// observation is what observe.sh prints on the way to a toplevel. asks says that it compares the secrets.
func (m *machine) observation(toplevel string, asks bool) string {
	if m.busy--; m.busy == 0 {
		m.runs = m.busyWith
	}
	var f factLines
	f.WriteString("uid 0\nmachine x86_64\nhostname m\nnixos yes\nsystemd yes\nloader systemd-boot\ntool-nix-store /x\ntool-nix-env /x\ntool-systemd-run /x\n")
	f.say("boot-id", m.bootID())
	f.say("hold", m.sayHold())
	f.say("container", m.container)
	f.say("running", m.runs)
	f.say("booted", m.booted)
	f.say("profile", m.profile)
	f.say("generation", fmt.Sprint(m.generation))
	f.say("link-times", fmt.Sprint(m.currentLink, m.bootedLink, m.profileLink))
	f.say("boot-entry", m.boots)
	f.say("unmade-entry", m.unmade)
	f.sayIf(m.trial.staged != "", "trial-left", "yes")
	f.sayIf(toplevel != "" && m.stores(toplevel), "valid", "yes")
	if kernel := m.systems[m.booted].kernel; kernel != "" {
		f.say("booted-kernel", kernel)
		f.sayIf(m.stores(toplevel) && cmp.Or(m.systems[toplevel].kernel, kernel) != kernel, "needs-reboot", "kernel")
	}
	m.sayCompatibility(&f, m.runs, "")
	var said []string
	for _, base := range []string{m.profile, toplevel, m.baseOf(m.runs)} {
		if special := m.systems[base].special; special != "" && m.stores(base) && !slices.Contains(said, base) {
			f.say("specialisation", base+" "+special+" gui")
			said = append(said, base)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(m.origins)) {
		system, _, _ := strings.Cut(key, " ")
		f.sayIf(system == m.runs || system == m.profile, "origin", key+" "+m.origins[key])
	}
	m.sayFailures(&f)
	f.sayIf(m.halfway, "list", "start-list")
	f.say("lock-holder", m.lockHolder)
	f.sayIf(m.busy > 0, "run", "run-1 test running - "+m.busyWith)
	for _, r := range m.supervised {
		f.say("run", strings.Join([]string{r.id, r.name, r.state, cmp.Or(r.status, "-"), r.toplevel}, " "))
		f.sayIf(r.status == "4" && strings.Contains(r.log, "Activation script snippet"), "faulty-activation", r.id)
	}
	if note := cmp.Or(m.unproven, m.unseenBoot()); note != nil {
		f.say("baseline", note.before+" "+strings.Join(note.systems, " "))
		f.say("baseline-failed", note.failed...)
	}
	if f.say("open-step", m.open...); len(m.open) > 0 {
		f.say("failed-before-steps", m.failedBeforeSteps...)
	}
	if asks {
		m.saySecrets(&f)
	}
	f.say("old-secrets", m.oldSecrets())
	f.sayIf(m.keeps != nil && slices.Contains(m.failed, "dies.service"), "secret-unit", "dies.service")
	if m.says != "" {
		f.WriteString(m.says + "\n")
	}
	return f.String() + m.identity()
}

func (m *machine) sayFailures(f *factLines) {
	if m.unitsUnknown {
		f.say("units-error", "systemctl gave no answer")
		return
	}
	f.say("failed", m.failed...)
	for _, number := range slices.Sorted(maps.Keys(m.generations)) {
		f.sayIf(slices.Contains(m.failed, "job.service"), "timer-job", "job.service "+m.generations[number])
	}
}

func (m *machine) saySecrets(f *factLines) {
	for _, name := range slices.Sorted(maps.Keys(m.secrets)) {
		f.say("secret", string(m.secrets[name])+" "+name)
	}
	f.sayIf(m.keeps != nil, "secrets-open", "yes")
}

func (m *machine) sayCompatibility(f *factLines, system, prefix string) {
	s := m.systems[m.baseOf(system)]
	f.say(prefix+"inhibitors", s.inhibitors)
	f.say(prefix+"needs-secret", s.needs)
	f.sayIf(cmp.Or(m.secrets[s.needs], host.SecretMissing) == host.SecretMissing, prefix+"lacks-secret", s.needs)
}

// sayDown lists the units that don't run and have not failed.
func (m *machine) sayDown(f *factLines) {
	f.sayIf(m.flawOf(m.runs) == flawStops, "unit", "app.service LoadState=loaded ActiveState=inactive WantedBy=multi-user.target")
	f.sayIf(m.flawOf(m.runs) == flawSlowBoot && m.booted == m.runs && m.reboots > 0, "unit", "app.service LoadState=loaded ActiveState=inactive Job=7 WantedBy=multi-user.target")
}
