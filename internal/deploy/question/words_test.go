package question

import (
	"strings"
	"testing"

	"github.com/charmbracelet/x/ansi"

	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// Records lose their secrets after a text was made fit for them.
func TestSecretsInAnswers(t *testing.T) {
	for _, text := range []string{
		"a\t\tCanary-0123\n", "Blank  Canary\tzz11 yy22", "Canary\u200czwnj", "\x01\x9fCanary\x02\xff\xfeBin\x07\x1c",
		"user\t me\nword\t Canary\x7f1\r\nend\n", "Canary\x1b[0m\xff\xff\x1b[2Jtwo", "x" + strings.Repeat(" ", 900) + "Canary-0123",
	} {
		r := redact.NewRedactor(redact.New(text))
		for _, printed := range []string{text, "found  " + text + "\tthere", strings.Replace(text, "ary", "\x1b[01;31m\x1b[Kary\x1b[m", 1)} {
			for _, shown := range []string{steps.Short(printed), lastLines(printed)} {
				if got := r.Text(shown); strings.Contains(got, "Can") {
					t.Errorf("%q is shown as %q", printed, got)
				}
			}
		}
		valid := strings.ToValidUTF8(text, "\uFFFD")
		for _, logged := range []string{valid, ansi.Strip(valid)} {
			if got := r.Text(logged); strings.Contains(got, "Can") {
				t.Errorf("%q is logged as %q", text, got)
			}
		}
	}
}
