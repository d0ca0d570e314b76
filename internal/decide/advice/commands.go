package advice

import (
	"cmp"
	_ "embed"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Call is how the program was called, as far as commands may repeat it. With the zero value no command calls the program.
type Call struct {
	Verb string
	// Ref is the flake reference; empty if a command needs none.
	Ref     string
	Flags   []Flag
	NixArgs []string
	// Reaches says that other verbs find the same hosts with these arguments, and Repeats that the verb does the same
	// again. Retries says that --retry-failed then selects the failed nodes.
	Reaches, Repeats, Retries bool
	// LostSelection says that nodes were selected or excluded on standard input. Flags has no selection then, so a command must
	// name its nodes.
	LostSelection bool
	// InCI says that the next command may run on another machine, which has none of this one's reports.
	InCI bool
	// Assignments repeat settings that came from the environment, and Variables name those that may be secret.
	Assignments, Variables []string
	// Optional are the nodes that the run skips if their hosts are offline. A command that names one would require it.
	Optional []string
	// Bare, if not nil, reports whether a node's name can be an argument. Other nodes are selected with --on.
	Bare func(node string) bool
	// Caller is the command of a front-end that has made this call; people repeat that one.
	Caller string
	// Program, if not empty, takes the place of "deploy-ssh" in a command. It is shell text, and may begin with variables.
	Program string
	// NoMap says that --target-host alone leads to the host, so that only the verbs of [WithoutMap] reach it. Implied is the
	// node's name if no command has to give it.
	NoMap   bool
	Implied string
}

// Flag is a flag that was given, with the words that give it again.
type Flag struct {
	Name  string
	Words []string
}

var (
	// mapFlags decide which host a node means, and loginFlags how we get in.
	mapFlags      = []string{"impure", "ssh-config", "host-key-check", "target-host", "local", "sudo", "elevate", "override-input", "accept-flake-config", "offline"}
	passwordFlags = []string{"ask-password", "password-file"}
	loginFlags    = slices.Concat(mapFlags, passwordFlags, []string{"require-pins", "connect-timeout", "login-timeout", "keepalive-timeout", "command-timeout"})
	// statusFlags also decide what a host is compared with.
	statusFlags = slices.Concat(loginFlags, []string{"store-path", "no-secrets", "specialisation", "no-specialisation"})
)

func (c Call) filter(keep bool, names []string) Call {
	c.Flags = slices.DeleteFunc(slices.Clone(c.Flags), func(f Flag) bool { return slices.Contains(names, f.Name) != keep })
	return c
}

func (c Call) only(names ...string) Call    { return c.filter(true, names) }
func (c Call) without(names ...string) Call { return c.filter(false, names) }

// WithLostSelection returns the call of a run that has read a part of its selection from standard input.
func (c Call) WithLostSelection() Call {
	c.LostSelection, c.Retries = true, false
	return c.without("on", "exclude", "all")
}

// selecting is [Call.line] for arguments that select the nodes by themselves.
func (c Call) selecting(verb string, args ...string) string {
	c.LostSelection = false
	return c.line(verb, "", args...)
}

// selectsOnly reports whether the call has named this node and no other.
func (c Call) selectsOnly(node string) bool {
	selection := c.only("on", "exclude").Flags
	return len(selection) == 1 && slices.Equal(selection[0].Words, []string{"--on", node})
}

// line calls a verb on a node, with the call's arguments and more. Without a node, the flags select the nodes, and the line
// is empty if that selection is lost.
func (c Call) line(verb, node string, more ...string) string {
	if node == "" && c.LostSelection {
		return ""
	}
	words := []string{verb}
	if c.Ref != "" {
		words = append(words, c.Ref)
	}
	switch {
	case node == "" || node == c.Implied:
	case c.Bare != nil && c.Bare(node):
		words = append(words, node) // before the flags, because some of them would take it as their value
	default:
		more = slices.Concat([]string{"--on", node}, more)
	}
	for _, f := range c.Flags {
		words = append(words, f.Words...)
	}
	if verb == "exec" {
		for _, arg := range c.NixArgs {
			words = append(words, "--nix-arg="+arg)
		}
	} else if len(c.NixArgs) > 0 {
		more = slices.Concat(more, []string{"--"}, c.NixArgs)
	}
	command := []string{cmp.Or(c.Program, "deploy-ssh"), shell.Line(append(words, more...)...)}
	return strings.Join(slices.Concat(c.Assignments, command), " ")
}

// Locally ends a sentence with how to repeat the call on this machine, without ssh.
func (c Call) Locally() string {
	if !c.Repeats || c.LostSelection {
		return "add --local"
	}
	return "run:\n  " + c.without("all", "retry-failed").line(c.Verb, "", "--local")
}

// ApplyPlan is the command that deploys a saved plan, and treats its hosts as this call has.
func (c Call) ApplyPlan(file string) string {
	c = c.only(slices.Concat(loginFlags, []string{"skip-offline"})...)
	c.Ref, c.Flags = "", slices.Insert(c.Flags, 0, Flag{Name: "plan", Words: []string{"--plan", file}})
	return c.selecting("apply")
}

// command makes a command for a case. Its line is empty if it would not do what it says.
type command func(Case) report.Command

// onlyIf drops a command that does not fit the case.
func onlyIf(fits bool, made report.Command) report.Command {
	if !fits {
		return report.Command{}
	}
	return made
}

// other calls another verb on the node, with those of the call's flags that are named.
func (c Case) other(purpose, verb string, flags []string, more ...string) report.Command {
	if !c.Call.Reaches || (c.Call.NoMap && !slices.Contains(WithoutMap, verb)) {
		return report.Command{}
	}
	call := c.Call.only(flags...)
	if slices.Contains([]string{"apply", "plan", "rollback", "secrets", "status"}, verb) { // the others are useless without the host
		call = c.keepOptional(call)
	}
	return report.Command{Purpose: purpose, Line: call.line(verb, c.Node, more...)}
}

// keepOptional lets a call that names the node skip its host, as the run would have. One that may be cut off must answer.
func (c Case) keepOptional(call Call) Call {
	mayBeCutOff := c.Verdict == verdict.NoLogin || c.Verdict == verdict.Unknown
	if slices.Contains(call.Optional, c.Node) && !mayBeCutOff {
		call = call.without("skip-offline")
		call.Flags = append(call.Flags, Flag{Name: "skip-offline", Words: []string{"--skip-offline"}})
	}
	return call
}

// repeat calls the same verb again.
func (c Case) repeat(purpose string, more ...string) report.Command {
	call, node, which := c.Call.without("retry-failed"), "", []string{"--retry-failed"}
	switch {
	case call.Caller != "" && len(more) == 0:
		return report.Command{Purpose: purpose, Line: call.Caller}
	case !call.Repeats:
		return report.Command{}
	case c.Chosen > 0:
		// "The one before" may be another generation by now.
		call, node = call.without("on", "exclude", "all", "to"), cmp.Or(c.Selector, c.Node)
		which = []string{"--to", strconv.Itoa(c.Chosen)}
	case len(call.only("combined").Flags) > 0:
		which = nil // there is one node
	case !call.Retries, call.InCI, call.selectsOnly(c.Node):
		call, node, which = call.without("on", "exclude", "all"), cmp.Or(c.Selector, c.Node), nil
		call = c.keepOptional(call)
	}
	return report.Command{Purpose: purpose, Line: call.line(call.Verb, node, append(which, more...)...)}
}

func again(c Case) report.Command { return c.repeat(cmp.Or(c.retryPurpose, "again")) }

func later(c Case) report.Command { return c.repeat("later") }

func againAsking(c Case) report.Command {
	if len(c.Call.only("ask-password").Flags) > 0 { // it may be --ask-sudo-password, which means more
		return c.repeat("again")
	}
	c.Call = c.Call.without(passwordFlags...)
	return c.repeat("again", "--ask-password")
}

func againWithSudo(c Case) report.Command {
	c.Call = c.Call.without("sudo", "elevate")
	c.Call.Retries = false // the other failed nodes may log in as root, or lack sudo
	return c.repeat("again", "--sudo")
}

func reboot(c Case) report.Command {
	c.Call = c.Call.without("goal", "reboot", "confirm-timeout")
	c.Call.Retries = false // that would reboot the other failed nodes, too
	return c.repeat("reboot", "--reboot")
}

// rebootInstead starts the system by a reboot where a switch has failed. A goal that makes no boot entry must not become one that does.
func rebootInstead(c Case) report.Command {
	isOnlyTest := slices.ContainsFunc(c.Call.only("goal").Flags, func(f Flag) bool { return slices.Contains(f.Words, "test") })
	return onlyIf(!c.OnDeployer && !isOnlyTest, reboot(c))
}

// withFlag repeats the call for this node alone, with a flag in place of any earlier value. value is empty or begins with "=".
func withFlag(purpose, name, value string) command {
	return func(c Case) report.Command {
		c.Call = c.Call.without(name)
		c.Call.Retries = false
		return c.repeat(purpose, "--"+name+value)
	}
}

// goBackByReboot is for a host on which no switch runs.
func goBackByReboot(c Case) report.Command {
	c.Rebooted = !c.OnDeployer && !c.Call.forbidsReboot()
	return goBack(c)
}

func (c Call) forbidsReboot() bool {
	return slices.ContainsFunc(c.only("reboot").Flags, func(f Flag) bool { return slices.Contains(f.Words, "--reboot=never") })
}

// accept goes on despite failed units. The verb secrets has no such flag, and nothing to go on to.
func accept(c Case) report.Command {
	c.Call = c.Call.without("force") // with --reboot, it would reboot the host a second time
	// Nobody has looked at the units of the other failed nodes.
	return onlyIf(c.Call.Verb != "secrets", withFlag("accept", "accept-degraded", "")(c))
}

func removeKernels(c Case) report.Command {
	return onHost("make room", append([]string{"rm"}, strings.Fields(c.Cause.Subject)...)...)(c)
}

func clearBootVariable(c Case) report.Command {
	args := strings.Fields(c.Cause.Subject)
	for i, arg := range args {
		args[i] = strings.Trim(arg, "'")
	}
	return onHost("clear", args...)(c)
}

//go:embed restartsockets.sh
var restartSocketsScript string

func restartDeaf(c Case) report.Command {
	sockets := plainUnits(c.Sockets)
	script := strings.TrimSpace(shell.WithoutComments(restartSocketsScript))
	return onlyIf(len(sockets) > 0, onHost("restart", slices.Concat([]string{"sh", "-c", script, "sh"}, sockets)...)(c))
}

// longer is for a switch that is only slow. A limit of 0 would not do: a container has one then.
func longer(c Case) report.Command {
	c.Call = c.Call.without("switch-timeout")
	return c.repeat("longer", "--switch-timeout", "24h")
}

func explain(c Case) report.Command { return c.other("look", "explain", mapFlags) }

func status(c Case) report.Command {
	return c.other("look", "status", statusFlags)
}

func generations(c Case) report.Command {
	return c.other("history", "generations", loginFlags)
}

// goBack names the generation, so that a second paste doesn't go back further.
func goBack(c Case) report.Command {
	switch {
	case c.Back == 0 && (c.Profile != "" || c.Left):
		return generations(c)
	case c.Profile != "":
		c.Node += "." + c.Profile
		return c.other("go back", "rollback", slices.Concat(loginFlags, []string{"no-steps"}), "--to", strconv.Itoa(c.Back))
	case c.OldSecrets && c.Back > 0: // after a reboot, which the map may ask for, the host would get the new ones again
		return c.other("go back", "rollback", slices.Concat(loginFlags, []string{"no-steps"}), "--to", strconv.Itoa(c.Back), "--reboot=never")
	case !c.Left:
		return report.Command{}
	}
	more := []string{"--to", cmp.Or(c.BackCommit, strconv.Itoa(c.Back))}
	switch {
	case c.BackTo == nil:
	case *c.BackTo == "":
		more = append(more, "--no-specialisation")
	case unitName.MatchString(*c.BackTo): // the host must not write our advice
		more = append(more, "--specialisation="+*c.BackTo)
	}
	more = append(more, accepting(c.Losses)...)
	if c.Rebooted {
		more = append(more, "--reboot")
	} else if given := c.Call.only("reboot").Flags; len(given) > 0 && given[0].Words[0] != "--reboot" {
		more = append(more, given[0].Words...) // never or needed; the map may say always
	}
	return c.other("go back", "rollback", slices.Concat(loginFlags, []string{"no-steps", "no-secrets"}), more...)
}

func pull(c Case) report.Command {
	return onlyIf(c.Cause.Subject != "", report.Command{Purpose: "pull", Line: shell.Line("git", "-C", c.Cause.Subject, "pull")})
}

// overwrite is for this node alone, because nobody has seen what the other failed nodes run.
var overwrite = withFlag("replace", "overwrite", "")

func unlock(c Case) report.Command {
	return report.Command{Purpose: "unlock", Line: shell.Line("ssh-add", c.Cause.Subject)}
}

func protect(c Case) report.Command {
	return report.Command{Purpose: "protect", Line: shell.Line("chmod", "600", c.Cause.Subject)}
}

func onHost(purpose string, args ...string) command {
	return func(c Case) report.Command {
		more := []string{"--"}
		if c.Root {
			more = []string{"--root", "--"}
		}
		return c.other(purpose, "exec", loginFlags, append(more, args...)...)
	}
}

func logs(flags ...string) command {
	return func(c Case) report.Command {
		if len(c.Call.only("local").Flags) > 0 {
			c.Call.Bare = nil // with --local, logs takes every argument for a unit
		}
		return c.other("look", "logs", loginFlags, flags...)
	}
}

func makeRoom(c Case) report.Command { return c.other("make room", "gc", loginFlags) }

// dropGenerations asks first, because it keeps only the generations that the host needs, and nothing brings one back.
func dropGenerations(c Case) report.Command {
	return c.other("make room", "gc", loginFlags, "--keep-generations", "1", "--ask")
}

func log(c Case) report.Command {
	return onlyIf(logName.MatchString(c.Log), onHost("look", "tail", "-n", "50", c.Log)(c))
}

// mostUnits keeps the command of [journal] short.
const mostUnits = 10

func journal(c Case) report.Command {
	var units []string
	for _, unit := range c.Units[:min(len(c.Units), mostUnits)] {
		if short := shortUnit(unit); unitName.MatchString(short) {
			units = append(units, "-u", short)
		}
	}
	if container, inside := firstPlace(c.Units); units == nil && len(inside) > 0 {
		return containerJournal(c, container, inside)
	}
	if units == nil {
		return log(c)
	}
	return logs(units...)(c)
}

// backUp repeats the call with backups, unless it has asked for them already.
func backUp(c Case) report.Command {
	if len(c.Call.only("backup-extension").Flags) > 0 {
		return again(c)
	}
	return c.repeat("again", "--backup-extension", "backup")
}

// ForceRollback is the command that stops a hung switch of deploy-ssh on the node's host, and rolls back.
func ForceRollback(c Case) report.Command {
	if !c.Rollback {
		return c.other("go back", "rollback", loginFlags, "--force-unlock")
	}
	return withFlag("go back", "force-unlock", "")(c) // the switches of other hosts may be at work
}
