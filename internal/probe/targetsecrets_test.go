package probe

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestMissingSecrets(t *testing.T) {
	const token, notes = "/run/deploy-ssh-secrets/token", "/run/deploy-ssh-secrets/.old"
	keptFor := func(system string) tree { return tree{notes + "/text/token": "", notes + "/system": system + "\n"} }
	check(t, "targetsecrets.sh", example{call: "say_target_secrets /nix/store/old " + token, units: units{"stopped.service": scripttest.Inactive}}, []example{
		{name: "missing", want: "missing-secret " + token},
		{name: "present", files: tree{token: ""}},
		{name: "kept for the target", files: keptFor("/nix/store/old")},
		{name: "kept for another system", files: keptFor("/nix/store/older"), want: "missing-secret " + token},
		{name: "refilled", files: tree{token: "", notes + "/refill": ""}, want: "unfinished-refill yes"},
		{name: "a running unit", files: tree{token: ""}, units: units{"a.service": ""}, want: "unit-state a.service active"},
	})
	check(t, "askmissing.sh", example{call: "secret_files='/var/key " + token + "'; say_missing_secrets"}, []example{
		{name: "one of two is missing", files: tree{token: ""}, want: "missing-secret /var/key"},
	})
}
