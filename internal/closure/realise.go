package closure

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/binarycache"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed realise.sh
var realiseScript string

// maxArguments is how many bytes of paths go on the host's command line. Linux allows two million.
const maxArguments = 1_200_000

// serve is the usual way: the host fetches what it lacks, from the deployer's cache and from its own ones.
func (t *transfer) serve(ctx context.Context) error {
	switch err := t.host.lacksSignature(t.missing); {
	case err != nil:
		return err
	case t.host.untrusted != "":
		return whyNot{why: "the host's store does not trust the user " + t.host.untrusted}
	case t.host.noNix:
		return whyNot{why: "the host has no nix command"}
	case t.host.notLinux: // see ownport.sh
		return whyNot{why: "only Linux shows who holds a forwarded port"}
	case t.tunnel.refused != nil && !errors.As(t.tunnel.refused, new(*remote.Error)):
		return whyNot{why: t.tunnel.refused.Error()}
	}
	sent, patches := &t.sent, t.newPatcher(ctx)
	defer patches.report(sent)
	defer patches.stop()
	output := &nixOutput{redactor: redact.NewRedactor(t.cache.Token()), waits: t.job.Progress}
	defer t.meter(ctx, func() counts { return count(t.cache, output, patches) })()
	return t.retry(ctx, func() error {
		err := t.tunnel.refused
		if err == nil {
			err = t.realise(ctx, patches, output)
		}
		if errors.Is(err, errForeignPort) {
			return whyNot{why: err.Error()}
		}
		served := t.cache.Counts()
		sent.By, sent.FromHere = byCache, int(served.Paths)+patches.Paths
		sent.NarBytes, sent.WireBytes = served.NARBytes+patches.NarBytes, served.WireBytes+patches.wire.Load()
		if err == nil {
			sent.FromCaches = max(0, sent.Missing-sent.FromHere)
		}
		return err
	}, func(err error) bool {
		if !remote.IsLost(err) {
			t.job.Progress("trying again: " + err.Error())
		}
		return !remote.IsLost(err)
	})
}

// realise sends the patches, and has the host fetch what it lacks then. output receives what its Nix prints meanwhile.
func (t *transfer) realise(ctx context.Context, patches *patcher, output *nixOutput) error {
	h, job := guarded{t.h, t.tunnel.port}, t.job
	output.own = fmt.Sprintf("http://127.0.0.1:%d/", t.tunnel.port)
	substituters := append(slices.Clone(t.host.caches), output.own+t.cache.Token().Reveal())
	config := binarycache.Settings(substituters, []string{t.cache.PublicKey()}, t.tunnel.took)
	fetch := func(cue func() bool) error {
		script := t.fetchScript(config)
		script.Cue = cue
		err := runNix(ctx, h, job, script, output)
		if refused, ok := errors.AsType[*refusal](err); ok {
			return signatureHint(refused.said)
		}
		return err
	}
	// The session of the fetch opens during the measurement, so a fast link loses no time by it.
	if t.link.measuring() {
		if err := fetch(patches.ruledOut); !errors.Is(err, remote.ErrNotCued) {
			return cmp.Or(err, patches.begin(ctx)) // on a fast link, begin only counts the paths
		}
	}
	if err := patches.send(ctx, h, job, config, output); err != nil {
		return err
	}
	return fetch(nil)
}

// refusal is the error of a host that did not fetch everything, in its own words.
type refusal struct{ said string }

func (r *refusal) Error() string { return r.said }

// fetchScript has the host fetch what it lacks. config is settings of Nix, which name the caches. It fails
// when the host still lacks something.
func (t *transfer) fetchScript(config string) remote.Script {
	missing := strings.Join(t.host.missing, "\n")
	if len(missing) > maxArguments {
		missing = ""
	}
	return remote.Script{Doing: "fetching the closure on the host", Text: realiseText(t.job, missing, config)}
}

// runNix runs a script in which the host's Nix fetches paths. The host reads the script from standard input, so
// no command line shows its secrets. Its failure is a [*refusal].
func runNix(ctx context.Context, h Host, job Job, script remote.Script, output *nixOutput) error {
	output.begin()
	redacted := output.redactor.Writer(output)
	script.Output, script.Most, script.Timeout, script.Attended = redacted, -1, -1, true
	err := h.Run(ctx, script)
	_ = redacted.Close() // output accepts everything
	said := output.end()
	if failed, ok := errors.AsType[*remote.ExitError](err); ok {
		return job.refusal(said + "\n" + output.redactor.Text(failed.Words))
	}
	return err
}

func realiseText(job Job, missing, config string) string {
	return shell.Assign(shell.Vars{"toplevel": job.Toplevel, "roots": job.lines(), "missing": missing, "config": config}) + shell.WithoutComments(privateCache+keepFunctions+realiseScript)
}
