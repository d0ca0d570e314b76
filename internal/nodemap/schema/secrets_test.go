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
		`"db":"hunter2"`:                      "secrets.db: found a text, which everybody could read; wanted a secret, such as",
		`"db":{}`:                             "secrets.db: found nothing; wanted one of `age`, `command`, `file` and `secret`",
		`"db":{"age":"/a","file":"/b"}`:       "secrets.db: found `age`, `file`; wanted one of",
		`"db":{"text":null}`:                  `secrets.db.text: unknown field "text"`,
		`"db":{"age":"/a","mode":400}`:        `secrets.db.mode: found the number 400; wanted a string: three or four octal digits, such as 0644; write "400"`,
		`"db":{"age":"/a","owner":1000}`:      `secrets.db.owner: found the number 1000; wanted a string: the name or number of a user or group on the host; write "1000"`,
		`"db":{"command":"pass show db"}`:     `secrets.db.command: found the string "pass show db"; wanted a list, as in [ "pass" "show" "db" ]`,
		`"db":{"secret":"hunter 2"}`:          `secrets.db.secret: wanted the name of a secret, such as`,
		`"a/b":{"age":"/a"}`:                  `secrets."a/b": "a/b": wanted a name of letters, digits`,
		`"db":{"file":{"$nix":"a Nix path"}}`: `secrets.db.file: found a Nix path; wanted a string: a path on the deployer, outside of the Nix store`,
		`"db":{"file":{"$nix":"a file in the Nix store, where all users can read it"}}`: `secrets.db.file: found a file in the Nix store, where all users can read it; wanted`,
		`"db":{"$nix":"a Nix path"}`:              "secrets.db: found a Nix path; wanted a secret, such as",
		`"db":{"age":"/a","restart":"a.service"}`: `secrets.db.restart: found the string "a.service"; wanted a list, as in [ "a.service" ]`,
		`"db":{"keyFile":null}`:                   `secrets.db.keyFile: unknown field "keyFile", as in colmena; write file; a path on this machine as a string`,
		`"db":{"age":"/a","user":null}`:           `secrets.db.user: unknown field "user", as in colmena and wire; write owner (known`,
		`"db":{"text":null,"mode":"0400"}`:        `secrets.db.text: unknown field "text", as in colmena; write age; a text in a flake is in the Nix store`,
		`"db":{"age":"/a","uploadAt":null}`:       `secrets.db.uploadAt: unknown field "uploadAt", as in colmena, morph and wire; leave it out: secrets are there`,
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
