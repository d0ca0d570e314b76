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
		var m message
		if err := json.Unmarshal([]byte(strings.ReplaceAll(fmt.Sprint([]byte(text)), " ", ",")), &m); err != nil {
			t.Fatal(err)
		}
		if shown := redact.NewRedactor(redact.New(text)).Text(string(m)); strings.Contains(shown, "Canary") || strings.Contains(shown, "abcdef") {
			t.Errorf("%q is shown as %q", text, shown)
		}
	}
}
