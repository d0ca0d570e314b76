package closure

import (
	"context"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// releaseLimit is short, because the node's result waits for it. A later deploy removes what is left.
const releaseLimit = 20 * time.Second

// Release describes the end of a deploy, for the garbage collector roots that it has made on its host.
type Release struct {
	// Job is the deploy's copy. It needs only Run if the deploy has copied nothing.
	Job Job
	// System is the toplevel that the deploy has brought; empty for none.
	System string
	// Lock is the id of the deploy under whose lock this one has worked.
	Lock string
	// KeepFor, if not empty, keeps the job's Needs until a later deploy with the same value replaces them.
	KeepFor string
	// Full says that the host's store has no room, so that what other deploys have left goes at once.
	Full bool
}

// Run removes the roots that nothing needs any more.
func (r Release) Run(ctx context.Context, h Surveyor) error {
	return h.Run(ctx, remote.Script{Doing: "removing garbage collector roots", Text: r.text(), Timeout: releaseLimit})
}

func (r Release) text() string {
	vars := shell.Vars{"run": r.Job.Run, "system": r.System, "own_lock": r.Lock, "full": r.Full, "copy": "", "keep_as": ""}
	if roots := r.Job.roots(); len(roots) > 0 {
		vars["copy"] = filepath.Base(roots[0])
	}
	if r.KeepFor != "" {
		vars["keep_as"] = fmt.Sprintf("%.8x", sha256.Sum256([]byte(r.KeepFor)))
	}
	return program("release.sh", vars)
}
