package cli

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

// A check without problems says so on standard output, and shows notes on standard error.
func TestShowChecked(t *testing.T) {
	one := explanation{Node: "web1", User: "root", Address: "10.0.0.1", Port: "22", HostKey: "as pinned"}
	two := explanation{Node: "db", User: "joe", Address: "10.0.0.2", Port: "2222", Jumps: []string{"gw", "a@b:33"}, HostKey: "as saved in /f",
		Notes: []string{"db leads to 10.0.0.2 (HostName, options[0])", "a\x1bb"}}
	stepping := one
	stepping.Steps = []explainedStep{{Part: steps.Before, Name: "out of the pool"}, {Part: steps.After, Name: "answers"}}
	alike := two
	alike.Notes, alike.Steps = nil, stepping.Steps[1:]
	for _, tt := range []struct {
		all       []explanation
		out, errs string
	}{
		{[]explanation{one}, `NODE  LOGIN          PORT  VIA  HOST KEY
web1  root@10.0.0.1  22    -    as pinned

1 node checked, no problems; no host was contacted
`, ""},
		{[]explanation{one, two}, `NODE  LOGIN          PORT  VIA         HOST KEY
web1  root@10.0.0.1  22    -           as pinned
db    joe@10.0.0.2   2222  gw, a@b:33  as saved in /f

2 nodes checked, no problems, 2 notes; no host was contacted
`, "deploy-ssh: db: note: db leads to 10.0.0.2 (HostName, options[0])\ndeploy-ssh: db: note: a\\x1bb\n"},
		{[]explanation{stepping, alike}, `NODE  LOGIN          PORT  VIA         HOST KEY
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

// An explanation shows the steps, secrets and modules of a node in their order, and where the map has them.
func TestExplainSteps(t *testing.T) {
	m, err := settings.Complete(nodemap.Map{Ref: ".#nodes",
		Steps: nodemap.Steps{After: []nodemap.Step{{Name: "enabled", Run: nodemap.Command{Words: []string{"./pool", "enable"}}, Place: nodemap.Place{On: "deployer"}}}},
		Nodes: []nodemap.Node{{Name: "web",
			After:   []nodemap.Step{{Name: "answers", Why: "people wait", When: &nodemap.Check{Name: "is a web host", Run: nodemap.Command{Script: "true"}}, Check: &nodemap.Check{Port: 80}}},
			Facts:   map[string]nodemap.Fact{"pool": {Run: nodemap.Command{Script: "zpool list"}}},
			Secrets: map[string]nodemap.Secret{"tls": {Source: nodemap.Source{Command: []string{"pass", "tls"}}}},
			Modules: []nodemap.Module{{Name: "postgres", Version: "1.0", Place: "nodes.web.modules.postgres", Secrets: map[string]nodemap.Secret{
				"db": {Source: nodemap.Source{Secret: "tls"}, Owner: "postgres", Restart: []string{"postgresql.service"}},
			}}},
		}},
	}, settings.Environment{})
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	web := explanation{Steps: explainSteps(m.Nodes[0]), Facts: explainFacts(m.Nodes[0]), Secrets: explainSecrets(m.Nodes[0]), Modules: explainModules(m.Nodes[0])}
	web.printSteps(&out)
	web.printSecrets(&out)
	const want = `  step after the activation: answers
    why    people wait
    when   is a web host
    check  port 80 is open
    from   .#nodes nodes.web.after[0]
  step after the activation: enabled
    does   ./pool enable (on the deployer)
    from   .#nodes defaults.after[0]
  fact pool
    from   .#nodes nodes.web.facts
  secret db
    is     the secret "tls"
    access postgres:root 0400
    then   restart postgresql.service
    from   .#nodes nodes.web.modules.postgres.secrets
  secret tls
    is     the command pass tls
    access root:root 0400
    from   .#nodes nodes.web.secrets
  module postgres 1.0
    from   .#nodes nodes.web.modules.postgres
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}
