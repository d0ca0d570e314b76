// Package script deploys the profiles that a script activates: home-manager, nix-darwin, and the operator's own. It needs
// only a POSIX shell and Nix on the host, and root only to become another user.
package script

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/colleagues"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

//go:embed *.sh
var scriptFiles embed.FS

var scripts = shell.NewLibrary("profile/script", scriptFiles, command.Scripts, probe.Scripts)

// askFunction defines ask_profile.
func askFunction() string {
	return scripts.Program("ask.sh", shell.Vars{"profile_script": scripts.Program("profile.sh", nil)}).String()
}

// Profiles deploys those of one node.
type Profiles struct{ *profile.Work }

// Reading stands in front of a script that reads the host, which then also reads the job's profiles.
func (s Profiles) Reading(history bool) string {
	text := ""
	for _, p := range s.Record.Plan().Profiles() {
		text += s.call(p, "read", shell.Vars{"history": history})
	}
	if text == "" {
		return ""
	}
	return askFunction() + text
}

// call runs a verb of profile.sh.
func (s Profiles) call(p nodemap.Profile, verb string, more shell.Vars) string {
	return "ask_profile " + shell.Words(p.Name, s.user(p), s.variables(p, more), verb) + "\n"
}

// user is the one as whom profile.sh runs.
func (s Profiles) user(p nodemap.Profile) string {
	login, _ := s.Session.Login()
	return cmp.Or(p.User, login)
}

// variables are the assignments in front of profile.sh.
func (s Profiles) variables(p nodemap.Profile, more shell.Vars) string {
	login, _ := s.Session.Login()
	vars := shell.Vars{"name": p.Name, "kind": p.Kind, "link": p.Link, "activation": p.Activate, "wanted": p.Package, "login": login, "history": false}
	maps.Copy(vars, more)
	return shell.Assign(vars)
}

// ask runs a verb, and returns the profile as that has read it.
func (s Profiles) ask(ctx context.Context, p nodemap.Profile, verb string, vars shell.Vars) (host.Profile, error) {
	text := askFunction() + "${hold_id:+hold} || exit\n" + s.call(p, verb, vars) + probe.Identify
	h, err := s.Session.Reread(ctx, remote.Script{Doing: "activating the profile " + p.Name, Text: text})
	return h.ProfileNamed(p.Name), err
}

// Activate sets and activates the profile of the present phase.
func (s Profiles) Activate(ctx context.Context) {
	p, phase := s.Record.Plan(), s.Record.Phase()
	e := record.ProfileTaken{Target: p.Target(phase.Profile)}
	vars := shell.Vars{"stamp": p.Colleagues.Record(time.Now()), "open": p.HasSteps() && len(p.Node.After) > 0}
	guarded := s.bringGuarded(ctx, &e, vars)
	succeeded, login := s.Record.Add(e), guarded.Failure
	if e.After == nil {
		return
	}
	s.noteSpecialisation(e.Before, *e.After)
	switch {
	case p.Here:
	case succeeded:
		s.Record.Add(guarded.Event("the profile " + phase.Profile))
	case ctx.Err() == nil && login != nil:
		// A failed activation can lock people out too, and its rollback may not repair that.
		s.Record.Add(record.Quoted(s.Record.End().Reason))
		s.Record.Add(record.LoggedIn{After: "the failed activation of the profile " + phase.Profile, Failure: login})
	}
}

// bringGuarded fills in the event, and returns the test login after it. If the activation cuts the host off, the guard brings
// the old generation back.
func (s Profiles) bringGuarded(ctx context.Context, e *record.ProfileTaken, vars shell.Vars) (login record.GuardedLogin) {
	p, old := s.Record.Plan(), e.Target
	before := p.Host.ProfileNamed(old.Name)
	old.Wanted, old.Chosen = before.Package, before.Generation
	if e.Target.Difference.Exists() {
		if err := s.Guard.Protect(ctx, s.undoable(e.Target, old)); err != nil {
			e.Before, e.Failure = before, s.Fail(ctx, err)
			return login
		}
	}
	e.ProfileRun = s.bring(ctx, e.Target, vars)
	if e.Failure != nil || p.Here {
		return login
	}
	if e.After == nil { // we have activated nothing, so the guard must not undo that
		e.Failure = s.Fail(ctx, s.Guard.Settle(ctx))
		return login
	}
	login = s.Guard.TestLogin(ctx)
	if s.Record.Profiles().GuardHasUndone(old.Name) {
		back := s.bring(context.WithoutCancel(ctx), old, shell.Vars{"stamp": "", "open": false}) // this only reads, unless that undo has failed
		e.CutOff, e.Failure, e.After = true, back.Failure, back.After
		if !back.Started && back.Failure == nil {
			e.After = &back.Before
		}
	}
	return login
}

