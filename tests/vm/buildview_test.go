package vm

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nixlog"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/screenshot"
)

var updatePictures = flag.Bool("update-pictures", false, "rewrite docs/pictures/build.svg")

// With each version of Nix, the live view of a build comes to look like the manual's picture.
func TestBuildView(t *testing.T) {
	tooltest.Slow(t)
	const picture = "../../docs/pictures/build.svg"
	everyNix(t, func(t *testing.T, n nixOf) {
		gate := filepath.Join(t.TempDir(), "gate")
		nodes := fleetToBuild(t, n, gate)
		var log strings.Builder
		text := &screen.Text{Err: &log, ErrWidth: 80, Board: &screen.Board{Colours: true}}
		var frame []string
		tracker := nixlog.NewTracker(func(s building.Status) {
			if s.Failure != nil {
				return // the picture is about the view, and the error has the paths of this test's store
			}
			_ = text.Handle(report.Record{Progress: new(report.BuildProgress(s, time.Now()))})
			isSilent := func(a building.Activity) bool { return a.Detail == "" }
			if frame == nil && len(s.Running) == 4 && !slices.ContainsFunc(s.Running, isSilent) && s.Failed == 1 {
				frame = text.Board.Lines(time.Now(), 12, false)
				_ = os.WriteFile(gate, nil, 0o644)
			}
		})
		builder := flake.Builder{Runner: n, Roots: t.TempDir(), Limit: 5 * time.Minute, Options: [][2]string{{"max-jobs", "4"}}, Tracker: tracker}
		if failed, err := builder.Build(t.Context(), nodes); err != nil || len(failed) != 1 {
			t.Fatalf("got %v, %v", failed, err)
		}
		output := "$ \x1b[1mdeploy-ssh build --max-jobs 4\x1b[0m\n" + log.String() + "\n" + strings.Join(frame, "\n") + "\n"
		drawn, err := screenshot.SVG(strings.ReplaceAll(output, "\n", "\r\n"), 80)
		if err == nil && *updatePictures {
			err = os.WriteFile(picture, []byte(drawn), 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
		committed, err := os.ReadFile(picture)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(timelessLines(string(committed)), timelessLines(drawn)); diff != "" {
			t.Errorf("(-picture +program); make pictures draws it again:\n%s", diff)
		}
	})
}

// fleetToBuild evaluates the nodes of testdata/builds.nix.
func fleetToBuild(t *testing.T, n nixOf, gate string) (nodes []nodemap.Node) {
	t.Helper()
	source, err := os.ReadFile("testdata/builds.nix")
	if err != nil {
		t.Fatal(err)
	}
	pace := 0
	if *updatePictures {
		pace = 7
	}
	ref := n.store.Flake(t, fmt.Sprintf(`{ nodes = (%s) { inherit system; gate = %q; pace = %d; }; }`, source, gate, pace))
	answer, err := n.run("nix", "eval", "--raw", ref+"#nodes", "--apply", `all: toString (map (n: [ n.name n.toplevel.drvPath n.toplevel ]) all)`)
	if err != nil {
		t.Fatal(err)
	}
	for words := range slices.Chunk(strings.Fields(answer), 3) {
		nodes = append(nodes, nodemap.Node{Name: words[0], DrvPath: storepath.MustParse(words[1]), Toplevel: storepath.MustParse(words[2])})
	}
	return nodes
}

// timelessLines are the lines of a picture without their markup, durations and order.
func timelessLines(picture string) []string {
	return slices.Sorted(strings.Lines(regexp.MustCompile(`<[^>]*>| +(\d+m)?\d+s\b`).ReplaceAllString(picture, "")))
}
