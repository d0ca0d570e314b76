package schema

import (
	"fmt"
	"strings"
	"testing"
)

// Each mistake with a secret gets one sentence, which never has the secret.
func TestSecrets(t *testing.T) {
	for secrets, want := range map[string]string{
		`"db":{"age":"/a"}`: "",
		`"db":{"command":["pass","show","db"],"owner":"postgres"}`: "",
		`"db":"hunter2"`:                      "secrets.db: got a string, which anyone could read in the Nix store, but expected a secret, such as",
		`"db":{}`:                             "secrets.db: got nothing, but expected one of `age`, `command`, `file` and `secret`",
		`"db":{"age":"/a","file":"/b"}`:       "secrets.db: got `age`, `file`, but expected one of",
		`"db":{"text":null}`:                  `secrets.db.text: unknown field "text"`,
		`"db":{"age":"/a","mode":400}`:        `secrets.db.mode: got the number 400, but expected a string: three or four octal digits, such as 0644; write "400"`,
		`"db":{"age":"/a","owner":1000}`:      `secrets.db.owner: got the number 1000, but expected a string: the name or number of a user or group on the host; write "1000"`,
		`"db":{"command":"pass show db"}`:     `secrets.db.command: got the string "pass show db", but expected a list, as in [ "pass" "show" "db" ]`,
		`"db":{"secret":"hunter 2"}`:          `secrets.db.secret: expected the name of a secret, such as`,
		`"a/b":{"age":"/a"}`:                  `secrets."a/b": "a/b": expected a name of letters, digits`,
		`"db":{"file":{"$nix":"a Nix path"}}`: `secrets.db.file: got a Nix path, but expected a string: a path on the deployer, outside the Nix store`,
		`"db":{"file":{"$nix":"a file in the Nix store, where all users can read it"}}`: `secrets.db.file: got a file in the Nix store, where all users can read it, but expected`,
		`"db":{"$nix":"a Nix path"}`:                   "secrets.db: got a Nix path, but expected a secret, such as",
		`"db":{"age":"/a","restartUnits":"a.service"}`: `secrets.db.restartUnits: got the string "a.service", but expected a list, as in [ "a.service" ]`,
		`"db":{"keyFile":null}`:                        `secrets.db.keyFile: unknown field "keyFile", as in colmena; write file; a path on this machine as a string`,
		`"db":{"age":"/a","user":null}`:                `secrets.db.user: unknown field "user", as in colmena and wire; write owner (known`,
		`"db":{"text":null,"mode":"0400"}`:             `secrets.db.text: unknown field "text", as in colmena; write age; `,
		`"db":{"age":"/a","uploadAt":null}`:            `secrets.db.uploadAt: unknown field "uploadAt", as in colmena, morph and wire; leave it out: secrets are there`,
	} {
		problems, err := Check(Contract, fmt.Appendf(nil, `{%s,"defaults":{},"nodes":[{"name":"web","secrets":{%s}}]}`, head, secrets))
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, p := range problems {
			got = append(got, strings.TrimPrefix(Location(p.Path), "nodes[0].")+": "+p.Text)
		}
		text := strings.Join(got, "\n")
		if !strings.HasPrefix(text, want) || want == "" && text != "" || strings.Contains(text, "hunter") || strings.Contains(text, "\n") {
			t.Errorf("%s: got\n%s\nwant %s", secrets, text, want)
		}
	}
}
