package question

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sourcegraph/conc"
	"github.com/sourcegraph/conc/iter"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

const (
	// mostOutput is how many bytes one answer may have.
	mostOutput = 1 << 20
	// mostWords is how much of the end of a command's standard error is kept.
	mostWords = 4 << 10
	// overtime is how long after its limit a command may still be dying.
	overtime = 7 * time.Second
	// deployerAtOnce bounds how many commands run at once on the deployer for one node.
	deployerAtOnce = 8
)

//go:embed *.sh
var scriptFiles embed.FS

var scripts = shell.NewLibrary("deploy/question", scriptFiles, command.Scripts)

// probe is a command that answers a question.
type probe struct {
	nodemap.Place
	// args are variables, each as NAME=VALUE, beside those that every command has.
	args  []string
	words []string
	limit time.Duration
	// system is the node's toplevel if the command names it by its variable; else empty.
	system string
	// here, if not nil, answers on the deployer in the place of a command.
	here func(context.Context) said
}

// needs are the store paths that the command names.
func (p probe) needs() []string {
	return command.StorePaths(p.Place, append([]string{p.system}, p.words...))
}

// texts are all that the command gets. A store path among its variables may be missing, but not unverified.
func (p probe) texts() []string { return slices.Concat(p.words, p.args, []string{p.system}) }

// text is the call that asks for it on a host. It is its identity, too.
func (p probe) text() string {
	words := append([]string{
		strings.Join(p.needs(), " "), strings.Join(command.StorePaths(p.Place, p.texts()), " "),
		command.Seconds(p.limit), p.As, command.Programs(p.Place),
	}, p.args...)
	return "question " + shell.Words(append(append(words, "--"), p.words...)...)
}

// said is what a command answered.
type said struct {
	status int
	output []byte
	// words is the end of its standard error.
	words string
	// err says why that is no whole answer.
	err error
	// isLate says that the command was ended at its time limit.
	isLate bool
	// isMasked says that the host has replaced a secret in the output.
	isMasked bool
}

// lacksProgram reports whether the shell could not start a program of the command.
func (s said) lacksProgram() bool {
	return s.status == 126 || s.status == 127 || notFound.MatchString(s.words)
}

// ran reports whether the command got to look at what it is about, even if it gave no whole answer.
func (s said) ran() bool { return !s.lacksProgram() && (s.err == nil || s.isLate || s.status != 0) }

var systemVariable = regexp.MustCompile(`\bDEPLOY_SYSTEM\b`)

// ask runs commands on the host and on the deployer, each distinct one once. The error is that of the connection.
func (a *Asker) ask(ctx context.Context, probes []probe) ([]said, error) {
	places, there, here := make([]int, len(probes)), []probe{}, []probe{}
	seen := map[string]int{}
	for i, p := range probes {
		// An answer from before the copy would be about a system that isn't there. The deployer may never get it.
		if !p.OnDeployer() && slices.ContainsFunc(p.words, systemVariable.MatchString) {
			p.system = a.Node.Toplevel.String()
		}
		// NixOS's steps are root's, also for a status without root: another user could get another answer.
		if !p.OnDeployer() && p.As == "" && !a.Node.NoSystem {
			p.As = nodemap.Root
		}
		list, key := &there, p.text()
		if p.OnDeployer() {
			list, key = &here, "deployer "+key
		}
		at, known := seen[key]
		if !known {
			at = len(*list)
			seen[key], *list = at, append(*list, p)
		}
		places[i] = at
	}
	var work conc.WaitGroup
	var fromHere []said
	work.Go(func() { fromHere = a.askDeployer(ctx, here) })
	fromThere, err := a.askHost(ctx, there)
	work.Wait()
	if err != nil {
		return nil, err
	}
	answers := make([]said, len(probes))
	for i, p := range probes {
		from := fromThere
		if p.OnDeployer() {
			from = fromHere
		}
		answers[i] = from[places[i]]
	}
	return answers, ctx.Err()
}

// askHost runs commands on the host, side by side.
func (a *Asker) askHost(ctx context.Context, probes []probe) ([]said, error) {
	if len(probes) == 0 {
		return nil, nil
	}
	var questions strings.Builder
	limit := time.Duration(0)
	for _, p := range probes {
		questions.WriteString(p.text() + "\n")
		limit = max(limit, p.limit)
	}
	var out bytes.Buffer
	err := a.Host.Run(ctx, remote.Script{
		Doing:   "reading facts and checks",
		Text:    a.script("/run", questions.String()),
		Output:  &out,
		Most:    int64(len(probes)) * (mostOutput + mostWords + 100),
		Timeout: limit + overtime + time.Minute,
	})
	if err != nil {
		return nil, err
	}
	answers, err := parse(out.Bytes(), probes)
	if err != nil {
		return nil, &remote.Error{Kind: remote.Noise, Doing: "reading facts and checks", Words: err.Error(), Printed: err.Error()}
	}
	return answers, nil
}

