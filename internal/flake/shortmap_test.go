package flake

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// someConfigurations has one configuration that no map below names, and that must not be evaluated.
const someConfigurations = `nixosConfigurations = let of = name: { options = { }; config.system.build.toplevel = system name { }; }; in
	{ web = of "web"; db = of "db"; rollout = of "rollout"; broken = abort "not a node"; };`

func TestShortMap(t *testing.T) {
	store := nixtest.New(t)
	m, err := evaluate(t, store, `{ `+someConfigurations+` nodes = {
		defaults.ssh = { user = "ops"; port = 22022; };
		rollout.ask = true;
		recipients = [ "`+hostKey+`" ];
		order = [ "web" "db" "own" ];
		web = { host = "web.example"; ssh.port = 2222; };
		db.ssh.options = [ "Compression=yes" ];
		own = { host = "ssh://own.example:23"; toplevel = system "other" { }; };
	}; }`, "nodes", nil)
	if err == nil {
		m, err = settings.Complete(m, settings.Environment{})
	}
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, n := range m.Nodes {
		got = append(got, strings.Join(append([]string{n.SSH.User + "@" + n.Host, systemName(n)}, n.SSH.Options...), " "))
	}
	want := []string{"ops@web.example web Port=2222", "ops@db db Compression=yes Port=22022", "ops@own.example other Port=23"}
	if diff := cmp.Diff(want, got); diff != "" || !m.Rollout.Ask || len(m.Recipients) != 1 {
		t.Errorf("rollout %+v, recipients %q\n%s", m.Rollout, m.Recipients, diff)
	}
}

func systemName(n nodemap.Node) string {
	path := n.Toplevel.String()
	return path[strings.LastIndexByte(path, '-')+1:]
}

func TestWhichEntriesAreNodes(t *testing.T) {
	store := nixtest.New(t)
	for nodes, want := range map[string]string{
		`{ web = { }; }`:           "web=web",
		`[ { name = "db"; } ]`:     "db=db",
		`{ web.toplevel = null; }`: "web=web",
		`{ rollout.toplevel = system "a" { }; recipients.toplevel = system "b" { }; }`: "recipients=b rollout=a",
		`{ inherit (nixosConfigurations) rollout; web = { }; }`:                        "rollout=rollout web=web",
		`{ nodes.rollout = { }; }`:                                                     "rollout=rollout",
		`{ wbe = { }; }`:                                                               `no nixosConfigurations.wbe; did you mean "web"?`,
		`{ wbe.toplevel = null; }`:                                                     `no nixosConfigurations.wbe; did you mean "web"?`,
		`{ default.ssh.user = "ops"; web = { }; }`:                                     `did you mean "defaults"?`,
		`{ rollout.ask = true; }`:                                                      "broken= db=db rollout=rollout web=web",
	} {
		t.Run(nodes, func(t *testing.T) {
			// Without an attribute, a map that is mistaken for other data would deploy every configuration.
			ref := store.Flake(t, `rec { `+someConfigurations+` nodes = `+nodes+`; }`)
			m, err := Evaluator{Runner: store.Runner}.Evaluate(t.Context(), Request{Ref: ref})
			var got []string
			for _, n := range m.Nodes {
				got = append(got, n.Name+"="+systemName(n))
			}
			if (err != nil && !strings.Contains(err.Error(), want)) || (err == nil && strings.Join(got, " ") != want) {
				t.Errorf("got %q, %v; want %s", got, err, want)
			}
		})
	}
}

func TestFieldsWithStoredNames(t *testing.T) {
	store := nixtest.New(t)
	read := func(fields string) (nodemap.Map, error) {
		return evaluate(t, store, `{ nodes.web = { toplevel = system "web" { }; `+fields+` }; }`, "nodes", nil)
	}
	const written = `deploy = { autoRollback = true; confirmTimeout = "5m"; keepGenerations = 3; settleTime = "1s"; };
		after = [ { name = "a"; description = "<b>"; user = "ann"; run = "true"; autoRollback = true; check = { fact = "f"; user = "bob"; equals = { user = "<x>"; }; }; } ];
		duringReboot = [ { name = "b"; description = "c"; run = "true"; } ];
		facts.f = { run = "true"; user = "eve"; };
		secrets.user = { command = [ "true" ]; restartUnits = [ "a.service" ]; };`
	got, err := read(written)
	if err != nil {
		t.Fatal(err)
	}
	n := got.Nodes[0]
	step := n.After[0]
	want := []any{5 * time.Minute, "<b>", "ann", "bob", `{"user":"<x>"}`, "c", "eve", []string{"a.service"}}
	found := []any{n.Deploy.ConfirmTime(), step.Why, step.As, step.Check.As, string(step.Check.Is), n.DuringReboot[0].Why, n.Facts["f"].As, n.Secrets["user"].Restart}
	if diff := cmp.Diff(want, found); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	for stored, fields := range map[string]string{
		"goBack":  `deploy.goBack = true;`,
		"as":      `after = [ { name = "a"; run = "true"; as = "ann"; } ];`,
		"restart": `secrets.a = { command = [ "true" ]; restart = [ "a.service" ]; };`,
	} {
		if _, err := read(fields); err == nil || !strings.Contains(err.Error(), stored) {
			t.Errorf("a map may use the stored name %s: %v", stored, err)
		}
	}
}
