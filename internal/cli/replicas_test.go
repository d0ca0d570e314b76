package cli

import (
	"maps"
	"strings"
	"testing"
)

func TestMaxUnavailableInTheMapAndAsAFlag(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `let pair = limits: { rollout.maxUnavailable = limits; db1 = node "db1" // { tags = [ "db" ]; }; db2 = node "db2" // { tags = [ "db" ]; }; }; in {
		nodes = pair { db = "50%"; };
		typo = pair { dbs = 1; }; zero = pair { db = 0; }; word = pair { db = "abc"; }; tooMany = pair { db = "150%"; }; noTag = pair 1;
	}`)
	f.says(t, "explain db1", 0, `rollout\.maxUnavailable +db=50%`)
	f.says(t, "apply .#typo db1", 2, `rollout\.maxUnavailable: no node has the tag "dbs" \(known: db\)`)
	for _, bad := range []string{"zero", "word", "tooMany", "noTag"} {
		f.says(t, "check .#"+bad, 2, `rollout\.maxUnavailable`)
	}
	for _, verb := range []string{"apply", "plan", "rollback", "secrets"} {
		f.says(t, verb+" db1 --max-unavailable dbs=1", 2, `--max-unavailable: no node has the tag "dbs"`)
		f.says(t, verb+" db1 --max-unavailable db=0", 2, `at least 1`)
	}
	const warning = "maxUnavailable doesn't apply "
	f.expect(t, "apply db1 --target-host elsewhere.invalid", 1, warning+"with --target-host")
	f.env = append(f.env, "DEPLOY_CALLER=tofu apply")
	f.expect(t, "apply db1", 1, warning+"under OpenTofu")
}

// The tags of a hive's unselected nodes are only read for the limit, and their systems never.
func TestMaxUnavailableOverAHive(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, "{ }")
	hiveWith := func(tag string) string {
		return f.checkoutWith(t, `nodes.db.toplevel = abort "the other node";`, `colmenaHive = hive; nodes.rollout.maxUnavailable."`+tag+`" = 1;`,
			"nodes.web = {", "unused = {")
	}
	f.says(t, "plan "+hiveWith("us")+" --on alias --no-build", 2, `no node has the tag "us" \(known: eu\)`)
	if code, out, errs, contacted := f.run(t, nil, "plan "+hiveWith("eu")+" --on alias --no-build"); !contacted || strings.Contains(errs, "maxUnavailable") {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
}

func TestMaxUnavailableIsNoPartOfAFingerprint(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, "{ }")
	const tagged = `nodes.web = { tags = [ "web" ];`
	without := f.fingerprint(t, f.checkoutWith(t, "nodes.web = {", tagged))
	with := f.fingerprint(t, f.checkoutWith(t, "nodes.web = {", "nodes.rollout.maxUnavailable.web = 1; "+tagged))
	if !maps.Equal(with, without) {
		t.Errorf("with the limit: %v\nwithout: %v", with, without)
	}
}

func TestMaxUnavailableReadsTheProfilesOfOtherReplicas(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `let pair = profile: {
		rollout.maxUnavailable.db = 1;
		db1 = node "db1" // { tags = [ "db" ]; };
		db2 = node "db2" // { tags = [ "db" ]; profiles.app = profile; };
	}; in { nodes = pair { kind = "custom"; package = (node "app").toplevel; }; broken = pair (throw "no settings"); }`)
	for ref, warns := range map[string]bool{".#nodes": false, ".#broken": true} {
		code, out, errs, contacted := f.run(t, nil, "plan "+ref+" db1 --no-build")
		if !contacted || strings.Contains(errs, "can't read all profiles of db2") != warns {
			t.Errorf("%s: exit code %d\n%s%s", ref, code, out, errs)
		}
	}
}
