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
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed realise.sh
var realiseScript string

// maxArguments is how many bytes of paths go on the host's command line. Linux allows two million.
const maxArguments = 1_200_000

// realise sends the patches, and has the host fetch what it lacks then. output receives what its Nix prints meanwhile.
func (e Engine) realise(ctx context.Context, h Host, job Job, c *binarycache.Cache, t *tunnel, host preflight, patches *patcher, output *nixOutput) error {
	h = guarded{h, t.port}
	output.own = fmt.Sprintf("http://127.0.0.1:%d/", t.port)
	substituters := append(slices.Clone(host.caches), output.own+c.Token().Reveal())
	config := binarycache.Settings(substituters, []string{c.PublicKey()}, t.took)
	fetch := func(cue func() bool) error {
		script := fetchScript(job, host, config)
		script.Cue = cue
		err := runNix(ctx, h, job, script, output)
		if refused, ok := errors.AsType[*refusal](err); ok {
			return signatureHint(refused.said)
		}
		return err
	}
	// The session of the fetch opens during the measurement, so a fast link loses no time by it.
	if patches.link.measuring() {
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
func fetchScript(job Job, host preflight, config string) remote.Script {
	missing := strings.Join(host.missing, "\n")
	if len(missing) > maxArguments {
		missing = ""
	}
	return remote.Script{Doing: "fetching the closure on the host", Text: realiseText(job, missing, config)}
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
	var failed *remote.ExitError
	if errors.As(err, &failed) {
		return &refusal{cmp.Or(errorLines(said+"\n"+output.redactor.Text(failed.Words)), job.lacking())}
	}
	return err
}

func realiseText(job Job, missing, config string) string {
	return shell.Assign(shell.Vars{"toplevel": job.Toplevel, "roots": job.lines(), "missing": missing, "config": config}) + shell.WithoutComments(privateCache+keepFunctions+realiseScript)
}
