package hosttest

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// With DEPLOY_SSH_TRANSCRIPTS=DIR each site writes a transcript there: for each verb and node the records, the calls and
// the known untruths. The same program writes the same bytes, so diff -r shows what a change of the program changes.

// transcriptsOf counts the sites of each test.
var transcriptsOf = struct {
	sync.Mutex
	count map[string]int
}{count: map[string]int{}}

// transcriptOf returns a transcript that is written when the test ends; nil if none is wanted.
func transcriptOf(t testing.TB) *strings.Builder {
	dir := os.Getenv("DEPLOY_SSH_TRANSCRIPTS")
	if dir == "" {
		return nil
	}
	transcriptsOf.Lock()
	defer transcriptsOf.Unlock()
	name := regexp.MustCompile(`[^\w/-]+`).ReplaceAllString(t.Name(), "_")
	if transcriptsOf.count[name]++; transcriptsOf.count[name] > 1 {
		name += fmt.Sprint(".", transcriptsOf.count[name])
	}
	text := &strings.Builder{}
	t.Cleanup(func() {
		path := filepath.Join(dir, name+".txt")
		if text.Len() == 0 {
			return
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(normalised(text.String())), 0o644); err != nil {
			t.Fatal(err)
		}
	})
	return text
}

// accidents are what differs between two runs, and what takes its place.
var accidents = []struct {
	pattern *regexp.Regexp
	with    string
}{
	{regexp.MustCompile(regexp.QuoteMeta(os.TempDir()) + `/[^ "]*?/\d{3}/`), "/nix/store/"},
	{regexp.MustCompile(`/nix/store/0{30}\d\d-`), "/"},
	{regexp.MustCompile(`"time":"[^"]*",?`), ""},
	{regexp.MustCompile(`,"seconds":[\d.e-]+`), ""},
	{regexp.MustCompile(`20\d{6}T\d{6}-[0-9a-f]{8}`), "RUN"},
	{regexp.MustCompile(`stacktrace:(\\.|[^"\\])*`), "STACK"},
	{regexp.MustCompile(` in [\d.]+m?s\b`), " in TIME"},
}

func normalised(text string) string {
	for _, a := range accidents {
		text = a.pattern.ReplaceAllLiteralString(text, a.with)
	}
	return text
}

// Logf adds a line to the transcript.
func (s *Site) Logf(format string, args ...any) {
	if s.transcript != nil {
		fmt.Fprintf(s.transcript, format+"\n", args...)
	}
}

// transcribe adds a verb to the transcript. It goes node by node, because nodes that work side by side have no order.
func (s *Site) transcribe(nodes []nodemap.Node, records []report.Record, untruths map[string][]string) {
	if s.transcript == nil {
		return
	}
	lines := map[string][]string{}
	for _, r := range records {
		if r.Progress != nil && r.Progress.Verdict != "" {
			continue // only which node ends first decides whether there is one
		}
		line, err := json.Marshal(r)
		var kinds map[string]struct{ Node string }
		if err != nil || json.Unmarshal(line, &kinds) != nil {
			s.t.Fatalf("the record %s: %v", line, err)
		}
		for _, kind := range kinds {
			lines[kind.Node] = append(lines[kind.Node], string(line))
		}
	}
	s.Logf("\n== a verb%s", strings.Join(append([]string{""}, lines[""]...), "\n"))
	s.Mu.Lock()
	defer s.Mu.Unlock()
	for _, node := range nodes {
		s.Logf("-- %s", node.Name)
		for _, line := range lines[node.Name] {
			s.Logf("%s", line)
		}
		calls := s.NodeCalls[node.Name]
		for i, call := range calls {
			if i < 3 || slices.ContainsFunc(calls[i-3:i], func(c string) bool { return c != call }) { // a wait repeats its call
				s.Logf("call %s", call)
			}
		}
		for _, untruth := range untruths[node.Name] {
			s.Logf("UNTRUE %s", untruth)
		}
	}
}

// SkipTranscript is for a test whose records differ from run to run.
func (s *Site) SkipTranscript() { s.transcript = nil }
