package hosttest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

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

// Observation is what observe.sh prints on the way to a toplevel. asks says that it compares the secrets.
func (m *Machine) Observation(toplevel string, asks bool) string {
	if m.Busy--; m.Busy == 0 {
		m.Running = m.BusyWith
	}
	var f factLines
	f.WriteString("uid 0\nmachine x86_64\nhostname m\nnixos yes\nsystemd yes\nloader systemd-boot\ntool-nix-store /x\ntool-nix-env /x\ntool-systemd-run /x\n")
	f.say("boot-id", m.BootID())
	f.say("hold", m.sayHold())
	f.say("freeze", m.Freeze)
	f.say("container", m.Container)
	f.say("running", m.Running)
	f.say("booted", m.Booted)
	f.say("profile", m.SystemProfile)
	f.say("generation", fmt.Sprint(m.Generation))
	f.say("link-times", fmt.Sprint(m.CurrentLink, m.BootedLink, m.ProfileLink))
	f.sayIf(m.CurrentLink <= m.BootedLink && (m.FlawOf(m.Running) == FlawSnippet || m.BootSnippetFails), "boot-snippet", "users")
	f.say("boot-entry", m.BootEntry)
	f.say("unmade-entry", m.UnmadeEntry)
	f.say("lost-guests", m.Docker.Record)
	f.sayIf(m.Trial.Staged != "", "trial-left", "yes")
	f.sayIf(toplevel != "" && m.stores(toplevel), "valid", "yes")
	if kernel := m.Systems[m.Booted].Kernel; kernel != "" {
		f.say("booted-kernel", kernel)
		f.sayIf(m.stores(toplevel) && cmp.Or(m.Systems[toplevel].Kernel, kernel) != kernel, "needs-reboot", "kernel")
	}
	m.sayCompatibility(&f, m.Running, "")
	var said []string
	for _, base := range []string{m.SystemProfile, toplevel, m.BaseOf(m.Running)} {
		if special := m.Systems[base].Specialisation; special != "" && m.stores(base) && !slices.Contains(said, base) {
			f.say("specialisation", base+" "+special+" gui")
			said = append(said, base)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(m.DeployRecords)) {
		system, _, _ := strings.Cut(key, " ")
		f.sayIf(system == m.Running || system == m.SystemProfile, "origin", key+" "+m.DeployRecords[key])
	}
	m.sayFailures(&f)
	f.sayIf(m.halfway, "list", "start-list")
	f.say("lock-holder", m.LockHolder)
	f.sayIf(m.Busy > 0, "run", "run-1 test running - "+m.BusyWith)
	for _, r := range m.supervised {
		f.say("run", strings.Join([]string{r.id, r.name, r.state, cmp.Or(r.status, "-"), r.toplevel}, " "))
		f.sayIf(r.status == "4" && strings.Contains(r.log, "Activation script snippet"), "faulty-activation", r.id)
	}
	m.sayGuards(&f)
	if note := cmp.Or(m.Unproven, m.unseenBoot()); note != nil {
		f.say("baseline", note.Before+" "+strings.Join(note.Systems, " "))
		f.say("baseline-failed", note.FailedUnits...)
	}
	if f.say("open-step", m.OpenSteps...); len(m.OpenSteps) > 0 {
		f.say("failed-before-steps", m.FailedBeforeSteps...)
	}
	if asks {
		m.saySecrets(&f)
	}
	f.say("old-secrets", m.OldSecrets())
	f.sayIf(m.KeptSecrets != nil && slices.Contains(m.FailedUnits, "dies.service"), "secret-unit", "dies.service")
	if m.ExtraFacts != "" {
		f.WriteString(m.ExtraFacts + "\n")
	}
	return f.String() + m.identity()
}

// identity is the end of an observation.
func (m *Machine) identity() string {
	if m.ID == "" {
		return "observed yes\n"
	}
	return "machine-id " + m.MachineID() + "\nobserved yes\n"
}

// identified is what identify.sh prints.
func (m *Machine) identified() string {
	var f factLines
	f.say("uid", map[bool]string{false: "0", true: "1000"}[m.NonRoot])
	if m.OS == MacOS { // it has neither a machine id nor a boot id
		return f.String() + "darwin yes\nobserved yes\n"
	}
	f.say("boot-id", m.BootID())
	f.say("booted", m.Booted)
	return f.String() + m.identity()
}

func (m *Machine) sayFailures(f *factLines) {
	if m.UnitsUnknown {
		f.say("units-error", "systemctl gave no answer")
		return
	}
	f.say("failed", m.FailedUnits...)
	if slices.Contains(m.FailedUnits, "job.service") {
		m.sayTimerJob(f)
	}
}

// sayTimerJob describes job.service, which only its timer starts, and which is the same in all generations.
func (m *Machine) sayTimerJob(f *factLines) {
	f.say("failure", "job.service LoadState=loaded ActiveState=failed TriggeredBy=job.timer InactiveExitTimestampMonotonic=60000100")
	f.say("trigger", "job.timer SubState=waiting LastTriggerUSecMonotonic=1min")
	for _, number := range slices.Sorted(maps.Keys(m.Generations)) {
		f.say("same-files", "job.service "+m.Generations[number])
	}
}

func (m *Machine) saySecrets(f *factLines) {
	for _, name := range slices.Sorted(maps.Keys(m.SecretStates)) {
		f.say("secret", string(m.SecretStates[name])+" "+name)
	}
	f.sayIf(m.KeptSecrets != nil, "secrets-open", "yes")
}

func (m *Machine) sayCompatibility(f *factLines, system, prefix string) {
	s := m.Systems[m.BaseOf(system)]
	f.say(prefix+"inhibitors", s.inhibitors)
	f.say(prefix+"needs-secret", s.NeedsSecret)
	f.sayIf(cmp.Or(m.SecretStates[s.NeedsSecret], host.SecretMissing) == host.SecretMissing, prefix+"lacks-secret", s.NeedsSecret)
}

// sayDown lists the units that don't run and have not failed.
func (m *Machine) sayDown(f *factLines) {
	f.sayIf(m.FlawOf(m.Running) == FlawStops, "unit", "app.service LoadState=loaded ActiveState=inactive WantedBy=multi-user.target")
	f.sayIf(m.FlawOf(m.Running) == FlawSlowBoot && m.Booted == m.Running && m.Reboots > 0, "unit", "app.service LoadState=loaded ActiveState=inactive Job=7 WantedBy=multi-user.target")
}

// sayStopped is say_inactive of stopped.sh.
func (m *Machine) sayStopped(f *factLines) {
	for _, unit := range m.StoppedUnits {
		f.say("inactive", unit+" LoadState=loaded FragmentPath=/etc/systemd/system/"+unit+" ActiveState=inactive WantedBy=multi-user.target ActiveExitTimestampMonotonic=5")
	}
}

// sayHistory is history of history.sh.
func (m *Machine) sayHistory(f *factLines) {
	for _, number := range slices.Sorted(maps.Keys(m.Generations)) {
		f.say("past", fmt.Sprint(number, " ", 946000000+number, " ", m.Generations[number], " x"))
	}
	f.say("change", m.Changes...)
	kernel, booted := m.Systems[m.BaseOf(m.Running)].Kernel, m.Systems[m.Booted].Kernel
	f.sayIf(kernel != "" && booted != "" && kernel != booted, "reboot-pending", "kernel")
}

// mayBeUnwell reports whether lastchange.sh prints the whole history.
func (m *Machine) mayBeUnwell() bool {
	var isMoved, hasLeft, isStranded bool
	for _, line := range m.Changes {
		isOfOther := !strings.Contains(line, `"system":"`+m.Running+`"`)
		switch step, _, _ := strings.Cut(line, " "); {
		case step == "boot":
			isMoved, hasLeft = isOfOther, false
		case step == "test" || step == "trial":
			hasLeft = hasLeft || isOfOther
		case strings.Contains(line, `"purpose":"outcome"`):
			isStranded, hasLeft = strings.Contains(line, `"stranded":`), false
		}
	}
	return isMoved || hasLeft || isStranded || m.Running != m.SystemProfile || m.Unproven != nil || m.UnseenReboot != nil || strings.Contains(strings.Join(m.Changes, ""), `"fail`)
}

// withoutSystem is what nosystem.sh prints.
func (m *Machine) withoutSystem() string {
	var f factLines
	f.WriteString("no-system yes\nvalid yes\nmachine x86_64\nhostname m\ntool-nix-store /x\ntool-nix-env /x\n")
	if m.OS == "" {
		f.say("nixos", "yes")
		f.say("hold", m.sayHold())
		m.sayGuards(&f)
	}
	f.say("open-step", m.OpenSteps...)
	f.say("freeze", m.Freeze)
	return f.String() + m.identified()
}

// sayWatched is what watch.sh prints.
func (m *Node) sayWatched(f *factLines) {
	m.WatchReadings++
	m.Watched = true
	m.sayFailures(f)
	for _, unit := range m.FailedUnits {
		f.say("unit", unit+" ActiveState=failed")
	}
	f.say("transient", "sshd@3-10.0.0.1:22.service")
	f.say("hold", m.sayHold())
	f.say("running", m.Running)
	f.say("profile", m.SystemProfile)
	f.WriteString(m.identified())
}
