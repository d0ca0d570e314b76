package vm

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nixlog"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// With each version of Nix a build shows how far it is, and only its error has the builder's output.
func TestBuildLog(t *testing.T) {
	tooltest.Slow(t)
	everyNix(t, func(t *testing.T, n nixOf) {
		seen := filepath.Join(t.TempDir(), "seen")
		ref := n.store.Flake(t, `{ top = system "top" { bad = system "bad-1.0" {
		  first = system "first" {};
		  args = [ "-c" "until [ -e `+seen+` ]; do /bin/sleep 0.1; done; printf 'no \\377 text\\n'; echo the reason; exit 3" ];
		}; }; }`)
		paths, err := n.run("nix", "eval", "--raw", ref+"#top", "--apply", `d: "${d.drvPath} ${d}"`)
		if err != nil {
			t.Fatal(err)
		}
		drv, out, _ := strings.Cut(paths, " ")
		var messages strings.Builder
		builder := flake.Builder{Runner: n, Roots: t.TempDir(), Limit: 2 * time.Minute, Stderr: &messages, Tracker: nixlog.NewTracker(func(s building.Status) {
			if s.Summary() == "1 of 3 built" && len(s.Running) == 1 && s.Running[0].Name == "bad-1.0" {
				_ = os.WriteFile(seen, nil, 0o644)
			}
		})}
		failed, err := builder.Build(t.Context(), []nodemap.Node{{Name: "a", DrvPath: storepath.MustParse(drv), Toplevel: storepath.MustParse(out)}})
		if err != nil || failed["a"] == nil {
			t.Fatalf("got %v, %v", failed, err)
		}
		if said := failed["a"].Error(); strings.Count(said, "> the reason") != 1 || strings.ContainsAny(said, "\x1b{") {
			t.Errorf("the error is %q", said)
		}
		if got := messages.String(); !strings.Contains(got, "building bad-1.0 failed\n") || strings.Contains(got, "the reason") || strings.Contains(got, ".drv") {
			t.Errorf("the messages are %q", got)
		}
	})
}