// undoLimit bounds the guard's wait for the old generation, unless activations have a limit of their own.
const undoLimit = 10 * time.Minute

// undoable describes the activation of a target for the guard. A profile's first generation has no undo.
func (s Profiles) undoable(target, old job.Target) activate.Undoable {
	back := s.runInputs(old, host.Profile{Package: target.Wanted})
	maps.Copy(back, shell.Vars{"stamp": "", "open": false, "since": ""})
	program := scripts.Program("guarded.sh", shell.Vars{
		"profile_script": scripts.Program("profile.sh", nil), "profile_name": old.Name, "profile_user": s.user(old.Profile),
		"to_read": s.variables(old.Profile, nil), "to_undo": s.variables(old.Profile, back),
		"undo_limit": command.Seconds(cmp.Or(s.Record.Plan().SwitchLimit(), undoLimit) + grace),
	})
	u := activate.Undoable{Kind: activate.ProfileActivation, Name: target.Name, Command: target.Activate, Busy: program.Call("is_activating").String()}
	if old.Chosen != 0 {
		u.Undo = program.Call("undo_activation").String()
	}
	return u
}

// noteSpecialisation says what has become of the specialisation that a home was running.
func (s Profiles) noteSpecialisation(before, after host.Profile) {
	switch name := before.Specialisation; {
	case name == "" || after.Run.Status != "0":
	case name == after.Specialisation:
		s.Record.Add(record.Note(fmt.Sprintf("the profile %s keeps its specialisation %q", after.Name, name)))
	default:
		s.Record.Add(record.Note(fmt.Sprintf("the profile %s no longer runs the specialisation %q", after.Name, name)))
	}
}

// Return puts a profile back to the generation of the target.
func (s Profiles) Return(ctx context.Context, old job.Target) {
	s.Record.Add(record.ProfileReturned{Target: old, ProfileRun: s.bring(ctx, old, shell.Vars{"stamp": "", "open": false})})
}

// Accept has the host note that the steps after the activations have succeeded.
func (s Profiles) Accept(ctx context.Context) {
	for _, open := range s.Record.Profiles().Open() {
		now, err := s.ask(ctx, s.Record.Plan().Target(open.Name).Profile, "accept", shell.Vars{"link": open.Link, "number": open.Run.Number})
		if err == nil && now.Unread != "" {
			err = message.Unexpected(errors.New(now.Unread))
		}
		s.Note("the next deploy activates the profile "+open.Name+" again, because the host could not record that this activation succeeded", err)
	}
}

// RecordKept adds a [host.ChangeKeeps] line to the history of each profile that a rollback has found restored.
func (s Profiles) RecordKept(ctx context.Context) {
	p := s.Record.Plan()
	for _, t := range p.Targets {
		if !t.Restored {
			continue
		}
		err := s.AddToHistory(ctx, t.Profile, p.ProfileChange(s.ID, t, p.Host.ProfileNamed(t.Name)))
		s.Note("the host could not add this run to its history, so give the next rollback its target with --to", err)
	}
}

// AddToHistory adds a [host.ChangeKeeps] line to the history of a profile.
func (s Profiles) AddToHistory(ctx context.Context, p nodemap.Profile, c host.Change) error {
	link := s.Record.Plan().Host.ProfileNamed(p.Name).Link
	now, err := s.ask(ctx, p, "keep", shell.Vars{"link": link, "change": c.JSON()})
	if err == nil && now.Unread != "" {
		err = message.Unexpected(errors.New(now.Unread))
	}
	return err
}

// MatchScript adds a match to one of a profile's deploy records.
func (s Profiles) MatchScript(u colleagues.Update) string {
	p := s.Record.Plan()
	vars := shell.Vars{"link": p.Host.ProfileNamed(u.Profile).Link, "record": u.Kind, "stamp": u.Line}
	return askFunction() + s.call(p.Target(u.Profile).Profile, "match", vars)
}

// loginTries is how often a fresh login is tried whose connection fails: an activation can restart sshd.
const loginTries = 5

// TestLogin is [profile.Work.Login] for any host.
func (s Profiles) TestLogin(ctx context.Context) *cause.Failure {
	script := session.Identifying(s.Session.Remote.Elevates())
	script.Attended = !script.AsLogin
	began, err := time.Now(), s.Session.Remote.RunAfterLogin(ctx, script)
	for try := 1; try < loginTries && remote.IsLost(err) && time.Since(began) < session.ReconnectLimit && wait.For(ctx, time.Second); try++ {
		err = s.Session.Remote.RunAfterLogin(ctx, script)
	}
	return s.Fail(ctx, err)
}
