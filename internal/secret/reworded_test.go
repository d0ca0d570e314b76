package secret

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/tooltest"
)

func TestEchoOfDash(t *testing.T) {
	tooltest.Need(t, "dash")
	for _, escape := range strings.Fields(`\\ \a \b \e \f \n \r \t \v \0 \1 \08 \101 \0101 \01012 \777 \8 \x41 \c \\c \q`) {
		text := "Canary99" + escape + "zzTail"
		printed, err := exec.CommandContext(t.Context(), "dash", "-c", `echo "$0"`, text).Output()
		if err != nil {
			t.Fatal(err)
		}
		r := NewRedactor(New(text))
		for _, shown := range []string{string(printed), OneLine(string(printed))} {
			if got := r.Text(shown); strings.Contains(got, "Canary") || strings.Contains(got, "Tail") {
				t.Errorf("%s is shown as %q", text, got)
			}
		}
	}
}
