package ssh

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
)

// savedIn makes a file from a list of NAME=KEY. A key with ! is revoked, and one with @ an authority.
func savedIn(path string, by keeper, list string) source {
	s := source{path: path, keeper: by, entries: map[string][]hostkeys.Entry{}}
	for _, item := range strings.Fields(list) {
		name, key, _ := strings.Cut(item, "=")
		e := hostkeys.Entry{File: path, Marker: map[byte]string{'!': "revoked", '@': "cert-authority"}[key[0]], Key: strings.TrimLeft(key, "!@")}
		s.entries[name] = append(s.entries[name], e)
	}
	return s
}

func TestWhichSavedKeysCount(t *testing.T) {
	for _, tt := range []struct{ name, ours, strict, user, admin, exposed, want string }{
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
		{name: "or another", ours: "web=1", user: "web=2", want: "admin: not 2 disputed 1"},
		{name: "or another beside an authority", ours: "web=1", user: "web=2 web=@3", want: "admin: web=3 not 2 disputed 1"},
		{name: "an administrator adds a key", ours: "web=1", user: "web=2", admin: "web=1 web=2", want: "ours user admin: web=1 web=2 web=1 web=2"},
		{name: "or knows only another", ours: "web=1", user: "web=2", admin: "web=2", want: "user admin: web=2 web=2 disputed 1"},
		{name: "or confirms ours", ours: "web=1", user: "web=2", admin: "web=1", want: "ours admin: web=1 web=1 not 2"},
		{name: "a revoked key disputes nothing", ours: "web=1", admin: "web=2 web=!2", want: "ours user admin: web=1 web=2 web=2"},
		{name: "nor does an authority", ours: "web=1", admin: "web=@3", want: "ours user admin: web=1 web=3"},
		{name: "the user's keys beside an authority", user: "web=1 web=2", admin: "web=@3", want: "ours user admin: web=1 web=2 web=3"},
		{name: "our key doesn't count for a strict ssh", strict: "web=1", want: "ours user admin: veto 1"},
		{name: "but keeps another name's out", strict: "web=1", user: "web.a=2", want: "ours user admin: veto 1"},
		{name: "and an exposed one", strict: "web=1", exposed: "web=2", want: "ours user admin: not 2 veto 1"},
		{name: "the first name counts there, too", strict: "web.a=1", user: "web=2", want: "ours user admin: web=2"},
		{name: "a strict ssh with our key", strict: "web=1", user: "web=1", want: "ours user admin: web=1 web=1"},
		{name: "with it under another name", strict: "web=1", user: "web.a=1", want: "ours user admin: web=1"},
		{name: "with it as a revoked one", strict: "web=1", user: "web=!1", want: "ours user admin: web=1 veto 1"},
		{name: "with another", strict: "web=1", user: "web=2", want: "ours admin: not 2 disputed 1"},
		{name: "with another beside an authority", strict: "web=1", user: "web=2 web=@3", want: "ours admin: web=3 not 2 disputed 1"},
		{name: "with an administrator's", strict: "web=1", admin: "web=2", want: "ours user admin: web=2 disputed 1"},
		{name: "a revocation is no veto", strict: "web=!1", user: "web=2", want: "ours user admin: web=1 web=2"},
	} {
		strict := savedIn("strict", byUs, tt.strict)
		strict.onlyVetoes = true
		c, err := choose([]string{"web", "web.a"},
			[]source{strict, savedIn("ours", byUs, tt.ours), savedIn("user", byUser, tt.user), savedIn("admin", byAdmin, tt.admin), savedIn("exposed", byOthers, tt.exposed)})
		got := strings.Join(c.files, " ") + ":"
		for _, e := range c.entries {
			got += " " + c.knownAs + "=" + e.Key
		}
		for _, e := range c.ignored {
			got += " not " + e.Key
		}
		for _, e := range c.vetoes {
			got += " veto " + e.Key
		}
		for _, e := range c.disputed {
			got += " disputed " + e.Key
		}
		if err != nil {
			got = "refused"
		}
		if got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// For all contents of the four files, a strict ssh accepts no key that a lax one refuses, and none that only our file has.
func TestStrictAcceptsNoMoreThanLax(t *testing.T) {
	lists := []string{"", "web=1", "web=2", "web.a=1", "web.a=2", "web=1 web=2", "web=@1", "web=!1", "web=2 web.a=1"}
	n, names := len(lists), []string{"web", "web.a"}
	for i := range n * n * n * n {
		ours, user, admin, exposed := lists[i%n], lists[i/n%n], lists[i/n/n%n], lists[i/n/n/n]
		sources := []source{savedIn("ours", byUs, ours), savedIn("user", byUser, user), savedIn("admin", byAdmin, admin), savedIn("exposed", byOthers, exposed)}
		lax, laxErr := choose(names, sources)
		sources[0].onlyVetoes = true
		strict, err := choose(names, sources)
		more := slices.ContainsFunc(strict.entries, func(e hostkeys.Entry) bool {
			return e.Trusts() && (!slices.ContainsFunc(lax.entries, e.Same) || !strings.Contains(user+admin+exposed, e.Key))
		})
		if more || laxErr != nil && err == nil || lax.settled() && !strict.settled() || slices.Contains(strict.files, "ours") {
			t.Fatalf("ours %q, user %q, admin %q, exposed %q:\nstrict %+v, %v\nlax %+v, %v", ours, user, admin, exposed, strict, err, lax, laxErr)
		}
	}
}
