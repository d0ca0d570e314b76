package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
)

// member is a node of a site: the way to its machine, and the scripts that the machine understands. The time of its calls
// is that of a bubble.
type member struct {
	*machine
	site *site
	name string
	// wants is its node in the present run.
	wants nodemap.Node
	// connects and copies are how long these take, and latency how long each call and each answer travel.
	connects, copies, latency time.Duration
	// settles says that the wait for steady services takes its time. unnoticedAsks says that the checks of steps take
	// none, and are not noted: where nodes work side by side, chance decides whether one is asked again.
	settles, unnoticedAsks bool
	// refuses is why a connection is refused; nil when it isn't.
	refuses   func() error
	copyFails bool
	// rebootsInCopy is whether the machine reboots during a copy, which goes on afterwards.
	rebootsInCopy bool
	// dead is whether the connection is gone, and gone whether no new one can be made.
	dead, gone bool
	// loses is the program at which the connection is lost, once; other is the
	// machine that answers from then on, empty for the same.
	loses, other string
	overheard    []string // the scripts that the other one has got
	// locked is whether a boot waits in the initrd, and sharesKey whether that has the host's key.
	locked    atomic.Bool
	sharesKey bool
	inInitrd  bool // the connection leads there, and ends with it
	// fault, if not nil, will strike the member.
	fault *hostFault
	// denies says that the next call fails without an effect, and cutsLogin that the next login loses its answer.
	denies, cutsLogin bool

	// prelude has the variables of hold.sh in the last script.
	prelude shellVars

	// watchReadings counts those after its deploys.
	watchReadings int
	// inOutage says that late.service can't stay up for a reason elsewhere, and hadOutage that this has ever been so.
	inOutage, hadOutage bool

	witness
}

// shellVars are the variables in front of a script.
type shellVars map[string]string

func (v shellVars) is(name string) bool { return v[name] == "1" }

func (v shellVars) number(name string) int {
	n, _ := strconv.Atoi(v[name])
	return n
}

func (v shellVars) seconds(name string) time.Duration {
	return time.Duration(v.number(name)) * time.Second
}

// inputsOf returns those of a script's programs.
func inputsOf(script string) shellVars { return remotetest.Parse(script).Inputs }

