package cli

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/screen/explain"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

// A check without problems says so on standard output, and shows notes on standard error.
func TestShowChecked(t *testing.T) {
	one := explain.Node{Name: "web1", Connection: explain.Connection{User: "root", Address: "10.0.0.1", Port: "22", HostKey: "as pinned"}}
	two := explain.Node{Name: "db", Connection: explain.Connection{User: "joe", Address: "10.0.0.2", Port: "2222", Jumps: []string{"gw", "a@b:33"}, HostKey: "as saved in /f",
		Notes: []string{"db leads to 10.0.0.2 (HostName, options[0])", "a\x1bb"}}}
	stepping := one
	stepping.Steps = []explain.Item{{Part: steps.Before, Name: "out of the pool"}, {Part: steps.After, Name: "answers"}}
	alike := two
	alike.Notes, alike.Steps = nil, stepping.Steps[1:]
	for _, tt := range []struct {
		all       []explain.Node
		out, errs string
	}{
		{[]explain.Node{one}, `NODE  LOGIN          PORT  VIA  HOST KEY
web1  root@10.0.0.1  22    -    as pinned

1 node checked, no problems; no host was contacted
`, ""},
		{[]explain.Node{one, two}, `NODE  LOGIN          PORT  VIA         HOST KEY
web1  root@10.0.0.1  22    -           as pinned
db    joe@10.0.0.2   2222  gw, a@b:33  as saved in /f

2 nodes checked, no problems, 2 notes; no host was contacted
`, "deploy-ssh: db: note: db leads to 10.0.0.2 (HostName, options[0])\ndeploy-ssh: db: note: a\\x1bb\n"},
		{[]explain.Node{stepping, alike}, `NODE  LOGIN          PORT  VIA         HOST KEY
web1  root@10.0.0.1  22    -           as pinned
db    joe@10.0.0.2   2222  gw, a@b:33  as saved in /f

STEP (NOT RUN)   PART    NODES
out of the pool  before  web1
answers          after   web1, db

2 nodes checked, no problems; no host was contacted
`, ""},
	} {
		var out, errs bytes.Buffer
		if err := showChecked(Process{Stdout: &out, Stderr: &errs}, nil, tt.all, nil); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(tt.out, out.String()); diff != "" {
			t.Errorf("standard output (-want +got):\n%s", diff)
		}
		if diff := cmp.Diff(tt.errs, errs.String()); diff != "" {
			t.Errorf("standard error (-want +got):\n%s", diff)
		}
	}
}

func TestCheckNotesAnAcceptanceOfAllData(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes.web = node "web" // { deploy.acceptDangers = [ "state-directory" "unmount:/srv/my files" "firewall" ]; }; }`)
	f.says(t, "check", 0, `web: note: acceptDangers has "state-directory" without a subject`, "no problems, 1 note")
}
