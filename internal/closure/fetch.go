package closure

import (
	"context"
	"strings"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// mostArguments is how many paths go on the host's command line. Linux allows two million bytes.
const mostArguments = 5000

// fetch has the host fetch the wanted paths from the caches that config names. The missing ones may arrive with them. The
// error is a [*refusal] if the host then lacks any part of the job's closure.
func (t *transfer) fetch(ctx context.Context, missing []narinfo.NarInfo, wanted []string, config string, output *nixOutput) error {
	t.arrivals.restart(nil)
	defer t.arrivals.restart(missing)
	output.findStall = t.downloadStall
	text := program("fetch.sh", shell.Vars{
		"toplevel": t.job.Toplevel, "roots": t.job.lines(), "missing": pathLines(missing), "wanted": strings.Join(wanted, "\n"),
		"config": config, "ample": t.host.capacity.Ample(),
	})
	return t.runNix(ctx, remote.Script{Doing: "fetching the closure on the host", Text: text, Attended: true}, output)
}

// cacheLimits are the limits for a command that fetches these paths.
func (t *transfer) cacheLimits(paths []narinfo.NarInfo) downloadLimits {
	return t.host.capacity.ForCaches(lists.Map(paths, narSize))
}
