package system

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system/testdata/memory"
)

type source memory.Source

// read returns the old system for "$1" and the new one for "$2".
func (s source) read(t *testing.T, side string) *System {
	t.Helper()
	store, r := memory.Source(s).Build(side), NewReader(Wanted{})
	if err := r.Read(t.Context(), store, store.Toplevel); err != nil {
		t.Fatal(err)
	}
	return r.Systems[store.Toplevel]
}

func TestTmpfilesRules(t *testing.T) {
	s := container("", "")
	s["/etc/tmpfiles.d/a.conf"] = "# R /no\nR! /a/\n'L+' '/my link' '-' 'ann' '-' '-' /b\nf /c 0600 - - - -"
	s["<nixos-system-box>/etc/tmpfiles.d/a.conf"] = "R /srv/a\nR /run/a"
	const want = "[{R! /a  } {L+ /my link ann /b} {f /c - } {R /var/lib/nixos-containers/box/srv/a  }]"
	if got := fmt.Sprint(s.read(t, "$2").Tmpfiles); got != want {
		t.Errorf("expected %s, got %s", want, got)
	}
}

func TestCertainty(t *testing.T) {
	for text, want := range map[string]Certainty{
		"Environment=DATA_DIR=/tank/a":                                 Certain,
		"ExecStart=/bin/a --dbpath /tank/a":                            Certain,
		"ReadWritePaths=-/tank/a":                                      Likely,
		"ReadWritePaths=/tank/a\nEnvironment=LOG_DIR=/tank/a":          Likely,
		"ExecStart=/bin/a /tank/a":                                     Named,
		"ExecStart=/bin/a --data-dir=/tank/b /tank/a":                  Named,
		"DynamicUser=yes\nReadWritePaths=/tank\nEnvironment=A=/tank/a": Likely,
	} {
		best := Certainty(-1)
		for _, p := range (source{"shop": text}).read(t, "$1").Services["shop"].Data {
			if p.Path == "/tank/a" {
				best = max(best, p.Certainty)
			}
		}
		if best != want {
			t.Errorf("%q: expected %d, got %d", text, want, best)
		}
	}
}
