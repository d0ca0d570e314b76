package hosttest

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// Profile is a home-manager, nix-darwin or custom profile on a machine, as profile.sh of package script sees it.
type Profile struct {
	kind nodemap.ProfileKind
	// generations are the packages by number, and generation is the one that the link leads to; 0 without a link.
	generations map[int]string
	generation  int
	// Running is what home-manager or nix-darwin say that they have activated last.
	Running string
	// Active is the package whose activation has completed. It is empty while the profile is half activated. No script
	// prints it: only the oracle knows.
	Active string
	// NoUser says that the profile's user does not exist, and ReadOnly that no run can be recorded.
	NoUser, ReadOnly bool
	// stamps and Scripts are the deploy record and the activation script of each package.
	stamps, Scripts map[string]string
	Runs            []*ProfileRun
	// changes are the lines of its history.
	changes []string
}

// ProfileRun is an activation of a profile, with its rollback.
type ProfileRun struct {
	Number             int
	ID, Package, State string
	// Result and Open are the files of those names.
	Result, Open string
	log          []string
	// by is the node whose deploy has started it; nil for a stranger's.
	by *Node
}

// RivalPackage is what other people put into a profile.
const RivalPackage = "/nix/store/00000000000000000000000000000004-rival-profile"

// PackageOf is the store path of a version of a profile.
func PackageOf(profile, version string) string {
	return "/nix/store/" + strings.Repeat("0", 32) + "-" + profile + "-" + version
}

// AddProfile gives the machine a profile whose generations are these packages. The last one is active.
func (m *Machine) AddProfile(name string, kind nodemap.ProfileKind, packages ...string) *Profile {
	p := &Profile{kind: kind, generations: map[int]string{}, stamps: map[string]string{}, Scripts: map[string]string{}}
	for _, pkg := range packages {
		p.SwitchTo(pkg)
	}
	if m.Profiles == nil {
		m.Profiles = map[string]*Profile{}
	}
	m.Profiles[name] = p
	return p
}

func (p *Profile) linked() string { return p.generations[p.generation] }

func (p *Profile) newest() int {
	return slices.Max(append(slices.Collect(maps.Keys(p.generations)), 0))
}

// Set is nix-env --set, which reuses the newest generation if that has the package.
func (p *Profile) Set(pkg string) {
	p.generation = p.newest()
	if p.linked() != pkg {
		p.generation++
		p.generations[p.generation] = pkg
	}
}

// SwitchTo is a successful deploy by another tool.
func (p *Profile) SwitchTo(pkg string) {
	p.Set(pkg)
	p.Running, p.Active = pkg, pkg
}

// run returns the run with this number, or the last one for 0; nil if there is none.
func (p *Profile) run(number int) *ProfileRun {
	for _, r := range slices.Backward(p.Runs) {
		if number == 0 || r.Number == number {
			return r
		}
	}
	return nil
}

// cutRuns is what a reboot does to a profile.
func (p *Profile) cutRuns() {
	for _, r := range p.Runs {
		if r.State == "running" {
			r.State = "cut"
		}
	}
}

// BeginProfileRun is begin and supervise of profile.sh.
func (m *Machine) BeginProfileRun(by *Node, p *Profile, vars Vars) {
	r := &ProfileRun{Number: vars.number("number"), ID: vars["id"], Package: vars["package"], State: "running", by: by}
	p.Runs = append(p.Runs, r)
	before, old, newest := p.generation, p.linked(), p.newest()
	if vars["since"] != "" || vars.is("open") {
		r.Open = cmp.Or(vars["since"], fmt.Sprint(before, " ", old))
	}
	end := func(status, back string) {
		if (status == "0" && !vars.is("open")) || (status != "0" && vars["since"] == "") {
			r.Open = ""
		}
		r.State, r.Result = "ended", fmt.Sprint(p.generation, " ", status, " ", back)
	}
	p.changes = append(p.changes, fmt.Sprint("test ", before, " ", vars["change"]))
	m.attempt(p, r, r.Package, vars.number("chosen"), vars.seconds("seconds"), func(status string) {
		failed := p.generation
		endRollback := func(back string) {
			if failed > newest && failed != p.generation {
				delete(p.generations, failed)
			}
			end(status, back)
		}
		switch {
		case status == "0":
			p.changes = append(p.changes, fmt.Sprint("boot ", p.generation, " ", vars["change"]))
			record := r.Package + " rolled-back"
			if vars.number("chosen") == 0 {
				record, p.Scripts[r.Package] = r.Package, vars["activation"]
				maps.DeleteFunc(p.stamps, func(key, _ string) bool { return strings.HasSuffix(key, " rolled-back") })
			}
			p.stamps[record] = cmp.Or(vars["stamp"], p.stamps[record])
			end(status, "-")
		case failed == before:
			end(status, "-")
		case before == 0:
			r.log, p.generation = append(r.log, vars["going_back"]), 0
			endRollback(host.Removed)
		default:
			r.log = append(r.log, vars["going_back"])
			m.attempt(p, r, old, before, vars.seconds("seconds"), endRollback)
		}
	})
}

