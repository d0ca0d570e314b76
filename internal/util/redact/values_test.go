package redact

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestAHostMasksTheValuesOfSettings(t *testing.T) {
	for _, tt := range []struct {
		name, secret  string
		hidden, shown []string
	}{
		{
			"YAML", "database:\n  user: postgres\n  password: p@ss: w0rd\n  smtp: correcthorse # since yesterday\n  host: localhost\n",
			[]string{"p@ss: w0rd", "correcthorse"}, []string{"database:", "postgres", "password", "localhost", "yesterday"},
		},
		{
			"YAML in quotes", "a: \"tab\\there #1\" # a note\r\nb: 'it''s a secret'\r\n\"client_id\": sunshine\r\n",
			[]string{"tab\there #1", "it's a secret", "sunshine"}, []string{"client_id"},
		},
		{
			"lists", "accounts:\n  - first-item\n  - s3_bucket: second-item\nc: [third-item, fourth-item]\nd: {e: fifth-item, f: 1}\ng: |\n  sixth item\n",
			[]string{"first-item", "second-item", "third-item", "fourth-item", "fifth-item", "sixth item"}, []string{"accounts:", "s3_bucket"},
		},
		{
			"JSON", `{"user":"postgres","client_secret":"a\"b\\c\/d\u0026\u00fc\u20ac","ids":["first-item","second-item"],"pin":123456,"n":87654321}`,
			[]string{`a"b\c/d&ü€`, `a\"b\\c\/d\u0026\u00fc\u20ac`, "first-item", "second-item", "123456", "87654321"}, []string{"postgres", "client_secret"},
		},
		{
			"JSON with lines", "{\n  \"settings\": {\n    \"type\": \"postgres\",\n    \"pem\": \"first-line\\nsecond-line\\n\",\n    \"inner\": \"{\\\"a\\\":\\\"sunshine\\\"}\"\n  }\n}\n",
			[]string{"first-line", "second-line", "sunshine"}, []string{`"settings": {`, `"postgres"`},
		},
		{
			"TOML and INI", "[database]\na = \"first item\" # a note\nb = second item ; a note\nc='third item'\noauth2_client = 1\n",
			[]string{"first item", "second item", "third item"}, []string{"[database]", "oauth2_client"},
		},
		{
			"environment", "export A=\"first item\" B=second-item\nC=c2Vjb25kIQ==\nDB_USER=paperless\nNODE_ENV=production\nTLS_KEY=/opt/shop/key\n",
			[]string{"first item", "second-item", "c2Vjb25kIQ=="}, []string{"paperless", "production", "/opt/shop/key"},
		},
		{
			"URLs", "a: postgres://user:sunshine@db/shop\nB=\"https://example.org/?token=first-item&x=1\"\nredis://:hunter2@cache\n",
			[]string{"sunshine", "first-item", "hunter2"}, []string{"postgres"},
		},
		{"a connection string", "A=Server=db;Password=first item;Port=1", []string{"first item"}, nil},
		{".pgpass", "db:5432:shop:user:sunshine", []string{"sunshine"}, nil},
		{
			"after a space", "machine example login somebody password sunshine\nrequirepass moonshine\nAuthorization: Bearer starlight\nann Qx7inList42\n",
			[]string{"sunshine", "moonshine", "starlight", "Qx7inList42"}, []string{"somebody", "requirepass", "Authorization"},
		},
		{"PHP", "$c = ['dbpassword' => 'sunshine', 'dbname' => 'x'];", []string{"sunshine"}, []string{"dbpassword"}},
		{"XML", "<database><password>first item</password></database>", []string{"first item"}, []string{"database", "password"}},
		{
			"short values", "password: hunter2\nAPI_KEY=\"abc123\"\nlevel: warning\ntoken: short\nkey_type: ed25519\n",
			[]string{"hunter2", "abc123"}, []string{"warning", "short", "ed25519"},
		},
		{"switches", "{\n\"use_token\": false,\n\"a\": {\"key\": null}},\n}\nbypass: enabled", nil, []string{"false,", "null}},", "enabled"}},
		{"ordinary words as passwords", "password: production\nuser: Qx7asUser42", []string{"production", "Qx7asUser42"}, nil},
		{"a comment", "# Note: something about the password rotation\n----------\n", nil, []string{"something", "rotation", "----------"}},
		{"a binary file", "\x02\xffkey\x03=readable\nsunshine\n", []string{"\x02\xffkey\x03=readable", "sunshine"}, []string{"readable"}},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			var log, want string
			for _, value := range tt.hidden {
				log += "got <" + value + ">\n"
				want += "got <" + strings.Repeat("x", len(value)) + ">\n"
			}
			shown := strings.Join(tt.shown, "\n")
			h.Put(scripttest.Files{"/run/agenix.d/1/settings": tt.secret, "/var/log": log + shown})
			for _, mask := range []string{"mask_secrets </var/log", "{ cat /var/log; end_lines; } | mask_lines"} {
				if got := h.Output(Scripts.Program("declared.sh", nil).String() + "\n" + mask); got != want+shown {
					t.Errorf("%s: expected\n%s\ngot\n%s", mask, want+shown, got)
				}
			}
		})
	}
}

// BenchmarkMaskingOnAHost masks the output of a step beside secrets of 900 kB. What they add must not grow with the number of lines.
func BenchmarkMaskingOnAHost(b *testing.B) {
	binary := make([]byte, 900_000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(binary)
	var json strings.Builder
	for i := 0; json.Len() < len(binary); i++ {
		fmt.Fprintf(&json, `"name%d":"%x",`, i, binary[i:i+16])
	}
	for name, secret := range map[string]string{"small": "password", "binary": string(binary), "JSON": json.String()} {
		folder := b.TempDir()
		if err := os.WriteFile(filepath.Join(folder, "secret"), []byte(secret), 0o600); err != nil {
			b.Fatal(err)
		}
		script := Scripts.Program("declared.sh", nil).String() + "\nmore_secrets=$1; mask_lines"
		for _, lines := range []int{1, 20_000} {
			b.Run(fmt.Sprintf("%s/%d lines", name, lines), func(b *testing.B) {
				for b.Loop() {
					cmd := exec.Command("sh", "-c", script, "sh", folder)
					cmd.Stdin = strings.NewReader(strings.Repeat("row 12345 of the migration\n", lines))
					if err := cmd.Run(); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}
