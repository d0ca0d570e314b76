package elevate

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

const (
	// mostLines is how many of a program's last lines an error has.
	mostLines = 4
	// notAllowed and notFound are the exit statuses of a shell that can't start a program.
	notAllowed, notFound = 126, 127
)

// refusal says that a stage did not start its command: what happened, the program's own words, and what helps. Nothing
// but the advice depends on these words.
func (e *Elevator) refusal(stage int, how ending, status int, words string) *remote.Error {
	s, password := e.stages[stage], e.passwords[stage]
	caller, account := e.stages.Caller(stage, e.login), e.stages.Account(stage, e.login)
	if between, again := betweenQuestions(words); again && how == askedAgain {
		words = between
	}
	words = lastLines(e.redactor.Text(words))

	what := fmt.Sprintf("%s refused %s", s, caller)
	check := fmt.Sprintf("check the password from %s; it is tried only once per host\n"+
		"is the account locked? On the host: passwd -S %s; faillock --user %[2]s", password.From, account)
	if password.proven.Load() || password.retried.Load() {
		check = "the password worked earlier in this run, so the deploy may have changed or disabled it"
	}
	give := "pass --ask-password"
	if password.From != "" {
		give = password.From + " gave no password; give one"
	}
	give += adding(", or add", rule(s, caller, false))
	if e.triesAgent(stage) {
		give += "\nif the forwarded agent should be enough, check that ssh-add -l lists the key"
	}
	const expiry = "has the account or its password expired? On the host: chage -l "
	mentions := func(texts ...string) bool {
		return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(words, text) })
	}
	var advice string
	var known cause.Cause
	switch {
	case how == cutOff:
		what, advice = fmt.Sprintf("the connection ended while %s checked the password of %s", s.Program, account), "deploy-ssh tries a password only once, so run again"
	case how == barred:
		what, advice = "the host runs no command for "+caller, expiry+caller
	case how == stranger:
		what, words = "a different machine is answering now, so the password was not sent", ""
	case how == stalled:
		what = fmt.Sprintf("%s did not accept the password of %s within %v", s.Program, account, e.limit)
		advice = "deploy-ssh can't answer a second prompt, such as for a new password or a code\ntry it on the host: " + s.String() + trial(s)
	case how == askedAgain:
		what, advice = fmt.Sprintf("%s rejected the password of %s", s.Program, account), check
		known.Kind = cause.PasswordRejected
	case how == unanswered:
		what, words = fmt.Sprintf("%s wants the password of %s", s.Program, account), ""
		advice, known.Kind = give, cause.PasswordWanted
	case status == notFound:
		what, advice = "the host can't start "+s.Program, "choose another program in `elevate`"+adding(", or add", enabling[s.Program])
	case mentions("must have a tty"):
		advice = adding("add", fmt.Sprintf(`security.sudo.extraConfig = "Defaults:%s !requiretty";`, caller))
	case mentions("expired"):
		advice = expiry + account
	case status == notAllowed && s.Program == nodemap.Sudo: // security.sudo.execWheelOnly
		advice = adding("add", fmt.Sprintf(`users.users.%q.extraGroups = [ "wheel" ];`, caller))
	case mentions("not in the sudoers", "not allowed", "not permitted", "I can't do that"):
		advice = adding("add", rule(s, caller, !password.Text.IsZero()))
	case password.Text.IsZero():
		advice, known.Kind = give, cause.PasswordWanted
	default:
		known.Kind = cause.PasswordRejected
		advice = check + adding("\nif no rule allows it, add", rule(s, caller, true))
	}
	if how == exited {
		words = cmp.Or(words, fmt.Sprintf("exit status %d", status))
	}
	refusal := message.Of(message.Quoting(what, words))
	return &remote.Error{Kind: remote.ElevationRefused, Doing: "becoming root", Refusal: refusal, Words: strings.TrimSpace(refusal.Whole() + "\n" + advice), Known: known}
}

func trial(s nodemap.Stage) string {
	if s.Program == nodemap.Su {
		return " -c true"
	}
	return " true"
}

// adding is the advice to add a line, if there is one.
func adding(add, line string) string {
	if line == "" {
		return ""
	}
	return add + " this to the host's configuration:\n  " + line
}

// enabling are the lines that give a NixOS host a program. It always has su and run0.
var enabling = map[string]string{nodemap.Sudo: "security.sudo.enable = true;", nodemap.Doas: "security.doas.enable = true;"}

// rule is the line of a NixOS configuration that lets caller take a stage; empty if there is none to recommend.
func rule(s nodemap.Stage, caller string, withPassword bool) string {
	who := fmt.Sprintf("users = [ %q ]; runAs = %q;", caller, s.Target())
	switch s.Program {
	case nodemap.Sudo:
		command := `{ command = "/bin/sh"; options = [ "NOPASSWD" ]; }`
		if withPassword {
			command = `"/bin/sh"`
		}
		return fmt.Sprintf("security.sudo.extraRules = [ { %s commands = [ %s ]; } ]; # or security.sudo-rs", who, command)
	case nodemap.Doas:
		return fmt.Sprintf(`security.doas.extraRules = [ { %s cmd = "/bin/sh"; noPass = %t; } ];`, who, !withPassword)
	case nodemap.Run0:
		return fmt.Sprintf(`security.polkit = { enable = true; extraConfig = ''polkit.addRule(function (action, subject) { `+
			`if (action.id == "org.freedesktop.systemd1.manage-units" && subject.user == %q) return %q; });''; };`,
			caller, map[bool]string{true: "auth_self", false: "yes"}[withPassword])
	}
	return ""
}

// clutter matches colours, sudo's usual prompt, and the arguments of our own command where sudo quotes it.
var clutter = regexp.MustCompile(`\x1b\[[0-9;]*m|\[sudo\] password for \S+ |(/bin/sh) -c (?s:.*)(')`)

// lastLines returns the end of a program's output, without questions. sudo's lecture comes before its reason.
func lastLines(words string) string {
	words = clutter.ReplaceAllString(words, "$1$2")
	var lines []string
	for line := range strings.Lines(strings.ToValidUTF8(words, "�")) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasSuffix(line, ":") {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines[max(0, len(lines)-mostLines):], "\n")
}