// attempt sets the link and activates a package, in the given generation or else in a new one. Unless the run is killed, it
// calls then with the exit status.
func (m *Machine) attempt(p *Profile, r *ProfileRun, pkg string, generation int, limit time.Duration, then func(status string)) {
	if generation == 0 {
		p.Set(pkg)
	} else {
		p.generation = generation
	}
	p.Active, r.log = "", append(r.log, "activating "+pkg+" "+Private)
	if r.by != nil {
		r.by.deeds |= didProfile
		r.by.activatedProfiles = append(r.by.activatedProfiles, p)
	}
	flaw, takes, status := m.Flaws[pkg], m.SwitchTime/4, "0"
	switch flaw {
	case FlawExits:
		status = "1"
	case FlawHangs:
		takes = 10 * time.Minute
	}
	if limit > 0 && takes > limit {
		takes, status = limit, host.Late
	}
	m.After(takes, func() {
		r.by.risks("the activation of " + pkg)
		if flaw == FlawKilled {
			r.State = "cut"
			return
		}
		// Somebody who has switched the profile meanwhile has the last word.
		if status == "0" && flaw != FlawIdle && p.linked() == pkg {
			p.Running, p.Active = pkg, pkg
		}
		then(status)
	})
}

// profileLocksOut reports whether an active profile keeps people from logging in.
func (m *Machine) profileLocksOut() bool {
	for _, p := range m.Profiles {
		if m.Flaws[p.Running] == FlawLocksOut {
			return true
		}
	}
	return false
}

// profileCall is a call of ask_profile.
type profileCall struct {
	name, user, verb string
	vars             Vars
}

// profileCallsOf takes the calls of ask_profile, and the functions in front of them, out of a script.
func profileCallsOf(script string) (calls []profileCall, rest string) {
	const call = "ask_profile '"
	begin := strings.Index(script, shell.Label+"profile/script/ask.sh")
	if begin < 0 {
		return nil, script
	}
	first := strings.Index(script, "\n"+call)
	if first < 0 {
		return nil, script
	}
	for rest = script[first+1:]; strings.HasPrefix(rest, call); {
		rest = strings.TrimPrefix(rest, "ask_profile ")
		var words [4]string
		for i := range words {
			words[i], rest = remotetest.Unquote(rest)
			rest = rest[1:] // a space, or the end of the line
		}
		calls = append(calls, profileCall{words[0], words[1], words[3], inputsOf(words[2])})
	}
	return calls, script[:begin] + rest
}

