package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

func TestTimesAreMediansAndRatios(t *testing.T) {
	took := func(all ...time.Duration) (samples []sample) {
		for _, n := range all {
			samples = append(samples, sample{wall: n * time.Second})
		}
		return samples
	}
	var out strings.Builder
	printTimes(&out, []way{{name: "ours"}, {name: "theirs"}}, []row{
		{benchCase{file, 0}, [][]sample{took(9, 1, 2), took(4, 5, 3)}},
		{benchCase{service, 50 * time.Millisecond}, [][]sample{took(4, 2), took(2, 2)}},
	})
	want := `| changed | round trip | ours | theirs | ratio |
|---|---|---|---|---|
| a file | 0 ms | 2.00 s (1.00 to 9.00) | 4.00 s (3.00 to 5.00) | 0.50 |
| a service | 50 ms | 3.00 s (2.00 to 4.00) | 2.00 s (2.00 to 2.00) | 1.50 |
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// A module that no system imports would make every deploy a fast one.
func TestAWayThatDeploysNothingHasNoTime(t *testing.T) {
	b := bench{module: filepath.Join(t.TempDir(), "bench.nix"), rounds: 1, text: plainModule, proof: activated, sent: func() int64 { return 0 }}
	_, err := b.compare(t.Context(), benchCase{change: file}, []way{{"idle", []string{"true"}, []string{"sh", "-c"}}})
	if err == nil || !strings.Contains(err.Error(), "after idle a host lacks the edit") {
		t.Errorf("got the error %v", err)
	}
	if text, _ := os.ReadFile(b.module); !strings.Contains(string(text), `.text = "`+b.marks[file]+`"`) {
		t.Errorf("the module lacks the mark %q:\n%s", b.marks[file], text)
	}
}

func TestEditsOfAHive(t *testing.T) {
	marks := map[change]string{file: "1", service: "2", firstHost: "3"}
	result, err := nixtest.New(t).Runner.Run(t.Context(), child.Command{Name: "nix", Args: []string{"eval", "--raw", "--expr", `let
		of = name: ((` + hiveModule(marks) + `) { inherit name; pkgs = { }; nodes = { a = 0; b = 0; }; }).systemd.services.` + marked + `.environment;
	in toString (map (e: e.MARK + "," + e.FIRST) (map of [ "a" "b" ]))`}})
	if got, want := string(result.Stdout), "2,3 2,"+notFirst; got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
