package hosttest

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
)

// These are the folders of the programs that a node knows.
const (
	ProbeScripts    = "probe/"
	ActivateScripts = "activate/"
	GuardScripts    = "guard/"
	trialScripts    = "activate/trial/"
)

// AnyProgram matches the next script, whatever it is.
const AnyProgram = "*"

// Vars are the variables in front of a script.
type Vars map[string]string

func (v Vars) is(name string) bool { return v[name] == "1" }

func (v Vars) number(name string) int {
	n, _ := strconv.Atoi(v[name])
	return n
}

func (v Vars) seconds(name string) time.Duration {
	return time.Duration(v.number(name)) * time.Second
}

// inputsOf returns those of a script's programs.
func inputsOf(script string) Vars { return remotetest.Parse(script).Inputs }

// programsOf names the programs of a script, and those that it starts in a unit.
func programsOf(text string) []string {
	script := remotetest.Parse(text)
	return append(script.Programs, remotetest.Parse(script.Inputs["run_script"]).Programs...)
}

// RunScript runs a script. One that it doesn't know ends the test.
func (m *Node) RunScript(ctx context.Context, text string, output io.Writer) (status int, err error) {
	text, handled, err := m.holdScript(ctx, text)
	if handled {
		return exited(err)
	}
	initrd := ""
	m.Update(func() {
		if m.DisconnectsAt == AnyProgram || m.DisconnectsAt != "" && slices.Contains(programsOf(text), m.DisconnectsAt) {
			m.DisconnectsAt, m.Disconnected, m.ID = "", true, cmp.Or(m.NextMachineID, m.ID)
		}
		if m.ID == m.NextMachineID && !m.Disconnected {
			m.Overheard = append(m.Overheard, text)
		}
		if m.Disconnected = m.Disconnected || m.inInitrd && !m.DiskLocked.Load(); m.inInitrd && !m.Disconnected {
			initrd = "boot-id " + m.BootID() + "\n" + m.identity()
		}
	})
	if initrd != "" {
		_, err := io.WriteString(output, initrd)
		return 0, err
	}
	profiles, text := profileCallsOf(strings.TrimPrefix(text, probe.HostKeys))
	if len(profiles) == 1 && profiles[0].verb != "read" {
		return exited(m.actOnProfile(ctx, profiles[0], output))
	}
	script := remotetest.Parse(text)
	vars := script.Inputs
	var hangs bool
	m.Update(func() { hangs = script.Runs(m.Hangs) })
	if hangs {
		<-ctx.Done()
		return 0, context.Cause(ctx)
	}
	if script.Runs(ActivateScripts+"start.sh", ActivateScripts+"follow.sh") {
		return exited(m.supervise(ctx, vars, output))
	}
	var f factLines
	seen := -1
	call, effect := m.understand(script, &f, &status, func(toplevel string) {
		if script.Runs(ProbeScripts + "nosystem.sh") {
			f.WriteString(m.withoutSystem())
		} else {
			f.WriteString(m.Observation(toplevel, vars["salt"] != ""))
		}
		seen = m.shows()
	})
	err = m.exchange(ctx, call, func() error {
		for _, c := range profiles {
			m.answerProfile(&f, c)
		}
		effect()
		if script.Runs(ProbeScripts + "asktrial.sh") {
			m.sayTrial(&f, vars["toplevel"])
		}
		return nil
	})
	if err != nil {
		return exited(err)
	}
	m.delivered(ctx, seen)
	m.deliveredProfiles(ctx, seen, profiles)
	_, err = io.WriteString(output, f.String())
	return status, err
}

