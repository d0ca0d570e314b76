package nixlog

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// The node web needs nginx-1, and db needs nothing but its system. TestBuildView in tests/vm has real versions of Nix.
func TestStatus(t *testing.T) { synctest.Test(t, testStatus) }

func testStatus(t *testing.T) {
	store := t.TempDir()
	out := func(name string) string { return filepath.Join(store, strings.Repeat("0", 32)+"-"+name) }
	drv := func(name string) string { return out(name) + ".drv" }
	for path, text := range map[string]string{drv("web"): `Derive([],[("` + drv("nginx-1") + `",["out"])]`, out("db"): "", out("web"): "", out("web.lock"): ""} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	event := func(format string, args ...any) string { return "@nix {" + fmt.Sprintf(format, args...) + "}\n" }
	say := func(text string) string { return event(`"action":"msg","msg":%q`, text) }
	start := func(id, kind int, subject, machine string) string {
		return event(`"action":"start","id":%d,"type":%d,"fields":[%q,%q]`, id, kind, subject, machine)
	}
	result := func(id, kind int, fields string) string {
		return event(`"action":"result","id":%d,"type":%d,"fields":[%s]`, id, kind, fields)
	}
	stop := func(id int) string { return event(`"action":"stop","id":%d`, id) }
	count := func(built, broken int) string { return result(9, resProgress, fmt.Sprintf("%d,3,0,%d", built, broken)) }
	list := say("these 3 derivations will be built:") + say("  "+drv("nginx-1")) + say("  "+drv("web")) + say("  "+drv("db")) + start(9, actBuilds, "", "")
	nginx, web, db := start(1, actBuild, drv("nginx-1"), ""), start(2, actBuild, drv("web"), ""), start(3, actBuild, drv("db"), "")
	bothSystems := nginx + count(1, 0) + stop(1) + web + db

	for _, tt := range []struct {
		name, log string
		here      bool
		want      string
	}{
		{name: "running", log: nginx + db + result(1, resPhase, `"checkPhase"`), want: "0 of 3 built; nginx-1 check; db; db waiting db; web waiting nginx-1"},
		{name: "a system stops", log: db + count(1, 0) + stop(3), want: "1 of 3 built; db ready; web waiting"},
		{name: "a system ends without a stop", log: nginx + db + count(1, 0), want: "1 of 3 built; nginx-1; db ready; web waiting nginx-1"},
		{name: "a system fails without a word", log: db + count(0, 1), want: "0 of 3 built, 1 failed; db failed db; web waiting"},
		{name: "a system is postponed", log: db + stop(3), want: "0 of 3 built; db waiting; web waiting"},
		{name: "one of two systems ends", log: bothSystems + count(2, 0), want: "2 of 3 built; web; db; db waiting db; web waiting web"},
		{name: "the store shows which", log: bothSystems + count(2, 0), here: true, want: "2 of 3 built; web; db ready; web waiting web"},
		{name: "one of two systems fails", log: bothSystems + count(2, 1), want: "2 of 3 built, 1 failed; db waiting; web waiting"},
		{
			name: "a package fails", log: nginx + db + count(0, 1) + say("error: builder for '"+drv("nginx-1")+"' failed") + stop(1),
			want: "0 of 3 built, 1 failed; db; db waiting db; web failed nginx-1",
		},
		{
			name: "a remote builder reports too",
			log:  start(4, actBuild, drv("nginx-1"), "ssh-ng://nix@big") + start(5, actBuilds, "", "") + nginx + result(1, resLogLine, `"cc"`) + result(5, resProgress, "1,1,0,0") + stop(1),
			want: "0 of 3 built; nginx-1 on big cc; db waiting; web waiting nginx-1",
		},
		{
			name: "only large copies have rows",
			log:  start(4, actCopyPath, out("small"), "") + start(5, actCopyPath, out("large"), "") + result(4, resProgress, "1,9") + result(5, resProgress, "1000000,20000000"),
			want: "0 of 3 built; large copy 1.0 MB of 20.0 MB; db waiting; web waiting",
		},
		{
			name: "unknown events", log: nginx + event(`"action":"new"`) + start(4, 10113, "", "") + result(1, 999, `{"a":[]}`) + result(9, resProgress, "null") + stop(77) + "@nix [\n",
			want: "0 of 3 built; nginx-1; db waiting; web waiting nginx-1",
		},
	} {
		var compiles []string
		w := Watcher{Here: tt.here, Wanted: map[string][]nodemap.Need{}, Tracker: NewTracker(func(s building.Status) { compiles = append(compiles, s.Compiles...) })}
		for _, name := range []string{"web", "db"} {
			w.Wanted[name] = append(w.Wanted[name], nodemap.Need{Path: storepath.MustParse(out(name)), DrvPath: storepath.MustParse(drv(name))})
		}
		l := newLog(w)
		_, _ = io.WriteString(l, list+tt.log)
		s := l.status(time.Now().Add(time.Second))
		parts := []string{s.Summary()}
		for _, a := range s.Running {
			parts = append(parts, building.Join(" ", a.Name, a.Phase, a.Where, a.Detail))
		}
		for _, name := range []string{"db", "web"} {
			n := s.Nodes[name]
			parts = append(parts, building.Join(" ", name, string(n.State), n.Build))
		}
		if got := strings.Join(parts, "; "); got != tt.want || fmt.Sprint(compiles) != "[nginx-1]" {
			t.Errorf("%s: compiles %v\n got %s\nwant %s", tt.name, compiles, got, tt.want)
		}
	}
}

func TestTrackerJoinsRuns(t *testing.T) {
	var got []string
	tracker := NewTracker(func(s building.Status) { got = append(got, fmt.Sprint(s.Summary(), s.Nodes)) })
	tracker.Set("a", building.Waiting)
	tracker.update(building.Status{Counts: building.Counts{Built: 2, ToBuild: 2}, Ended: true})
	tracker.Set("a", building.Ready)
	tracker.Set("b", building.Waiting)
	tracker.update(building.Status{Counts: building.Counts{Built: 1, ToBuild: 3}, Nodes: map[string]building.Node{"b": {State: building.Waiting, Build: "x"}}})
	if want := "3 of 5 builtmap[a:{ready } b:{waiting x}]"; len(got) != 1 || got[0] != want {
		t.Errorf("got %q, want only %q", got, want)
	}
}
