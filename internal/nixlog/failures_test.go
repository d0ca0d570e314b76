package nixlog

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

func TestFailuresAreReportedOnce(t *testing.T) {
	const shop, browser = "/nix/store/00000000000000000000000000000000-shop-2.0.drv", "/nix/store/00000000000000000000000000000000-browser-141.drv"
	event := func(format string, args ...any) string { return "@nix {" + fmt.Sprintf(format, args...) + "}\n" }
	say := func(text string) string { return event(`"action":"msg","msg":%q`, text) }
	start := func(id int, drv string) string {
		return event(`"action":"start","id":%d,"type":105,"fields":[%q]`, id, drv) + event(`"action":"result","id":%d,"type":101,"fields":["why"]`, id)
	}
	list := say("these 2 derivations will be built:") + say("  "+shop) + say("  "+browser) + event(`"action":"start","id":9,"type":104`)
	both := list + start(1, shop) + start(2, browser)
	counted := event(`"action":"result","id":9,"type":105,"fields":[0,2,1,1]`) + event(`"action":"stop","id":1`)
	fetching := say("this path will be fetched:") + say("  /nix/store/00000000000000000000000000000000-font") + list +
		event(`"action":"start","id":8,"type":103`) + event(`"action":"result","id":8,"type":105,"fields":[0,1,1,0]`)
	const (
		failed = "error: builder for '" + shop + "' failed"
		lines  = indent + "last 1 log lines:" + indent + "> why"
		there  = "ssh big nix-store -l " + shop
	)
	for _, tt := range []struct {
		name, log, runThere string
		logs                bool
		want                string
		// early says that the failure is reported while Nix runs.
		early bool
	}{
		{name: "beside a build", log: both + counted + say(failed), want: failed + lines + hint("nix log "+shop), early: true},
		{name: "held back by Nix", log: both + counted, want: failed + lines + hint("nix log "+shop), early: true},
		{name: "the last build", log: list + start(1, shop) + counted + say(failed), want: failed + lines + hint("nix log "+shop)},
		{name: "beside a small download", log: fetching + start(1, shop) + counted + say(failed), want: failed + lines + hint("nix log "+shop), early: true},
		{name: "with all output shown", log: both + counted + say(failed), logs: true, want: failed, early: true},
		{name: "elsewhere", log: both + counted + say(failed), runThere: "ssh big", want: failed + lines + hint(there), early: true},
		{
			name: "a daemon elsewhere", log: both + counted + say(failed+lines+hint("nix log "+shop)), runThere: "ssh big",
			want: failed + lines + hint(there), early: true,
		},
		{
			name: "an older daemon elsewhere", log: both + counted + say(failed+lines+indent+"For full logs, run 'nix log "+shop+"'."), runThere: "ssh big",
			want: failed + lines + hint(there), early: true,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			var got []building.Status
			w := Watcher{RunThere: tt.runThere, Logs: tt.logs, Tracker: NewTracker(func(s building.Status) {
				if s.Failure != nil {
					got = append(got, s)
				}
			})}
			w.Wanted = map[string][]nodemap.Need{"web": {{DrvPath: storepath.MustParse(shop)}}, "db": {{DrvPath: storepath.MustParse(browser)}}}
			w.Watch(func(log io.Writer) {
				_, _ = io.WriteString(log, tt.log)
				time.Sleep(time.Minute + time.Millisecond)
			})
			if len(got) != 1 {
				t.Fatalf("%s: got %d failures", tt.name, len(got))
			}
			if f := got[0].Failure; f.Error != tt.want || f.Log != "why" || fmt.Sprint(f.Nodes) != "[web]" || got[0].Ended == tt.early {
				t.Errorf("%s: ended %v, %+v", tt.name, got[0].Ended, *f)
			}
		})
	}
}

func TestNoCommandForAnythingButAStorePath(t *testing.T) {
	a := &activity{derivation: "--help.drv"}
	got := newLog(Watcher{RunThere: "ssh big"}).explain(a, "error: x"+indent+"last 1 log lines:"+indent+"> why"+hint("nix log --help.drv"))
	if strings.Contains(got, "--help") {
		t.Errorf("got %s", got)
	}
}
