package probe

import (
	"os"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host/moves"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestSurveyOfMoves(t *testing.T) {
	const receipt = "/nix/var/deploy-ssh-moves/1"
	const copied = "module m\nfolder 1 2\nsystem old\nnew-system new\nfrom /var/lib/a b\nto /srv/b\nsource /var/lib/a b\ntarget /srv/b\nservices a.service b.service\nnamed\n"
	nothing := moves.Write{None: true}
	for name, c := range map[string]struct {
		later scripttest.Files
		find  string
		want  func(*moves.Copy)
	}{
		"no write": {want: func(*moves.Copy) {}},
		"on both sides": {later: scripttest.Files{"/srv/b/x/y": "", "/var/lib/a b/z": ""}, want: func(c *moves.Copy) {
			c.NewWrite, c.OldWrite = moves.Write{File: "/srv/b/x/y"}, moves.Write{File: "/var/lib/a b/z"}
		}},
		"an inner aside": {later: scripttest.Files{"/srv/b/.deploy-ssh-1/x": ""}, want: func(c *moves.Copy) { c.Asides = []string{"/srv/b/.deploy-ssh-1"} }},
		"a deleted one":  {later: scripttest.Files{"/var/lib/a b": scripttest.Absent}, want: func(*moves.Copy) {}},
		"one folder": {later: scripttest.Files{"/var/lib/a b": "-> /srv/b", "/srv/b/x": ""},
			want: func(c *moves.Copy) { c.IsOneFolder, c.NewWrite = true, moves.Write{File: "/srv/b/x"} }},
		"the search fails": {find: "exit 124", want: func(c *moves.Copy) { c.NewWrite, c.OldWrite = moves.Write{}, moves.Write{} }},
	} {
		scripttest.Each(t, name, func(t *testing.T, h *scripttest.Host) {
			h.Put(scripttest.Files{receipt: copied + "aside /srv/b/.deploy-ssh-1\n", receipt + ".new": "module torn\n", "/srv/b/old": "", "/var/lib/a b/old": ""})
			for file, age := range map[string]time.Duration{receipt: time.Minute, "/srv/b/old": time.Hour, "/var/lib/a b/old": time.Hour} {
				if err := os.Chtimes(h.Path(file), time.Time{}, time.Now().Add(-age)); err != nil {
					t.Fatal(err)
				}
			}
			h.Put(c.later)
			if c.find != "" {
				h.StandIn("find", c.find)
			}
			want := moves.Copy{
				Module: "m", From: "/var/lib/a b", To: "/srv/b", Source: "/var/lib/a b", Target: "/srv/b", Services: []string{"a.service", "b.service"},
				OldSystem: "old", NewSystem: "new", IsNamed: true, OldWrite: nothing, NewWrite: nothing,
			}
			c.want(&want)
			if diff := cmp.Diff([]moves.Copy{want}, moves.Survey(h.Output(Moves)).Copies); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestStopsAndOlderReceipts(t *testing.T) {
	scripttest.Each(t, "read", func(t *testing.T, h *scripttest.Host) {
		h.Put(scripttest.Files{
			"/nix/var/deploy-ssh-moves/1":       "folder 1 2\nsystem old\nunits 0  -\n", // as 0.15.0 has written it
			"/run/deploy-ssh-modules/m/stop":    "module m\ntoken 7\nsystem old\nnew-system new\n",
			"/run/deploy-ssh-modules/m/stopped": "a.service\nb.socket\na.service\n",
			"/run/deploy-ssh-modules/idle/x":    "",
		})
		records := moves.Survey(h.Output(script("moves.sh", nil) + "say_moves\n"))
		want := []moves.Stop{{Module: "m", Token: "7", Units: []string{"a.service", "b.socket"}, OldSystem: "old"}}
		if diff := cmp.Diff(want, records.Stops); diff != "" || len(records.InPlace()) > 0 {
			t.Errorf("%s\n%+v", diff, records.Copies)
		}
	})
}