// answerProfile does what a verb of profile.sh does, and prints its answer.
func (m *Node) answerProfile(f *factLines, c profileCall) {
	var own factLines
	defer func() {
		f.say("profile-name", c.name)
		f.say("of-profile", strings.Split(own.String(), "\n")...)
	}()
	p, number := m.Profiles[c.name], c.vars.number("number")
	if p == nil {
		p = m.AddProfile(c.name, nodemap.ProfileKind(c.vars["kind"]))
	}
	if p.NoUser {
		own.WriteString("the host has no user " + c.user + "\n")
		return
	}
	switch c.verb {
	case "read", "prepare", "follow":
	case "begin":
		if p.ReadOnly {
			own.WriteString("unbegun yes\nmkdir: Read-only file system\n")
			return
		}
		if p.run(number) == nil {
			m.BeginProfileRun(m, p, c.vars)
		}
	case "keep":
		p.changes = append(p.changes, fmt.Sprint("kept ", p.generation, " ", c.vars["change"]))
		own.say("read", "yes")
		return
	case "match":
		p.stamps[strings.TrimSuffix(p.linked()+" "+c.vars["record"], " deployed")] += "\t" + c.vars["stamp"]
		return
	case "accept":
		p.run(number).Open = ""
		own.say("read", "yes")
		return
	default:
		panic("the host in memory does not know the verb " + c.verb + " of profile.sh")
	}
	if r := p.run(number); r != nil {
		own.say("run", fmt.Sprint(r.Number, " ", r.State, " ", r.ID, " ", r.Package))
		own.say("process", "7")
		own.say("result", r.Result)
		own.say("open", r.Open)
		if number > 0 {
			own.say("log", r.log[min(c.vars.number("seen"), len(r.log)):]...)
		}
	}
	p.describe(&own, c)
}

// describe is the function of that name in profile.sh.
func (p *Profile) describe(f *factLines, c profileCall) {
	f.say("link", cmp.Or(c.vars["link"], "/nix/var/nix/profiles/per-user/root/"+c.name))
	f.sayIf(p.generation > 0, "holds", fmt.Sprint(p.generation, " ", p.linked()))
	if p.kind != nodemap.ProfileCustom {
		f.say("running", p.Running)
		f.say("starts", p.linked())
	}
	f.say("stamp", p.stamps[p.linked()])
	f.say("rollback", p.stamps[p.linked()+" rolled-back"])
	script, known := p.Scripts[p.linked()]
	f.sayIf(known && p.linked() == c.vars["wanted"] && script != c.vars["activation"], "other-script", "yes")
	for _, number := range slices.Sorted(maps.Keys(p.generations)) {
		pkg := p.generations[number]
		f.sayIf(c.vars.is("history"), "past", fmt.Sprint(number, " ", 946000000+number, " ", pkg, " ", p.stamps[pkg]))
	}
	f.say("change", p.changes...)
	f.say("read", "yes")
}

// actOnProfile runs a script that has one call of ask_profile, with another verb than "read".
func (m *Node) actOnProfile(ctx context.Context, c profileCall, output io.Writer) error {
	if c.verb == "follow" {
		// The script waits up to a second. A longer wait spares the test hundreds of calls for an activation that hangs.
		wait := time.Second
		m.Update(func() {
			if len(m.agenda) > 0 {
				wait = min(20*time.Second, time.Until(m.agenda[0].at))
			}
		})
		if err := passTime(ctx, wait); err != nil {
			return err
		}
	}
	var f factLines
	seen := -1
	err := m.exchange(ctx, "profile "+c.verb+" "+c.name, func() error {
		if !strings.Contains(c.vars["change"], `"purpose":"watch"`) && c.verb != "match" { // these take no lock
			if err := m.takeHold(); err != nil {
				return err
			}
		}
		m.answerProfile(&f, c)
		f.WriteString(m.identified())
		seen = m.shows()
		return nil
	})
	if err != nil {
		return err
	}
	if c.verb != "accept" && c.verb != "keep" && c.verb != "match" {
		m.deliveredProfiles(ctx, seen, []profileCall{c})
	}
	_, err = io.WriteString(output, f.String())
	return err
}

// ProfileNamed is a profile of a node: "home" is home-manager's, "system" is nix-darwin's, and any other is a custom one.
func ProfileNamed(name string) nodemap.Profile {
	p := nodemap.Profile{Name: name, Kind: nodemap.ProfileCustom, Activate: "bin/start", Package: storepath.MustParse(PackageOf(name, "new"))}
	p.DrvPath = storepath.MustParse(p.Package.String() + ".drv")
	switch name {
	case "home":
		p.Kind, p.User, p.Activate = nodemap.ProfileHome, "alice", ""
	case nodemap.SystemProfile:
		p.Kind, p.User, p.Activate = nodemap.ProfileDarwin, nodemap.Root, ""
	}
	return p
}
