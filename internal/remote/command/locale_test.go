package command

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestLoginLocale(t *testing.T) {
	const utf8 = "LANG=C LC_COLLATE=C LC_CTYPE=C.UTF-8"
	for login, want := range map[string]string{
		"":                                "LANG=C LC_COLLATE=C LC_CTYPE=C",
		"LANG=C.UTF-8":                    utf8,
		"LANG=C.UTF-8 LC_COLLATE=POSIX":   utf8,
		"LOGIN_LC_ALL=C.UTF-8 LC_CTYPE=C": utf8,
		"LANG=missing":                    "LANG=missing LC_ALL=C",
	} {
		scripttest.Each(t, login, func(t *testing.T, h *scripttest.Host) {
			h.Env = append(strings.Fields(login), "LC_ALL=C")
			h.StandIn("locale", `[ "$LC_CTYPE" != missing ] || echo 'locale: Cannot set LC_CTYPE to default locale' >&2`)
			out := h.Output(Scripts.Program("locale.sh", nil).Call("use_login_locale").String() + "env | grep -e ^LANG= -e ^LC_ | sort")
			if got := strings.Join(strings.Fields(out), " "); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}