// understand says what a script is for, and how it affects the machine, its answer and its exit status.
func (m *Node) understand(script remotetest.Script, f *factLines, status *int, observe func(toplevel string)) (call string, effect func()) {
	if len(script.Programs) == 0 {
		panic("the host in memory got a script without a name")
	}
	vars := Vars(script.Inputs)
	toplevel := vars["toplevel"]
	switch script.Programs[0] {
	case ActivateScripts + "nologin.sh", "deploy/edited.sh", "deploy/trouble.sh", ProbeScripts + "unstarted.sh":
		return "", func() {}
	case ProbeScripts + "runningjobs.sh", "verdict/diagnosis/cycles.sh":
		return "", func() {}
	case ProbeScripts + "askjournal.sh":
		return "", func() { m.sayJournal(f) }
	case GuardScripts + "give.sh":
		return "guard", func() { f.WriteString(m.give(vars) + "\n") }
	case GuardScripts + "order.sh":
		return vars["order"] + "-guard", func() {
			for id := range strings.FieldsSeq(vars["ids"]) {
				f.WriteString(m.order(vars["order"], id) + "\n")
			}
		}
	case GuardScripts + "forgetundos.sh":
		return "", func() { m.Rescue = nil }
	case placementScripts + "survey.sh":
		return "", func() { m.surveySecrets(vars, f) }
	case placementScripts + "settle.sh":
		return "settle", func() {
			m.settleSecrets(vars, f)
			observe(toplevel)
		}
	case "deploy/revive.sh":
		return "revive", m.revive
	case ProbeScripts + "askguests.sh":
		return "", func() {
			m.Docker.Listings++
			if m.Docker.Listed != nil {
				m.Docker.Listed()
			}
			f.say("guest", m.Docker.list()...)
			f.WriteString(m.identified())
		}
	case "deploy/lostguests.sh":
		return "", func() { m.Docker.Record = vars["record"] }
	case "deploy/freeze.sh":
		return "freeze", func() { m.setFreeze(vars) }
	case ProbeScripts + "askfreezes.sh":
		return "", func() { f.WriteString(m.freezeHistory) }
	case "deploy/match.sh":
		return "record", func() { m.updateRecord(vars) }
	case ProbeScripts + "watch.sh":
		return "", func() { m.sayWatched(f) }
	case trialScripts + "stage.sh":
		return "stage", func() { *status = m.stage(vars, f) }
	case trialScripts + "fallbacks.sh":
		return "fallbacks", func() { m.Trial.lastResort = vars["last_resort"] }
	case trialScripts + "extend.sh":
		return "extend", func() { m.setTrialTimer(vars.seconds("seconds")) }
	case trialScripts + "claim.sh":
		return "claim", func() { m.Trial.ticking = false }
	case trialScripts + "clear.sh":
		return "clear", m.clearTrial
	case trialScripts + "postmortem.sh":
		return "postmortem", func() { f.WriteString(m.Trial.log) }
	case ProbeScripts + "nosystem.sh":
		return "probe", func() { observe("") }
	case ProbeScripts + "askearlier.sh":
		return "probe", func() {
			system := m.examine(vars.number("generation"), vars["chosen"])
			if system != "" {
				f.say("chosen", system)
				m.sayCompatibility(f, system, "chosen-")
			}
			observe(system)
			m.sayHistory(f)
		}
	case ProbeScripts + "asksecrets.sh":
		return "probe", func() { m.saySecrets(f); f.WriteString(m.identified()) }
	case ProbeScripts + "identify.sh":
		return "identify", func() { f.WriteString(m.identified()) }
	case ProbeScripts + "askfailures.sh":
		return "probe", func() { m.sayFailures(f); f.WriteString(m.identified()) }
	case "closure/build.sh":
		return "build", func() {
			if m.BuildFails {
				*status = 1
				f.WriteString("error: builder failed with exit code 2\n")
				return
			}
			m.Valid[m.wants.Toplevel.String()] = true
		}
	case ActivateScripts + "rebooted.sh":
		return "rebooted", func() { m.UnseenReboot = nil }
	case ActivateScripts + "reboot.sh":
		return "reboot", func() {
			m.UnseenReboot = noteOf(vars)
			m.armTrial(vars.is("trial"))
			if m.RebootFails || vars.is("trial") != m.Trial.armed {
				*status = 1
				return
			}
			if m.Trial.armed {
				m.RecordChange("trial", vars["change"])
			}
			m.deeds |= didReboot
			m.Reboot()
		}
	case ActivateScripts + "reject.sh":
		return "doubt", func() {
			m.RecordChange("test", vars["change"])
			if m.Unproven == nil && m.SystemProfile == toplevel && m.unseenBoot() == nil {
				m.UnseenReboot = noteOf(vars)
			}
			m.Unproven = cmp.Or(m.Unproven, noteOf(vars))
		}
	case ActivateScripts + "history.sh":
		return "", func() { m.RecordChange("kept", vars["change"]) }
	case GuardScripts + "forget.sh":
		return "", func() {
			if m.activated == vars["id"] {
				m.Unproven = nil
				m.supervised = slices.DeleteFunc(m.supervised, func(r *supervisedRun) bool { return r.id == vars["id"] })
			}
		}
	case ActivateScripts + "accept.sh":
		return "accept", func() { m.accept(vars["id"]) }
	case ProbeScripts + "booted.sh":
		return "booted", func() {
			if m.Trial.BootHangs != "" && m.Trial.BootHangs == m.Booted {
				*status = 1
				return
			}
			m.sayDown(f)
			observe(toplevel)
		}
	case ProbeScripts + "askhost.sh", ProbeScripts + "askchanges.sh", ProbeScripts + "askunits.sh", ProbeScripts + "settled.sh":
		return "probe", func() {
			if script.Runs(ProbeScripts+"askunits.sh", ProbeScripts+"settled.sh") {
				m.sayDown(f)
				f.sayIf(m.hadOutage && slices.Contains(m.FailedUnits, "late.service"), "unit", "late.service LoadState=loaded ActiveState=failed WantedBy=multi-user.target")
			}
			if script.Runs(ProbeScripts+"unitchanges.sh") && m.Unproven != nil {
				f.WriteString("units-compared yes\nunit-before app.service LoadState=loaded ActiveState=active\n")
				m.sayDown(f)
			}
			if vars["names_stopped"] != "" {
				m.sayStopped(f)
			}
			observe(toplevel)
			if script.Runs(ProbeScripts+"askhistory.sh") || (script.Runs(ProbeScripts+"lastchange.sh") && m.mayBeUnwell()) {
				m.sayHistory(f)
			} else if script.Runs(ProbeScripts + "lastchange.sh") {
				f.say("change", m.Changes...)
			}
		}
	case ProbeScripts + "askloader.sh":
		return "inspect", func() {
			s := m.Systems[toplevel]
			f.say("kernel", s.Kernel)
			f.say("switch-inhibitors", s.inhibitors)
			f.say("etc/deploy-ssh-secrets", s.NeedsSecret)
			f.sayIf(s.Specialisation != "", "specialisation", s.Specialisation+" gui")
			f.WriteString(m.BuiltFacts)
		}
	case "deploy/question/ask.sh":
		return "ask", func() {
			f.WriteString(strings.Repeat("none 0 0\n", strings.Count(vars["questions"], "question '")))
		}
	case "closure/survey.sh":
		return "survey", func() { f.WriteString("preflight complete\nsurveyed\n") }
	case ActivateScripts + "preview.sh":
		return "preview", func() { f.WriteString("would restart the following units: app.service\n\nended with 0\n") }
	case GuardScripts + "leave.sh":
		return "leave", func() {} // like a host that is in doubt
	case ActivateScripts + "dismiss.sh":
		return "dismiss", func() {} // no unit waits here
	case "deploy/storefiles/storefiles.sh": // it has no files to compare
		if m.ListedUnits != nil && strings.HasPrefix(vars["calls"], "units ") {
			listing := "unit " + strings.Join(m.ListedUnits, " loaded active running\nunit ") + " loaded active running\nend\n"
			return "survey", func() { f.WriteString("cat\n" + base64.StdEncoding.EncodeToString([]byte(listing))) }
		}
		return "survey", func() { *status = 127 }
	case "verdict/diagnosis/journal.sh":
		return "journal", func() {
			for unit := range strings.FieldsSeq(vars["units"]) {
				fmt.Fprintf(f, "unit %s\n{\"MESSAGE\":%q,\"PRIORITY\":\"3\",\"_PID\":\"1\",\"UNIT_RESULT\":\"signal\"}\n", unit, Private)
			}
		}
	case "deploy/storefiles/facts.sh":
		return "", func() {
			for folder := range strings.FieldsSeq(vars["folders"]) {
				fmt.Fprintf(f, "has-files %s\tno\n", folder)
			}
			f.WriteString("end\n")
		}
	case "verdict/diagnosis/room.sh":
		return "room", func() {}
	}
	panic(fmt.Sprint("the host in memory does not know ", script.Programs))
}

