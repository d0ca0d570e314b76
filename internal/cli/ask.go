package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

// asker decides whether a run shows its plan and asks first, and has the terminal on which it does. That is /dev/tty, so
// that standard input and output may be pipes.
type asker struct {
	// ask and yes are the flags of these names. set is nil for a verb without them.
	ask, yes bool
	set      *pflag.FlagSet

	// tty is nil if the run doesn't ask.
	tty *os.File
	// ifMapAsks opens the terminal for the map's rollout.ask; nil if a flag or the variable has decided.
	ifMapAsks func() error
}

// add adds the flags of the verbs that can show their plan first.
func (a *asker) add(flags *pflag.FlagSet) {
	a.set = flags
	flags.BoolVar(&a.ask, "ask", false, "show the plan and ask before changing anything (default: the map's rollout.ask, or "+settings.KeyAsk+")")
	flags.BoolVarP(&a.yes, "yes", "y", false, "don't ask, even if asking is the default")
}

func (a *asker) hasFlags() bool { return a.set != nil }

// asks reports whether the run shows its plan and waits for an answer.
func (a *asker) asks() bool { return a.tty != nil }

// declinedByFlag reports whether the command line has --yes or --ask=false.
func (a *asker) declinedByFlag() bool {
	return a.yes || (a.hasFlags() && a.set.Changed("ask") && !a.ask)
}

// declinesQuestions reports whether the user wants no question at all, not even in an emergency.
func (a *asker) declinesQuestions(p Process) bool {
	return a.declinedByFlag() || (!a.ask && p.getenv(settings.KeyAsk) == "0")
}

func (a *asker) close() { _ = a.tty.Close() }

// decide settles whether the run asks: by its flags, or else by the variable, or else by the map. It opens the terminal as
// soon as it knows, so that a run without one fails before it evaluates a system or contacts a host.
func (a *asker) decide(p Process, verb pipeline.Verb, goal job.Goal, hasSavedPlan bool) error {
	switch variable := p.getenv(settings.KeyAsk); {
	case a.ask && a.yes:
		return usageError{errors.New("--ask and --yes can't be used together")}
	case a.ask && !goal.ChangesHosts():
		return usageError{fmt.Errorf("--ask can't be used with --goal %s: there is nothing to confirm, because that goal doesn't change what hosts run or boot", goal)}
	case a.ask:
		return a.open(verb, "--ask: there is no terminal to ask on, so no host was contacted")
	case a.declinedByFlag() || verb == pipeline.Secrets || !goal.ChangesHosts():
	case hasSavedPlan || p.nested(): // somebody has already agreed: to the plan, or to the outer run
	case variable == "1":
		return a.openByDefault(p, verb, settings.KeyAsk+"=1")
	case variable == "":
		a.ifMapAsks = func() error { return a.openByDefault(p, verb, "the map's rollout.ask") }
	}
	return nil
}

// openByDefault opens the terminal for a run that asks without --ask. Some CI services give a job a terminal, on which
// the question would wait for ever.
func (a *asker) openByDefault(p Process, verb pipeline.Verb, source string) error {
	const text = "%s requires a confirmation, but %s, so no host was contacted\n  to continue without asking, add --yes"
	if p.deployer().InCI() {
		return fmt.Errorf(text, source, "this is a CI job (CI is set)")
	}
	return a.open(verb, fmt.Sprintf(text, source, "there is no terminal to ask on"))
}

// open opens the terminal, or fails with the given text.
func (a *asker) open(verb pipeline.Verb, failure string) (err error) {
	if a.tty, err = os.OpenFile("/dev/tty", os.O_RDWR, 0); err == nil {
		return nil
	}
	if verb == pipeline.Apply {
		failure += "\n  to review in a script: deploy-ssh plan --out FILE, then apply --plan FILE"
	}
	return errors.New(failure)
}

// nested reports whether a front-end, such as the OpenTofu module, or a step of another deploy has started the program.
func (p Process) nested() bool {
	// A step always has DEPLOY_OLD_SYSTEM, though it may be empty. A user's own script may well set DEPLOY_NODE.
	inStep := slices.ContainsFunc(p.Env, func(v string) bool { return strings.HasPrefix(v, "DEPLOY_OLD_SYSTEM=") })
	return inStep && p.getenv("DEPLOY_NODE") != "" || p.getenv(pipeline.CallerVariable) != ""
}

// askYes reports whether the answer is yes. The end of input and an interrupt are a no.
func askYes(ctx context.Context, tty *os.File, question string) bool {
	return askChoice(ctx, tty, question, "y/N") == "y"
}

// askChoice returns "y" for yes and "b" for build. Any other answer, the end of input and an interrupt give an empty string.
func askChoice(ctx context.Context, tty *os.File, question, choices string) string {
	discardInput(tty)
	fmt.Fprintf(tty, "\n%s [%s] ", question, choices)
	answer := make(chan string, 1)
	// Nothing ends a read of a terminal, so after a signal this stays behind until the program ends.
	go func() {
		line, _ := bufio.NewReader(tty).ReadString('\n')
		answer <- line
	}()
	var line string
	select {
	case line = <-answer:
	case <-ctx.Done():
	}
	word, entered := strings.CutSuffix(strings.ToLower(line), "\n")
	if !entered {
		fmt.Fprintln(tty)
	}
	if !entered || ctx.Err() != nil {
		return ""
	}
	return map[string]string{"y": "y", "yes": "y", "b": "b", "build": "b"}[strings.TrimSpace(word)]
}

// discardInput drops what was typed during the build: it can't be an answer to this plan.
func discardInput(tty *os.File) {
	fd := int(tty.Fd())
	before, err := term.MakeRaw(fd) // which makes half a line readable, too
	if err != nil {
		return
	}
	defer func() { _ = term.Restore(fd, before) }()
	if unix.SetNonblock(fd, true) != nil {
		return
	}
	defer func() { _ = unix.SetNonblock(fd, false) }()
	for buffer := make([]byte, 4096); ; {
		if n, _ := unix.Read(fd, buffer); n <= 0 {
			return
		}
	}
}
