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

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/host/session"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/command"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

//go:embed *.sh
var scriptFiles embed.FS

var scripts = shell.NewLibrary("profile/script", scriptFiles, command.Scripts)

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
	login, _ := s.Session.Login()
	vars := shell.Vars{"name": p.Name, "kind": p.Kind, "link": p.Link, "activation": p.Activate, "wanted": p.Package, "login": login, "history": false}
	maps.Copy(vars, more)
	return "ask_profile " + shell.Words(p.Name, cmp.Or(p.User, login), shell.Assign(vars), verb) + "\n"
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
	vars := shell.Vars{"stamp": p.Stamp(time.Now()), "open": p.HasSteps() && len(p.Node.After) > 0}
	login := s.bringUnderTimer(ctx, &e, vars)
	succeeded := s.Record.Add(e)
	if e.After == nil {
		return
	}
	s.noteSpecialisation(e.Before, *e.After)
	switch {
	case p.Here:
	case succeeded:
		s.Record.Add(record.LoggedIn{After: "the profile " + phase.Profile, Failure: login})
	case ctx.Err() == nil && login != nil:
		// A failed activation can lock people out too, and its rollback may not repair that.
		s.Record.Add(record.Quoted(s.Record.End().Reason))
		s.Record.Add(record.LoggedIn{After: "the failed activation of the profile " + phase.Profile, Failure: login})
	}
}

// bringUnderTimer fills in the event, and returns the failure of the test login. If the activation cuts the host off, the host
// brings the old generation back by itself.
func (s Profiles) bringUnderTimer(ctx context.Context, e *record.ProfileTaken, vars shell.Vars) (login *cause.Failure) {
	p, old := s.Record.Plan(), e.Target
	before := p.Host.ProfileNamed(old.Name)
	if old.Wanted, old.Chosen = before.Package, before.Generation; old.Chosen != 0 && e.Target.Difference != "" {
		back := s.runInputs(old, host.Profile{Package: e.Target.Wanted})
		maps.Copy(back, shell.Vars{"stamp": "", "open": false, "since": ""})
		undo := nodemap.Command{Words: []string{"/bin/sh", "-c", askFunction() + s.call(old.Profile, "undo", back)}}
		if err := s.StartTimer(ctx, nodemap.Step{Undo: undo}); err != nil {
			e.Before, e.Failure = before, s.Fail(ctx, err)
			return nil
		}
	}
	if e.ProfileRun = s.bring(ctx, e.Target, vars); e.Failure != nil || p.Here {
		return nil
	} else if e.After == nil {
		e.Failure = s.Fail(ctx, s.StopTimer(ctx))
		return nil
	}
	login = s.TestLogin(ctx)
	err := s.StopTimer(context.WithoutCancel(ctx))
	if !errors.Is(err, profile.ErrCutOff) {
		return cmp.Or(login, s.Fail(ctx, err))
	}
	back := s.bring(ctx, old, shell.Vars{"stamp": "", "open": false}) // waits for the timer's activation
	e.CutOff, e.Failure = true, back.Failure
	if e.After = back.After; !back.Started && back.Failure == nil {
		e.After = &back.Before
	}
	return s.TestLogin(ctx)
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
func (s Profiles) MatchScript(u job.RecordUpdate) string {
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