// passTime waits, unless ctx ends first.
func passTime(ctx context.Context, wait time.Duration) error {
	if wait == 0 {
		return nil
	}
	select {
	case <-time.After(wait):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

var errGone = &remote.Error{Kind: remote.Lost, Doing: "talking to the host", Words: "gone"}

var errDenied = &remote.ExitError{Doing: "talking to the host", Status: 1, Words: "Input/output error"}

// touch does something on the machine as it is by now.
func (m *member) touch(do func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.catchUp()
	do()
	m.remember(prompted)
}

// exchange is one call over the connection. A fault can strike before its effect, or between that and the answer.
func (m *member) exchange(ctx context.Context, call string, effect func() error) (err error) {
	if err := passTime(ctx, m.latency); err != nil {
		return err
	}
	m.meets(call, false)
	m.touch(func() {
		if err = errGone; !m.dead {
			m.site.saw(m.name, call)
			asksWho := call == "identify" || call == "probe" || (call == "" && m.watched)
			m.strayed = m.strayed || m.knownAs != "" && m.knownAs != m.id && !asksWho
			if err = errDenied; !m.denies {
				if err = m.guard(call); err == nil {
					err = effect()
				}
			}
			m.denies = false
		}
	})
	m.meets(call, true)
	if err := passTime(ctx, m.latency); err != nil {
		return err
	}
	m.touch(func() {
		if m.dead && m.struck || m.killed {
			err = errGone
		}
		m.struck = false
	})
	return err
}

// seam is an exchange for what tests put in the place of a package. That goes past [remote.Runner], which would send
// nothing over a new connection to another machine.
func (m *member) seam(ctx context.Context, call string, effect func() error) error {
	m.touch(func() { m.dead = m.dead || m.knownAs != "" && m.knownAs != m.id })
	return m.exchange(ctx, call, effect)
}

// connection is one more open connection to the member.
func (m *member) connection() *remotetest.Host {
	m.site.mu.Lock()
	defer m.site.mu.Unlock()
	m.site.open++
	m.site.most = max(m.site.most, m.site.open)
	return &remotetest.Host{
		OnScript: m.script, OnCommand: m.command, OnLogin: m.login, OnReopen: m.reopen,
		IsAlive: func() (alive bool) {
			m.touch(func() { alive = !m.dead })
			return alive
		},
		Key: func() string {
			m.mu.Lock()
			defer m.mu.Unlock()
			return "ssh-ed25519 " + m.id
		},
		OnClose: func() {
			m.site.mu.Lock()
			defer m.site.mu.Unlock()
			m.site.open--
		},
	}
}

func (m *member) reopen(ctx context.Context) (err error) {
	if err := passTime(ctx, m.latency); err != nil {
		return err
	}
	m.site.saw(m.name, "reopen")
	m.touch(func() {
		if m.gone || !m.letsIn() {
			err = refused
		} else if m.inInitrd = m.locked.Load() && m.reboots > 0; m.inInitrd && !m.sharesKey {
			err = &remote.Error{Kind: remote.HostKeyRefused, Doing: "connecting"}
		} else {
			m.dead, m.untested = false, ""
		}
	})
	return err
}

func (m *member) command(_ context.Context, _ string, stdout, _ io.Writer) (int, error) {
	m.site.aside(m.name, "exec")
	var runs string
	m.touch(func() { runs = m.runs })
	_, err := io.WriteString(stdout, "on "+runs)
	return 0, err
}

// connectTimeout is how long ssh waits for a host that drops its packets.
const connectTimeout = 10 * time.Second

// login is a fresh login, which knows only confirm.sh and identify.sh.
func (m *member) login(ctx context.Context) (_ remote.Connection, err error) {
	if err := passTime(ctx, 3*m.latency); err != nil {
		return nil, err
	}
	m.meets("login", false)
	m.site.aside(m.name, "login")
	m.touch(func() {
		if m.crashesLater {
			m.crashesLater, m.runs = false, m.boots
			m.reboots++
		}
		if m.loginFails || m.gone && m.dead || !m.letsIn() {
			m.turnedAway = true
			err = &remote.Error{Kind: remote.Unreachable, Doing: "connecting", Words: "nobody answers"}
		}
	})
	if err != nil && m.drops {
		m.meets("hanging login", true)
		err = cmp.Or(passTime(ctx, connectTimeout), err)
	}
	if err = cmp.Or(ctx.Err(), err); err != nil {
		return nil, err
	}
	return &remotetest.Host{OnScript: func(ctx context.Context, text string, output io.Writer) (int, error) {
		script := remotetest.Parse(text)
		vars := script.Inputs
		if !script.Runs(activation+"confirm.sh", probes+"identify.sh") {
			panic(fmt.Sprint("a fresh login does not expect ", script.Programs))
		}
		answer := ""
		m.touch(func() {
			switch {
			case m.denies: // the login shell, or sudo, fails
				m.denies, m.turnedAway = false, true
				return
			case script.Runs(probes + "identify.sh"):
				answer = strings.TrimSpace(m.identified())
			case vars["boot_id"] == m.bootID():
				answer = m.confirm(vars["id"])
			}
			m.turnedAway, m.untested = false, ""
		})
		m.meets("login", true)
		var cut bool
		if m.touch(func() { cut, m.cutsLogin = m.cutsLogin, false }); cut {
			return 0, errors.New("gone")
		}
		if err := passTime(ctx, m.latency); err != nil || answer == "" {
			return 1, err
		}
		_, err := io.WriteString(output, answer+"\n")
		return 0, err
	}}, nil
}

// These are the folders of the programs that a member knows.
const (
	probes     = "host/probe/"
	activation = "profile/nixos/activate/"
	trialBoot  = "profile/nixos/trial/"
)

// anyProgram matches the next script, whatever it is.
const anyProgram = "*"

// programsOf names the programs of a script, and those that it starts in a unit.
func programsOf(text string) []string {
	script := remotetest.Parse(text)
	return append(script.Programs, remotetest.Parse(script.Inputs["run_script"]).Programs...)
}

// script runs a script. One that it doesn't know ends the test.
func (m *member) script(ctx context.Context, text string, output io.Writer) (status int, err error) {
	text, handled, err := m.holdScript(ctx, text)
	if handled {
		return exited(err)
	}
	initrd := ""
	m.touch(func() {
		if m.loses == anyProgram || m.loses != "" && slices.Contains(programsOf(text), m.loses) {
			m.loses, m.dead, m.id = "", true, cmp.Or(m.other, m.id)
		}
		if m.id == m.other && !m.dead {
			m.overheard = append(m.overheard, text)
		}
		if m.dead = m.dead || m.inInitrd && !m.locked.Load(); m.inInitrd && !m.dead {
			initrd = "boot-id " + m.bootID() + "\n" + m.identity()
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
	if script.Runs(activation+"start.sh", activation+"follow.sh") {
		return exited(m.supervise(ctx, vars, output))
	}
	var f factLines
	seen := -1
	call, effect := m.understand(script, &f, &status, func(toplevel string) {
		if script.Runs(probes + "nosystem.sh") {
			f.WriteString(m.withoutSystem())
		} else {
			f.WriteString(m.observation(toplevel, vars["salt"] != ""))
		}
		seen = m.shows()
	})
	err = m.exchange(ctx, call, func() error {
		for _, c := range profiles {
			m.answerProfile(&f, c)
		}
		effect()
		if script.Runs(probes + "asktrial.sh") {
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
func (m *member) understand(script remotetest.Script, f *factLines, status *int, observe func(toplevel string)) (call string, effect func()) {
	if len(script.Programs) == 0 {
		panic("the host in memory got a script without a name")
	}
	vars := shellVars(script.Inputs)
	toplevel := vars["toplevel"]
	switch script.Programs[0] {
	case activation + "nologin.sh", "deploy/edited.sh":
		return "", func() {}
	case "deploy/revive.sh":
		return "revive", m.revive
	case "deploy/match.sh":
		return "record", func() { m.updateRecord(vars) }
	case probes + "watch.sh":
		return "", func() { m.sayWatched(f) }
	case trialBoot + "stage.sh":
		return "stage", func() { *status = m.stage(vars, f) }
	case trialBoot + "fallbacks.sh":
		return "fallbacks", func() { m.trial.lastResort = vars["last_resort"] }
	case trialBoot + "extend.sh":
		return "extend", func() { m.setTrialTimer(vars.seconds("seconds")) }
	case trialBoot + "claim.sh":
		return "claim", func() { m.trial.ticking = false }
	case trialBoot + "clear.sh":
		return "clear", m.clearTrial
	case trialBoot + "postmortem.sh":
		return "postmortem", func() { f.WriteString(m.trial.log) }
	case probes + "nosystem.sh":
		return "probe", func() { observe("") }
	case probes + "askearlier.sh":
		return "probe", func() {
			system := m.examine(vars.number("generation"), vars["chosen"])
			if system != "" {
				f.say("chosen", system)
				m.sayCompatibility(f, system, "chosen-")
			}
			observe(system)
			m.sayHistory(f)
		}
	case probes + "asksecrets.sh":
		return "probe", func() { m.saySecrets(f); f.WriteString(m.identified()) }
	case probes + "identify.sh":
		return "identify", func() { f.WriteString(m.identified()) }
	case probes + "askfailures.sh":
		return "probe", func() { m.sayFailures(f); f.WriteString(m.identified()) }
	case "closure/build.sh":
		return "build", func() {
			if m.buildFails {
				*status = 1
				f.WriteString("error: builder failed with exit code 2\n")
				return
			}
			m.valid[m.wants.Toplevel.String()] = true
		}
	case activation + "rebooted.sh":
		return "rebooted", func() { m.unseen = nil }
	case activation + "reboot.sh":
		return "reboot", func() {
			m.unseen = noteOf(vars)
			m.armTrial(vars.is("trial"))
			if m.rebootFails || vars.is("trial") != m.trial.armed {
				*status = 1
				return
			}
			if m.trial.armed {
				m.recordChange("trial", vars["change"])
			}
			m.deeds |= didReboot
			m.reboot()
		}
	case activation + "reject.sh":
		return "doubt", func() {
			m.recordChange("test", vars["change"])
			if m.unproven == nil && m.profile == toplevel && m.unseenBoot() == nil {
				m.unseen = noteOf(vars)
			}
			m.unproven = cmp.Or(m.unproven, noteOf(vars))
		}
	case activation + "history.sh":
		return "", func() { m.recordChange("kept", vars["change"]) }
	case activation + "forget.sh":
		return "", func() {
			if m.activated == vars["id"] {
				m.unproven = nil
				m.supervised = slices.DeleteFunc(m.supervised, func(r *fakeRun) bool { return r.id == vars["id"] })
			}
		}
	case activation + "accept.sh":
		return "accept", func() { m.accept(vars["id"]) }
	case probes + "booted.sh":
		return "booted", func() {
			if m.trial.bootHangs != "" && m.trial.bootHangs == m.booted {
				*status = 1
				return
			}
			f.sayIf(m.flawOf(m.runs) == flawSnippet, "boot-snippet", "users")
			m.sayDown(f)
			observe(toplevel)
		}
	case probes + "askhost.sh", probes + "askchanges.sh", probes + "askunits.sh", probes + "settled.sh":
		return "probe", func() {
			if script.Runs(probes+"askunits.sh", probes+"settled.sh") {
				m.sayDown(f)
				f.sayIf(m.hadOutage && slices.Contains(m.failed, "late.service"), "unit", "late.service LoadState=loaded ActiveState=failed WantedBy=multi-user.target")
			}
			if script.Runs(probes+"unitchanges.sh") && m.unproven != nil {
				f.WriteString("units-compared yes\nunit-before app.service LoadState=loaded ActiveState=active\n")
				m.sayDown(f)
			}
			observe(toplevel)
			if script.Runs(probes+"askhistory.sh") || (script.Runs(probes+"lastchange.sh") && m.mayBeUnwell()) {
				m.sayHistory(f)
			} else if script.Runs(probes + "lastchange.sh") {
				f.say("change", m.changes...)
			}
		}
	case probes + "askloader.sh":
		return "inspect", func() {
			s := m.systems[toplevel]
			f.say("kernel", s.kernel)
			f.say("switch-inhibitors", s.inhibitors)
			f.say("etc/deploy-ssh-secrets", s.needs)
			f.sayIf(s.special != "", "specialisation", s.special+" gui")
			f.WriteString(m.built)
		}
	case "steps/question/ask.sh":
		return "ask", func() {
			f.WriteString(strings.Repeat("none 0 0\n", strings.Count(vars["questions"], "question '")))
		}
	case "closure/survey.sh":
		return "survey", func() { f.WriteString("preflight complete\nsurveyed\n") }
	case activation + "preview.sh":
		return "preview", func() { f.WriteString("would restart the following units: app.service\n\nended with 0\n") }
	case activation + "dismiss.sh":
		return "dismiss", func() {} // no unit waits here
	case "compare/storefiles/storefiles.sh": // it has no files to compare
		return "survey", func() { *status = 127 }
	case "verdict/diagnosis/journal.sh":
		return "journal", func() {}
	case "compare/storefiles/facts.sh":
		return "", func() { f.WriteString("end\n") }
	case "verdict/diagnosis/room.sh":
		return "room", func() {}
	}
	panic(fmt.Sprint("the host in memory does not know ", script.Programs))
}

// supervise is start.sh and follow.sh.
func (m *member) supervise(ctx context.Context, vars shellVars, output io.Writer) error {
	id, name := strings.TrimPrefix(vars["dir"], "/run/deploy-ssh/"), vars["name"]
	_, starts := vars["run_script"]
	call := map[string]string{"test": "test", "boot": "finalize", "dry-activate": "dry"}[name]
	if !starts {
		call = "follow " + name
	} else if vars.is("accepts") {
		call = "accept " + call
	}
	var f factLines
	var r *fakeRun
	var replaced string
	err := m.exchange(ctx, call, func() error {
		if starts && name != "dry-activate" && m.runOf(id, name) == nil {
			if err := m.takeHold(); err != nil {
				return err
			}
		}
		if starts {
			m.site.aside(m.name, "  "+runInWords(vars))
			replaced = m.profile
			f.WriteString(m.start(m, vars))
		}
		r = m.runOf(id, name)
		return nil
	})
	if err == nil && r != nil {
		err = m.follow(ctx, r, vars, output)
	}
	if err != nil {
		return err
	}
	seen := -1
	m.touch(func() {
		if m.dead {
			err = errors.New("gone")
			return
		}
		if r != nil && r.over() {
			f.sayIf(name == "test" && (r.status == "0" || r.status == "4") && m.runs == r.toplevel, "steady", "yes")
			if r.read = r.read || !vars.is("attached"); name == "boot" && r.status == "0" {
				if m.removeOldRuns(id); m.prelude.is("hold_ends") {
					m.releaseHold()
				}
			}
		}
		if f.say("observation", "follows"); name == "test" {
			f.WriteString("units-compared yes\nunit-before app.service LoadState=loaded ActiveState=active\n")
			m.sayDown(&f)
		}
		f.sayIf(name == "boot" && replaced != "", "trial", "replaced "+replaced)
		f.WriteString(m.observation(vars["to_boot"], false))
		seen = m.shows()
	})
	if err == nil {
		m.delivered(ctx, seen)
		_, err = io.WriteString(output, f.String())
	}
	return err
}

// follow passes on the log of a run and its end, and waits until services are steady.
func (m *member) follow(ctx context.Context, r *fakeRun, vars shellVars, output io.Writer) error {
	offset, deadline, began := vars.number("offset"), vars.seconds("deadline"), time.Now()
	say, listed := "unit "+vars["unit"]+"\n", time.Duration(0)
	for {
		var dead, over bool
		wait := 20 * time.Second
		m.touch(func() {
			m.renewHold()
			if dead, over = m.dead, true; len(r.log) > offset {
				say, offset = say+fmt.Sprintf("log %d\n%s", len(r.log)-offset, r.log[offset:]), len(r.log)
			}
			switch {
			case r.over():
				say += r.result
			case deadline > 0 && time.Since(began) >= deadline:
				say += "still-running yes\n"
			default:
				if say, over = say+"alive yes\n", false; len(m.agenda) > 0 {
					wait = min(wait, time.Until(m.agenda[0].at)+m.latency)
				}
			}
		})
		if dead {
			return errGone
		}
		if since := time.Since(began); !over && since >= listed+10*time.Minute {
			say, listed = say+fmt.Sprintf("waiting %d\njob start app.service\nalive yes\n", since/time.Second), since
		}
		if over && r.name == "test" && m.settles {
			if vars.is("hurry") && r.status == "0" {
				say += "steady yes\n"
			}
			say, wait = say+"settling yes\n", time.Duration(vars.number("settle"))*time.Millisecond
		} else if over {
			wait = 0
		}
		if _, err := io.WriteString(output, say); err != nil {
			return err
		}
		if err := passTime(ctx, wait); err != nil || over {
			return err
		}
		say = ""
	}
}

// runInWords has the variables of a run that decide what it does.
func runInWords(session shellVars) string {
	vars := inputsOf(session["run_script"])
	vars["again"], vars["limit"], vars["back"] = session["again"], session["limit"], session["old"]
	back := inputsOf(session["back_script"])
	for name, value := range map[string]string{"stamp": vars["stamp"], "restore": back["restore"], "early": session["early_unit"]} {
		vars[name] = strconv.Itoa(min(len(value), 1))
	}
	words := vars["toplevel"]
	for name := range strings.FieldsSeq("again back confirm early fresh generation install limit no_check restore retracts rollback stamp surplus") {
		if value := vars[name]; value != "" && value != "0" {
			words += " " + name + "=" + value
		}
	}
	return words
}
