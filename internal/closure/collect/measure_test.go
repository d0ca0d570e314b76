package collect

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

const unattended = "attended() { \"$@\"; }\n"

func setFreeSpace(h *scripttest.Host, kibibytes int) {
	h.StandIn("df", scripttest.Print("Filesystem", fmt.Sprintf("disk 99999 1 %d 1%% /", kibibytes)))
}

// In this store, the name of a path is its size. The systems 1 and 20 share the library 4000.
func TestWhatACollectionWouldFree(t *testing.T) {
	const profile = "/nix/var/nix/profiles/system"
	for _, tt := range []struct {
		name, function, generations, otherRoot string
		want                                   int
	}{
		{"garbage, with an invalid path", "measure_garbage", "", "", 50000},
		{"another generation needs the library", "measure_generations", "12", "", 20},
		{"both go", "measure_generations", "1 12", "", 4021},
		{"one of them has booted", "measure_generations", "1 12", "/run/booted-system -> /nix/store/1", 20},
		{"a temporary root keeps nothing", "measure_generations", "1", "{temp:7} -> /nix/store/1", 1},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Mkdir("/nix/store/1", "/nix/store/20")
			h.Put(scripttest.Files{profile + "-1-link": "-> /nix/store/1", profile + "-12-link": "-> /nix/store/20"})
			setFreeSpace(h, 20000)
			h.Answer("nix-store",
				"--gc --print-dead *", scripttest.Print("/nix/store/300", "/nix/store/50000"),
				"--check-validity --print-invalid *", "echo /nix/store/300",
				"--gc --print-roots *", scripttest.Print(profile+"-1-link -> /nix/store/1", `"`+profile+`-12-link" -> /nix/store/20`, tt.otherRoot),
				"--query --requisites *", `shift 2; printf '%s\n' "$@" /nix/store/4000`,
				"--query --size *", `shift 2; for path; do echo "${path##*/}"; done`)
			got := h.Output(unattended + script(tt.function, shell.Vars{"generations": tt.generations}))
			if want := fmt.Sprintf("store %d\navailable 20480000\n", tt.want); got != want {
				t.Errorf("expected %q, got %q", want, got)
			}
		})
	}
}

func TestOnlyAFullDiskNeedsTheReserve(t *testing.T) {
	const reserve = "/nix/var/nix/db/reserved"
	for _, tt := range []struct {
		name         string
		free, status int
		nixFinds     string
	}{
		{"there is room", 20000, 0, "the reserve\n"},
		{"the disk is full", 0, 0, "gc-reserved-space = 0\n"},
		{"the collection fails there", 0, 1, "gc-reserved-space = 0\n"},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Write(reserve, "the reserve\n")
			setFreeSpace(h, tt.free)
			h.Answer("nix-store",
				"--gc --quiet", fmt.Sprintf(`echo "$NIX_CONFIG" | grep -hs reserve - %s >/run/found; exit %d`, reserve, tt.status),
				"--check-validity", ":")
			got := h.Run(unattended + script("collect_garbage", nil))
			if got.Status != tt.status {
				t.Errorf("expected status %d, got %+v", tt.status, got)
			}
			h.Expect(scripttest.Files{"/run/found": tt.nixFinds})
			if !h.Exists(reserve) {
				t.Error("the reserve is gone for the next full disk")
			}
		})
	}
}
