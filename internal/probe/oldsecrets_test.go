package probe

import "testing"

func TestTimeOfOldSecrets(t *testing.T) {
	const old = "/run/deploy-ssh-secrets/.old"
	usual := example{
		files: tree{old + "/system": "/nix/store/old\n"},
		call:  `touch -d @1000 "$root` + old + `"; say_old_secrets_time`,
	}
	check(t, "oldsecrets.sh", usual, []example{
		{name: "nothing kept"},
		{name: "kept", files: tree{old + "/text/a": ""}, want: "old-secrets-time 1000"},
	})
}
