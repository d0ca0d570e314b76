package cli

import "testing"

func TestValuesOfAutoRollback(t *testing.T) {
	f := newFleetOnPaper(t, `{
		nodes = { defaults.deploy.autoRollback = "unless-upgraded"; web = node "web"; db = node "db" // { deploy.autoRollback = true; }; };
		typo.web = node "web" // { deploy.autoRollback = "unless-updated"; };
	}`)
	f.says(t, "explain web", 0, `autoRollback +unless-upgraded +\S+ defaults.deploy`)
	f.says(t, "explain web --json", 0, `"autoRollback":\s*\{\s*"value":\s*"unless-upgraded"`)
	f.says(t, "explain db", 0, `autoRollback +true`)
	f.says(t, "explain --auto-rollback web", 0, `autoRollback +true +the command line`)
	f.says(t, "explain db --auto-rollback=unless-upgraded", 0, `autoRollback +unless-upgraded +the command line`)
	f.says(t, "apply --auto-rollback unless-upgraded", 2, `write --auto-rollback=unless-upgraded`)
	f.says(t, "apply --auto-rollback=maybe", 2, `true, false or unless-upgraded`)
	f.says(t, "list .#typo", 2, `unless-upgraded`)
}
