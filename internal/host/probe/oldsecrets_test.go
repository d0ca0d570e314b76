package probe

import "testing"

func TestAgeOfOldSecrets(t *testing.T) {
	const old = "/run/deploy-ssh-secrets/.old"
	usual := example{
		files: tree{old + "/system": "/nix/store/old\n"},
		call:  `date() { echo 1060; }; touch -d @1000 "$root` + old + `"; say_old_secrets_age`,
	}
	check(t, "oldsecrets.sh", usual, []example{
		{name: "nothing kept"},
		{name: "kept", files: tree{old + "/text/a": ""}, want: "old-secrets-age 60"},
	})
}
