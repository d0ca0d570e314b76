package ssh

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
)

func TestWhichSavedKeysCount(t *testing.T) {
	// A file is a list of NAME=KEY. A key with ! is revoked.
	file := func(path, list string) source {
		s := source{path: path, exposed: path == "exposed", entries: map[string][]hostkeys.Entry{}}
		for _, item := range strings.Fields(list) {
			name, key, _ := strings.Cut(item, "=")
			e := hostkeys.Entry{File: path, Key: key}
			if key[0] == '!' {
				e.Marker, e.Key = "revoked", key[1:]
			}
			s.entries[name] = append(s.entries[name], e)
		}
		return s
	}
	for _, tt := range []struct{ name, protected, exposed, want string }{
		{"a first contact", "", "", "protected exposed:"},
		{"a revocation names no key", "web=!1", "", "protected exposed:"},
		{"an exposed key is better than none", "", "web=1", "protected exposed: web=1"},
		{"also beside a revocation", "web=!2", "web.a=1", "protected exposed: web.a=1"},
		{"but adds none", "web=1", "web=2", "protected: web=1 not 2"},
		{"the first name counts", "web.a=1 web=2", "", "protected: web=2"},
		{"another name counts where the first has no key", "web.a=1", "", "protected: web.a=1"},
		{"an exposed key under a later name", "web=1", "web.a=2", "protected: web=1"},
		{"two names of one machine", "web.a=1", "web=1 web=2", "protected: web.a=1 not 1 not 2"},
		{"two machines, or a planted key", "web.a=1", "web=2", "refused"},
		{"a revoked key is not shared", "web.a=1 web.a=!2", "web=2", "refused"},
	} {
		c, err := choose([]string{"web", "web.a"}, []source{file("protected", tt.protected), file("exposed", tt.exposed)})
		got := strings.Join(c.files, " ") + ":"
		for _, e := range c.entries {
			got += " " + c.name + "=" + e.Key
		}
		for _, e := range c.ignored {
			got += " not " + e.Key
		}
		if err != nil {
			got = "refused"
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}