// exited makes an exit status of the errors that stand for one.
func exited(err error) (int, error) {
	if exit, ok := errors.AsType[*remote.ExitError](err); ok {
		return exit.Status, nil
	} else if err != nil {
		return 0, errors.New("gone")
	}
	return 0, nil
}

// revive is revive.sh.
func (m *Node) revive() {
	m.RepairUnits("late.service")
	if m.InOutage {
		m.After(40*time.Second, func() { m.FailUnit("late.service") })
	}
}

// updateRecord is match.sh. A team's hosts keep the record of their secrets in ExtraFacts.
func (m *Node) updateRecord(vars Vars) {
	switch {
	case vars["kind"] != "secrets" && vars["action"] == "replace":
		m.DeployRecords[vars["toplevel"]+" "+vars["kind"]] = strings.ReplaceAll(vars["update"], "\n", "\t")
	case vars["kind"] != "secrets":
		m.DeployRecords[vars["toplevel"]+" "+vars["kind"]] += "\t" + vars["update"]
	case !strings.Contains(m.ExtraFacts, `"time":"`+vars["recorded"]):
	case vars["action"] == "add":
		m.ExtraFacts += "\t" + vars["update"]
	default:
		m.ExtraFacts = SecretsOriginFact(vars["update"])
	}
}

// SecretsOriginFact is the line of a probe that has this deploy record of the secrets.
func SecretsOriginFact(record string) string {
	return "secrets-origin " + strings.ReplaceAll(record, "\n", "\t")
}
