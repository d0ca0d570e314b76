package cli

import (
	"regexp"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestEntryWhoseHostHasLeftTheHive(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	const why = `colmenaHive has no node mail; rename or remove`
	f := fleetWithOtherMap(t, "colmenaHive", `nodes = { web.dependsOn = [ "mail" ]; db = { }; mail = { ssh.port = 22; secrets.token.restartUnits = [ "app.service" ]; }; };`)
	f.says(t, "check", 2, why)
	f.says(t, "check web", 0, `1 node checked`)
	f.says(t, "build db", 0, `1 node built`)
	f.says(t, "build .#colmenaHive", 1, why, `2 of 3 nodes built`)
	for _, verb := range []string{"apply mail", "plan mail", "status mail", "rollback mail", "exec mail -- true"} {
		f.says(t, verb, 1, `has no node mail`)
	}
	// Without its defaults, every host would be deployed with other settings.
	fleetWithOtherMap(t, "colmenaHive", `nodes.defualts.ssh.port = 22;`).says(t, "explain web", 2, `did you mean "defaults"`)
}

func TestWhereASystemComesFrom(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	f := fleetWithOtherMap(t, "colmenaHive", `nodes = { web = { }; spare = { }; };`)
	const note = `web: the system comes from \.#colmenaHive; nixosConfigurations has one too`
	f.says(t, "explain web", 0, note)
	f.says(t, "explain db spare", 0, `db.invalid`)
	f.lacks(t, "explain db spare", "comes from")
	f.lacks(t, "list", "comes from")
	if _, out, errs, _ := f.run(t, nil, "plan web"); !regexp.MustCompile(note).MatchString(out + errs) {
		t.Errorf("plan doesn't say it:\n%s%s", out, errs)
	}
	fleetWithOtherMap(t, "colmenaHive", `nodes = [ { name = "web"; } ];`).says(t, "explain web", 0, `come from \.#nodes, not from \.#colmenaHive`)
}
