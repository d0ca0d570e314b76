package closure

import (
	"encoding/base64"
	"fmt"
	"slices"
	"testing"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/binarycache"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar/nartest"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/scripttest"
)

func TestDirectScriptChecksRoomAndUnpacksIntoNoFile(t *testing.T) {
	for _, tt := range []struct {
		name       string
		room, free int64
		want       string
	}{
		{"enough room", 4096, 4096, "leftovers no\n0\n"},
		{"too little", 4096, 4095, fmt.Sprintln(exitNoRoom)},
		{"a small copy to a full disk", 0, 0, "leftovers no\n0\n"},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Allow("base64", "mktemp")
			h.Mkdir("/run")
			h.StandIn("df", scripttest.Print("Filesystem 1024-blocks Used Available", fmt.Sprint("/dev/a 9999 1 ", tt.free, " 1% /")))
			h.StandIn("nix-store", `[ -p /dev/stdin ] && [ "$(cat)" = paths ] && echo `+nartest.Small)
			sent := packed{text: base64.StdEncoding.EncodeToString([]byte("paths")), unpack: "cat", room: tt.room}
			if got := h.Output("(\n" + directText(Job{Toplevel: nartest.Small}, sent) + "\n); echo $?"); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

// If the difference from the running system is too long for one command, what the host really lacks may still fit.
// But a command that has failed is not sent again.
func TestDirectAfterUnasked(t *testing.T) {
	root, paths := nartest.New(t)
	for name, tt := range map[string]struct {
		others []narinfo.NarInfo
		answer error
		done   bool
	}{
		"too long": {others: slices.Clone(paths), done: true},
		"failed":   {others: slices.Clone(paths[:1]), answer: &remote.ExitError{Words: "error: no"}},
	} {
		for i := range tt.others {
			tt.others[i].Signatures = nil
		}
		h := &fetcher{answers: []error{tt.answer}}
		e := New(binarycache.DefaultCompression)
		e.root = root
		job := Job{Toplevel: nartest.Small, Progress: func(string) {}, Meter: func(string) {}}
		c := &transfer{Engine: e, h: h, job: job, tunnel: &tunnel{}, others: tt.others, missing: paths[:1]}
		if !c.goesUnasked(job, tt.others) {
			t.Fatalf("%s: the paths don't go unasked", name)
		}
		if err := c.take(t.Context(), c.unasked, c.direct); (err == nil) != tt.done || len(h.scripts) != 1 {
			t.Errorf("%s: got %v after %d scripts", name, err, len(h.scripts))
		}
	}
}

// The edit of one service in a real NixOS changes about 20 paths with 3.6 MB.
func TestAnEditedServiceIsSmall(t *testing.T) {
	paths := make([]narinfo.NarInfo, 20)
	for i := range paths {
		paths[i].NarSize = 180_000
	}
	if !small(paths) {
		t.Error("it doesn't go in one command")
	}
}
