package closure

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestRootsOfACopy(t *testing.T) {
	type files = scripttest.Files
	const gone, earlier = scripttest.Absent, "-> /nix/store/earlier"
	for _, tt := range []struct {
		name, roots, toplevel string
		// status is what the store answers when it is asked for the roots, and how the copy must end.
		status int
		want   files
	}{
		{"a system has arrived", "/nix/store/new\n/nix/store/tool", "/nix/store/new", 0, files{copyRoots + "new": gone, copyRoots + "last": "-> /nix/store/new"}},
		{"only a part has", "/nix/store/new\n/nix/store/tool", "/nix/store/new", 1, files{copyRoots + "new/lib": "-> /nix/store/lib", copyRoots + "last": earlier}},
		{"a program without a system", "/nix/store/tool", "", 0, files{copyRoots + "tool": gone, copyRoots + "last": earlier}},
		{"a derivation waits for its build", "/nix/store/new.drv", "", 0, files{copyRoots + "new.drv/lib": "-> /nix/store/lib"}},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Put(files{copyRoots + "last": earlier})
			makeOld(t, h, copyRoots+"interrupted", 7*24)
			makeOld(t, h, copyRoots+"abandoned", 9*24)
			h.Answer("nix-store", "--check-validity *", fmt.Sprint("exit ", tt.status))
			got := h.Run(program("keep.sh", shell.Vars{"roots": tt.roots, "toplevel": tt.toplevel}) + "\nkeep $roots /nix/store/lib; arrived")
			if got.Status != tt.status || got.Stderr != "" {
				t.Errorf("expected status %d, got %+v", tt.status, got)
			}
			h.Expect(tt.want)
			h.Expect(files{copyRoots + "interrupted": scripttest.Folder, copyRoots + "abandoned": gone})
		})
	}
}
