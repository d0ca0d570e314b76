package system

import (
	"strings"
	"testing"
)

// In want, a question mark follows a loss that is not certain. None of these is also a certain move.
func TestLosses(t *testing.T) {
	const inRoot = "/var/lib/nixos-containers/box/var/lib/shop"
	run := func(arguments string) source { return script("shop", "", "podman run "+arguments) }
	for _, c := range []struct {
		name, want string
		source     source
	}{
		{"ephemeral", inRoot, container("{| --ephemeral}", state+"Environment=DATA=/var/lib/shop/data")},
		{"a tmpfs", inRoot, container("{| --tmpfs=/var}", state)},
		{"an ephemeral container loses its bind mount", "/srv/a", container(" --ephemeral{ --bind=/srv/a:/var/lib/shop|}", state)},
		{"ephemeral, with its data in a bind mount", "", container(" --bind=/srv/a:/var/lib{| --ephemeral}", state)},
		{"ephemeral, without data", "", container("{| --ephemeral}", shop)},
		{"a tmpfs elsewhere", "", container("{| --tmpfs=/scratch}", state)},
		{"no longer ephemeral", "", container("{ --ephemeral|}", state)},
		{"an ephemeral container gets a bind mount", "", container(" --ephemeral{| --bind=/srv/a:/var/lib/shop}", state)},

		{"a volume for data", "/srv/a", run("{-v /srv/a:/data|} shop:1")},
		{"a named volume", "/var/lib/containers/storage/volumes/a/_data", run("{-v a:/x|} shop:1")},
		{"another target", "/srv/a", run("-v /srv/a:{/data|/app/data} shop:1")},
		{"a volume of films", "/mnt/films?", run("-v /srv/a:/data {-v /mnt/films:/films|} shop:1")},
		{"another target for another image", "", run("-v /srv/a:{/data|/app/data} shop:{1|2}")},
		{"another target with a setting", "", run("-v /srv/a:{/data|/app/data} {|-e DATA=/app/data} shop:1")},
		{"a volume around it stays", "", run("-v /srv/a:/data {-v /srv/a/db:/data/db|} shop:1")},
		{"it becomes read-only", "", run("-v /srv/a:/data{|:ro} shop:1")},
		{"a volume for a cache", "", run("{-v /srv/a:/cache|} shop:1")},
	} {
		before, after := c.source.read(t, "$1"), c.source.read(t, "$2")
		var got []string
		for _, loss := range Losses(before, after) {
			got = append(got, loss.Folder+map[bool]string{false: "?"}[loss.Certain])
		}
		for _, m := range Moves(before, after) {
			if m.Certain {
				got = append(got, "a move from "+m.From)
			}
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: expected %q, got %q", c.name, c.want, got)
		}
	}
}

func TestLibc(t *testing.T) {
	s := source{"db": "ExecStart=<db-and-plugins-1.0#a>/bin/db", "<db-and-plugins-1.0#a>/bin/db": "<db-1.0>"}
	if got := s.read(t, "$1").Services["db"].Libc(); got != "2.42" {
		t.Errorf("expected the version that the package behind the bundle refers to, got %q", got)
	}
}
