package releases

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/cli"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report/planfile"
)

// eachStored runs a test on each file of that name that a release's own program has written; see TestTakingOver.
func eachStored(t *testing.T, name string, test func(t *testing.T, text string)) {
	folders, _ := filepath.Glob("testdata/*")
	for _, folder := range folders {
		t.Run(filepath.Base(folder), func(t *testing.T) { test(t, read(t, filepath.Join(folder, name))) })
	}
}

// leaves are the values of a JSON text by their paths, without empty ones.
func leaves(path string, value gjson.Result, into map[string]string) map[string]string {
	if value.IsObject() || value.IsArray() {
		value.ForEach(func(key, part gjson.Result) bool { leaves(path+"."+key.String(), part, into); return true })
	} else if text := value.String(); text != "" && text != "false" && text != "0" {
		into[path] = text
	}
	return into
}

func jsonOf(t *testing.T, value any) gjson.Result {
	text, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return gjson.ParseBytes(text)
}

// moved renames the places of a plan of version 1 to today's.
var moved = strings.NewReplacer(".settings.hostKeys.0", ".ssh.hostKey", ".settings.user", ".ssh.user", ".settings.key", ".ssh.key",
	".settings.options", ".ssh.options", ".settings.elevate", ".elevate.0.program", ".settings.", ".")

func TestPlansOpenWhole(t *testing.T) {
	eachStored(t, "plan.json", func(t *testing.T, text string) {
		made := gjson.Get(text, "plan.created").Time()
		plan, err := planfile.Decode([]byte(text), made.Add(time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		now := leaves("", jsonOf(t, plan), map[string]string{})
		for path, value := range leaves("", gjson.Get(text, "plan"), map[string]string{}) {
			if got := now[moved.Replace(path)]; got != value {
				t.Errorf("%s is %q, and was stored as %q", path, got, value)
			}
		}
		if _, err := planfile.Decode([]byte(text), made.Add(planfile.MaxAge+time.Hour)); err == nil {
			t.Error("the plan never expires")
		}
	})
}

func TestHostHistoriesOpenWhole(t *testing.T) {
	files, _ := filepath.Glob("testdata/*/history.txt")
	if len(files) == 0 {
		t.Fatal("no release has a history")
	}
	for _, file := range files {
		for line := range strings.SplitSeq(strings.TrimSpace(read(t, file)), "\n") {
			h, err := host.Parse([]byte("change " + line + "\nobserved yes\n"))
			changes := slices.Concat(h.Changes, h.SecretFacts.Rotations)
			if err != nil || len(changes) != 1 {
				t.Fatalf("%s: %s is not read: %v", file, line, err)
			}
			change := changes[0]
			stored, ok := strings.CutPrefix(line, fmt.Sprintf("%s %d ", change.Step, change.Generation))
			diff := cmp.Diff(leaves("", gjson.Parse(stored), map[string]string{}), leaves("", jsonOf(t, change), map[string]string{}))
			if !ok || diff != "" {
				t.Errorf("%s: %s is read as %+v\n%s", file, line, change, diff)
			}
		}
	}
}

// The release has left this note on a host whose switch hung while sshd was down.
func TestRescueNoteOpensWhole(t *testing.T) {
	lines := strings.Split(strings.TrimSpace(read(t, "testdata/7c3ac4bd/rescue.txt")), "\n")
	h, err := host.Parse([]byte("rescue " + strings.Join(lines, "\nrescue ") + "\nobserved yes\n"))
	if err != nil || !h.Rescue.Stuck {
		t.Fatalf("read as %+v: %v", h.Rescue, err)
	}
	var stored []string
	for _, line := range lines {
		_, text, _ := strings.Cut(line, " ")
		stored = append(stored, text)
	}
	if diff := cmp.Diff(stored, append([]string{h.Rescue.Run + " " + h.Rescue.System}, h.Rescue.Events...)); diff != "" {
		t.Errorf("-stored +read:\n%s", diff)
	}
}

func TestReportsOpenWhole(t *testing.T) {
	eachStored(t, "report.jsonl", func(t *testing.T, text string) {
		dir := t.TempDir()
		write(t, filepath.Join(dir, "run-20261130T100000.000Z-1.jsonl"), text)
		report := func(args ...string) string {
			var out, errs bytes.Buffer
			if code := cli.Run(t.Context(), cli.Process{Args: append([]string{"report", "--report", dir}, args...), Stdout: &out, Stderr: &errs}); code != 0 {
				t.Fatalf("report %v: exit code %d\n%s", args, code, &errs)
			}
			return out.String()
		}
		records := func(text string) map[string]string {
			all := map[string]string{}
			for i, line := range strings.Split(text, "\n") {
				leaves(fmt.Sprint(i), gjson.Parse(line), all)
			}
			return all
		}
		_, stored, _ := strings.Cut(text, "\n") // the first line is the head
		if diff := cmp.Diff(records(stored), records(report("--json"))); diff != "" {
			t.Errorf("-stored +read:\n%s", diff)
		}
		for _, args := range [][]string{nil, {"--html", "-"}} {
			if shown := report(args...); !strings.Contains(shown, "switched") {
				t.Errorf("report %v lacks the verdict:\n%s", args, shown)
			}
		}
	})
}