// script asks questions and keeps their answers in a folder of its own below scratch meanwhile.
func (a *Asker) script(scratch, questions string) string {
	vars := steps.Variables(a.Node, a.OldSystem)
	maps.Copy(vars, shell.Vars{
		"begin": scripts.Program("begin.sh", nil).String(), "questions": questions, "scratch": scratch,
		"most": mostOutput, "words": mostWords, "shows": a.Shows, "node_secrets": strings.Join(a.Node.SecretFiles(), " "),
	})
	return scripts.Program("ask.sh", vars).String()
}

// parse reads what the script prints.
func parse(text []byte, probes []probe) ([]said, error) {
	answers := make([]said, len(probes))
	for i, p := range probes {
		line, rest, whole := bytes.Cut(text, []byte("\n"))
		var status string
		var output, words int
		if n, err := fmt.Sscanf(string(line), "%s %d %d", &status, &output, &words); n != 3 || err != nil || !whole ||
			output < 0 || words < 0 || words > len(rest)-output {
			return nil, fmt.Errorf("answer %d of %d is not whole: %q", i+1, len(probes), steps.Short(string(line)))
		}
		s := said{output: rest[:output], words: string(rest[output : output+words])}
		text = rest[output+words:]
		var err error
		switch s.status, err = strconv.Atoi(status); {
		case output > mostOutput:
			s.err = fmt.Errorf("it prints more than %s", bytesize.Text(mostOutput))
		case status == "absent":
			s.err = fmt.Errorf("%w: %s", ErrNotCopied, s.words)
		case status == "masked":
			s.isMasked = true
		case status == "late":
			s.err, s.isLate = tooLate(p.limit, s.words), true
		case err != nil:
			s.err = message.Quoting("it didn't begin", orSilent(s.words))
		default:
			s.err = died(s.status, s.words)
		}
		answers[i] = s
	}
	if len(text) > 0 {
		return nil, fmt.Errorf("there is more than %d answers: %q", len(probes), steps.Short(string(text)))
	}
	return answers, nil
}

func tooLate(limit time.Duration, words string) error {
	return message.Quoting(fmt.Sprintf("it took longer than %v", limit), lastLines(words))
}

// notFound is how shells say that a program is missing. The status may be that of another command, as in
// zpool list | grep tank.
var notFound = regexp.MustCompile(`(?m)^\S*sh: ((line )?\d+: .+:|.+: command) not found$`)

// died returns the error of a command that could not run or was killed; nil for an answer of its own.
func died(status int, words string) error {
	switch {
	case said{status: status, words: words}.lacksProgram():
		return message.Quoting("it can't run", orSilent(words))
	case status > 128 && status <= 192:
		return message.Quoting(fmt.Sprintf("signal %d ended it", status-128), orSilent(words))
	}
	return nil
}

// askDeployer runs commands on the deployer, in the operator's environment.
func (a *Asker) askDeployer(ctx context.Context, probes []probe) []said {
	return iter.Mapper[probe, said]{MaxGoroutines: deployerAtOnce}.Map(probes, func(p *probe) said { return a.runHere(ctx, *p) })
}

func (a *Asker) runHere(ctx context.Context, p probe) said {
	late := fmt.Errorf("no answer within %v", p.limit)
	ctx, cancel := context.WithTimeoutCause(ctx, p.limit, late)
	defer cancel()
	for _, path := range p.needs() {
		if _, err := os.Stat(path); err != nil {
			return said{err: fmt.Errorf("%w: %s", ErrNotCopied, path)}
		}
	}
	if p.here != nil {
		return p.here(ctx)
	}
	local, err := command.OnDeployer(ctx, a.Local, p.Place, steps.Variables(a.Node, a.OldSystem), p.texts()...)
	if errors.As(err, new(*command.UnverifiedError)) {
		err = notBuilt{err}
	}
	if err != nil {
		return said{err: err}
	}
	result, err := local.Run(ctx, child.Command{
		Name: "/bin/sh", Args: append([]string{"-c", `"$@"`, "sh"}, p.words...), Env: p.args, Limit: input.Limit{Of: "an answer", Bytes: mostOutput},
	})
	s := said{output: result.Stdout, words: string(result.Stderr[max(0, len(result.Stderr)-mostWords):])}
	var failed *child.Error
	switch {
	case errors.As(err, new(*input.TooLarge)):
		s.err = fmt.Errorf("it prints more than %s", bytesize.Text(mostOutput))
	case err == nil:
		s.err = died(0, s.words)
	case errors.Is(context.Cause(ctx), late): // also if the time was up before the command had started
		s.err, s.isLate = tooLate(p.limit, s.words), true
	case errors.As(err, &failed) && failed.Cause == nil:
		s.status = failed.ExitCode
		s.err = died(s.status, s.words)
	default:
		s.err = err
	}
	return s
}

// notBuilt is an error of the deployer's store that a build can end. It counts as [ErrNotCopied].
type notBuilt struct{ error }

func (notBuilt) Is(target error) bool { return target == ErrNotCopied }

// valid refuses what no program can get.
func (p probe) valid() error {
	for _, text := range slices.Concat(p.words, p.args, p.Programs, []string{p.As}) {
		if strings.ContainsRune(text, 0) {
			return fmt.Errorf("%q contains a NUL", steps.Short(text))
		}
	}
	return nil
}
