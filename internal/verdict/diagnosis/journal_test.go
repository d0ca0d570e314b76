package diagnosis

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
)

// journalctl writes such a message as a list of bytes.
func TestSecretInAMessageThatIsNotUTF8(t *testing.T) {
	for b := 0x80; b <= 0xff; b++ {
		text := "Canary" + string([]byte{byte(b)}) + "abcdef-12345678"
		var m entryText
		if err := json.Unmarshal([]byte(strings.ReplaceAll(fmt.Sprint([]byte(text)), " ", ",")), &m); err != nil {
			t.Fatal(err)
		}
		if shown := redact.NewRedactor(redact.New(text)).Text(string(m)); strings.Contains(shown, "Canary") || strings.Contains(shown, "abcdef") {
			t.Errorf("%q is shown as %q", text, shown)
		}
	}
}

func TestAContainerSpeaksForItself(t *testing.T) {
	const cleanup = `{"MESSAGE":"conmon: Failed to open cgroups file"}
{"MESSAGE":"Failed with result 'exit-code'.","_PID":"1","PRIORITY":"4","UNIT_RESULT":"exit-code"}`
	for output, want := range map[string]string{
		`{"MESSAGE":"DB_HOST is not set\n","CONTAINER_NAME":"app"}`: "app failed: DB_HOST is not set",
		"": "app failed: conmon: Failed to open cgroups file",
	} {
		if got := strings.Join(Journal([]string{"app"}, "unit app\n"+output+"\n"+cleanup).Strings(), "\n"); got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	}
}

func TestLinesThatAreNoCause(t *testing.T) {
	own := func(text string) entry { return entry{Message: entryText(text)} }
	systemd := func(text string) entry { return entry{Message: entryText(text), PID: "1", Priority: "4"} }
	exit := entry{Message: "exited", PID: "1", Priority: "4", Result: "exit-code"}
	for want, entries := range map[string][]entry{
		"no database":                {own("no database"), own("Failed to set a limit, ignoring: Permission denied"), exit},
		"exited":                     {own("Failed to parse a line, ignoring"), exit},
		"timed out":                  {systemd("Unknown key 'A' in section [Service], ignoring."), systemd("timed out")},
		"fatal, ignoring all others": {own("fatal, ignoring all others"), exit},
		"fsconfig() failed":          {own("fsconfig() failed"), own("dmesg(1) may have more information after failed mount system call."), exit},
		"[emerg] no certificate":     {own("[emerg] no certificate"), own("nginx: configuration file /a test failed"), exit},
		"No such user, aborting.":    {own("starting"), own("No such user, aborting."), exit},
		"age: error: no identity":    {own("age: error: no identity"), own("chown: cannot access it"), exit},
	} {
		if got := explain("app", entries); strings.Split(got[0].String(), "\n")[0] != "app failed: "+want {
			t.Errorf("expected the cause %q, got %q", want, got)
		}
	}
}
