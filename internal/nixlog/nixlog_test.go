package nixlog

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
)

// TestBuildLog in tests/vm reads the logs of real versions of Nix.
const (
	compiling = `@nix {"action":"msg","level":3,"msg":"these 2 derivations will be built:"}
@nix {"action":"msg","level":3,"msg":"  /nix/store/a-linux-6.12.drv"}
@nix {"action":"msg","level":3,"msg":"  /nix/store/b-system.drv"}
@nix {"action":"start","fields":["/nix/store/a-linux-6.12.drv","",1,1],"id":1,"level":3,"type":105}
@nix {"action":"result","fields":["\u001b[31mwhy"],"id":1,"type":101}
`
	fetching = `@nix {"action":"msg","level":3,"msg":"these 2 paths will be fetched (0.01 MiB download, 0.02 MiB unpacked):"}
@nix {"action":"msg","level":3,"msg":"  /nix/store/c-small"}
@nix {"action":"msg","level":3,"msg":"  /nix/store/d-large"}
@nix {"action":"start","id":2,"level":4,"type":101}
@nix {"action":"result","fields":[900,900,0,0],"id":2,"type":105}
@nix {"action":"start","id":3,"type":103}
@nix {"action":"result","fields":[1,4,1,0],"id":3,"type":105}
@nix {"action":"result","fields":[101,9000],"id":3,"type":106}
@nix {"action":"start","id":4,"level":4,"type":101}
@nix {"action":"result","fields":[1000,5000,0,0],"id":4,"type":105}
@nix {"action":"result","fields":[2000,5000,0,0],"id":4,"type":105}
`
	// Determinate Nix starts a build, stops it while no slot is free, and starts it again.
	postponed = `@nix {"action":"start","fields":["/nix/store/a-linux-6.12.drv","",1,1],"id":9,"level":3,"type":105}
@nix {"action":"stop","id":9}
`
	failure = "error: Cannot build '/nix/store/a-linux-6.12.drv'."
	failing = compiling + `@nix {"action":"stop","id":1}` + "\n" + `@nix {"action":"msg","level":0,"msg":"` + failure
)

func TestWatch(t *testing.T) {
	const failed, tooLong = "building linux-6.12 failed\n", "(a line of more than 1.0 MB is left out)"
	for _, tt := range []struct {
		name, log              string
		logs                   bool
		meter, messages, words string
	}{
		{name: "build", log: compiling, meter: "0 of 2 built; linux-6.12, 25s | why"},
		{name: "download", log: fetching, meter: "1 of 2 fetched (2.0 kB of 9.0 kB)"},
		{name: "lock", log: `@nix {"action":"start","id":1,"level":1,"text":"waiting for lock","type":111}` + "\n", meter: "25s | waiting for lock"},
		{name: "failure", log: failing + `"}`, meter: "0 of 2 built", messages: failed, words: failure + "\n       last 1 log lines:\n       > why\n       For full logs, run:\n         nix log /nix/store/a-linux-6.12.drv"},
		{name: "postponed build", log: postponed + compiling, meter: "0 of 2 built; linux-6.12, 25s | why"},
		{name: "postponed failure", log: postponed + failing + `"}`, meter: "0 of 2 built", messages: failed, words: failure + "\n       last 1 log lines:\n       > why\n       For full logs, run:\n         nix log /nix/store/a-linux-6.12.drv"},
		{name: "a daemon's failure", log: failing + `\n Last 1 log lines:\n > why"}`, meter: "0 of 2 built", messages: failed, words: failure + "\n Last 1 log lines:\n > why"},
		{name: "with logs", log: failing + `"}`, meter: "0 of 2 built", logs: true, messages: "linux-6.12> why\n" + failed, words: failure},
		{name: "other text", log: "Killed", messages: "Killed\n", words: "Killed"},
		{name: "endless line", log: strings.Repeat("x", 2*maxText), messages: tooLong + "\n", words: tooLong},
	} {
		synctest.Test(t, func(t *testing.T) {
			var messages strings.Builder
			meter := ""
			tracker := NewTracker(func(s building.Status) {
				switch {
				case s.Ended || s.Compiles != nil:
				case len(s.Running) > 0:
					meter = s.Line(s.Running[0], time.Now())
				default:
					meter = s.Summary()
				}
			})
			words := Watcher{Messages: &messages, Logs: tt.logs, Tracker: tracker}.Watch(func(w io.Writer) {
				_, _ = io.WriteString(w, tt.log[:5])
				_, _ = io.WriteString(w, tt.log[5:])
				time.Sleep(25500 * time.Millisecond)
			})
			if meter != tt.meter || messages.String() != tt.messages || words != tt.words {
				t.Errorf("%s: meter %q, messages %q, words %q", tt.name, meter, &messages, words)
			}
		})
	}
}

func FuzzLog(f *testing.F) {
	f.Add(fetching+failing+"\"}\n", uint(70))
	f.Fuzz(func(t *testing.T, text string, cut uint) {
		cut %= uint(len(text)) + 1
		whole, split := newLog(Watcher{}), newLog(Watcher{})
		_, _ = io.WriteString(whole, text)
		_, _ = io.WriteString(split, text[:cut])
		split.status(time.Now())
		_, _ = io.WriteString(split, text[cut:])
		if whole.words.Text() != split.words.Text() {
			t.Errorf("whole %q, split %q", whole.words.Text(), split.words.Text())
		}
	})
}
