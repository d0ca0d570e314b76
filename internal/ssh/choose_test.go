package ssh

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
)

func TestWhichSavedKeysCount(t *testing.T) {
	// A file is a list of NAME=KEY. A key with ! is revoked, and one with @ an authority.
	file := func(path string, by keeper, list string) source {
		s := source{path: path, keeper: by, entries: map[string][]hostkeys.Entry{}}
		for _, item := range strings.Fields(list) {
			name, key, _ := strings.Cut(item, "=")
			e := hostkeys.Entry{File: path, Marker: map[byte]string{'!': "revoked", '@': "cert-authority"}[key[0]], Key: strings.TrimLeft(key, "!@")}
			s.entries[name] = append(s.entries[name], e)
		}
		return s
	}
	for _, tt := range []struct{ name, ours, user, admin, exposed, want string }{
		{name: "a first contact", want: "ours user admin exposed:"},
		{name: "a revocation names no key", ours: "web=!1", want: "ours user admin exposed:"},
		{name: "an exposed key is better than none", exposed: "web=1", want: "ours user admin exposed: web=1"},
		{name: "also beside a revocation", ours: "web=!2", exposed: "web.a=1", want: "ours user admin exposed: web.a=1"},
		{name: "but adds none", user: "web=1", exposed: "web=2", want: "ours user admin: web=1 not 2"},
		{name: "the first name counts", ours: "web.a=1 web=2", want: "ours user admin: web=2"},
		{name: "another name counts where the first has no key", ours: "web.a=1", want: "ours user admin: web.a=1"},
		{name: "an exposed key under a later name", ours: "web=1", exposed: "web.a=2", want: "ours user admin: web=1"},
		{name: "two names of one machine", ours: "web.a=1", exposed: "web=1 web=2", want: "ours user admin: web.a=1 not 1 not 2"},
		{name: "two machines, or a planted key", ours: "web.a=1", exposed: "web=2", want: "refused"},
		{name: "a revoked key is not shared", ours: "web.a=1 web.a=!2", exposed: "web=2", want: "refused"},
		{name: "the user's ssh has saved our key", ours: "web=1", user: "web=1", want: "ours user admin: web=1 web=1"},
		{name: "and then learnt a second", ours: "web=1", user: "web=1 web=2", want: "ours user admin: web=1 web=1 web=2"},
		{name: "or another", ours: "web=1", user: "web=2", want: "ours admin: web=1 not 2"},
		{name: "or another beside an authority", ours: "web=1", user: "web=2 web=@3", want: "ours admin: web=1 web=3 not 2"},
		{name: "an administrator adds a key", ours: "web=1", user: "web=2", admin: "web=2", want: "ours user admin: web=1 web=2 web=2"},
		{name: "the user's keys beside an authority", user: "web=1 web=2", admin: "web=@3", want: "ours user admin: web=1 web=2 web=3"},
	} {
		c, err := choose([]string{"web", "web.a"},
			[]source{file("ours", byUs, tt.ours), file("user", byUser, tt.user), file("admin", byAdmin, tt.admin), file("exposed", byOthers, tt.exposed)})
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
