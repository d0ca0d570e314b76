package closure

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/nix-community/go-nix/pkg/narinfo"
	"github.com/nix-community/go-nix/pkg/narinfo/signature"
)

const somePath = "/nix/store/xp0dpr9yz5h0fk5c5lpj7zzqjbdh3w8c-f"

func TestParsePreflight(t *testing.T) {
	for _, tt := range []struct {
		name, text string
		want       preflight
		err        string
	}{
		{name: "all there", text: "store-free 100\npreflight complete\n", want: preflight{storeFree: 100 << 10}},
		{name: "much", text: "missing " + somePath + "\nread-only /nix\nstore-free 1\nuntrusted me\ntrusted-key k-1\ntrusted-key k-2\nno-nix yes\n" +
			"cache https://a\ndead-cache https://u:secret@b/x error: no\npreflight complete\n",
			want: preflight{missing: []string{somePath}, storeFree: 1 << 10, readOnly: "/nix", untrusted: "me",
				trustedKeys: []string{"k-1", "k-2"}, noNix: true, caches: []string{"https://a"}, dead: []string{"https://xxxxx@b/x: error: no"}}},
		{name: "a daemon that takes anything", text: "behind-daemon yes\nuntrusted me\ntakes-unsigned yes\npreflight complete\n",
			want: preflight{storeFree: -1, behindDaemon: true, untrusted: "me", takesUnsigned: true}},
		{name: "a cache has some", text: "missing " + somePath + "\ncache https://a\ncaches-asked yes\nin-cache " + somePath + "\npreflight complete\n",
			want: preflight{missing: []string{somePath}, storeFree: -1, caches: []string{"https://a"}, cachesAsked: true, inCaches: []string{somePath}}},
		{name: "limits", text: "limit free-memory 2\nlimit max-jobs 8\nlimit max-substitution-jobs 0\nlimit http-connections 3\nlimit download-buffer-size 9\npreflight complete\n",
			want: preflight{storeFree: -1, capacity: capacity{FreeMemory: 2048, Jobs: 1, Connections: 3, Buffer: 9}}},
		{name: "an old Nix, and unknown memory", text: "limit free-memory \nlimit max-jobs 8\npreflight complete\n", want: preflight{storeFree: -1, capacity: capacity{Jobs: 8}}},
		{name: "slow caches", text: "cache https://a\ncaches-slow yes\npreflight complete\n", want: preflight{storeFree: -1, caches: []string{"https://a"}, cachesSlow: true}},
		{name: "no path in a cache", text: "in-cache x\npreflight complete\n", err: "x"},
		{name: "cut short", text: "missing " + somePath + "\n", err: "ends early"},
		{name: "nothing", err: "ends early"},
		{name: "no path", text: "missing /etc/passwd\npreflight complete\n", err: "path"},
		{name: "not a size", text: "store-free much\n", err: "not a size"},
		{name: "noise", text: "hello\npreflight complete\n", err: `unexpected line "hello"`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got, err := parsePreflight([]byte(tt.text))
			if tt.err != "" {
				if err == nil || !strings.Contains(err.Error(), tt.err) {
					t.Errorf("error %v, want one with %q", err, tt.err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tt.want, got, cmp.AllowUnexported(preflight{})); diff != "" {
				t.Errorf("preflight (-want +got):\n%s", diff)
			}
		})
	}
}

// An incomplete answer counts for nothing.
func FuzzPreflight(f *testing.F) {
	f.Add("missing " + somePath + "\nstore-free 1\ndead-cache https://u:p@h why\npreflight complete\n")
	f.Add("preflight")
	f.Fuzz(func(t *testing.T, text string) {
		p, err := parsePreflight([]byte(text))
		if err != nil {
			return
		}
		if p.storeFree < -1 {
			t.Errorf("size %d", p.storeFree)
		}
		for _, path := range p.missing {
			if err := validPath(path); err != nil {
				t.Error(err)
			}
		}
		// Without its last line the answer is no answer.
		if i := strings.LastIndex(text, "preflight"); i >= 0 {
			if _, err := parsePreflight([]byte(text[:i])); err == nil && !strings.Contains(text[:i], "preflight") {
				t.Errorf("%q was taken", text[:i])
			}
		}
	})
}

// The answer of a host that lacks a whole huge closure is not too long.
func TestAnswerAboutManyPaths(t *testing.T) {
	tooltest.Slow(t)
	var paths []narinfo.NarInfo
	var answer strings.Builder
	for i := range 100_000 {
		p := fmt.Sprintf("/nix/store/%032d-a-package-with-a-name-1.2.3", i)
		paths = append(paths, narinfo.NarInfo{StorePath: p})
		answer.WriteString("missing " + p + "\nin-cache " + p + "\n")
	}
	answer.WriteString("preflight complete\n")
	if n, most := int64(answer.Len()), mostPaths(paths); n > most || most > 10*n {
		t.Errorf("an answer of %d bytes has a bound of %d", n, most)
	}
	if p, err := parsePreflight([]byte(answer.String())); err != nil || len(p.missing) != len(paths) {
		t.Errorf("%d paths are missing, %v", len(p.missing), err)
	}
}

func TestTooSmall(t *testing.T) {
	for _, tt := range []struct {
		name string
		host preflight
		size int64
		want string
	}{
		{"enough", preflight{storeFree: 100}, 100, ""},
		{"nothing known", preflight{storeFree: -1}, 1 << 40, ""},
		{"store", preflight{storeFree: 99}, 100, "has 99 B free, but the missing paths need 100 B"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := ""
			if err := tt.host.tooSmall(tt.size); err != nil {
				got = err.Error()
			}
			if got != tt.want && (tt.want == "" || !strings.Contains(got, tt.want)) {
				t.Errorf("%q, want %q", got, tt.want)
			}
		})
	}
}

func TestSignedBy(t *testing.T) {
	signed := narinfo.NarInfo{Signatures: []signature.Signature{{Name: "k-1"}}}
	for _, tt := range []struct {
		p    narinfo.NarInfo
		keys []string
		want bool
	}{
		{signed, []string{"k-0", "k-1"}, true},
		{signed, []string{"k-0"}, false},
		{narinfo.NarInfo{}, []string{"k-1"}, false},
		{narinfo.NarInfo{CA: "fixed:r:sha256:x"}, nil, true},
	} {
		if got := signedBy(tt.p, tt.keys); got != tt.want {
			t.Errorf("signedBy(%v, %v) = %v", tt.p.Signatures, tt.keys, got)
		}
	}
}

func TestFileSystemOfTheStore(t *testing.T) {
	mount := func(point, options, fileSystem string) string {
		return "30 1 8:1 / " + point + " " + options + " shared:1 - " + fileSystem + "\n"
	}
	root := mount("/", "rw", "ext4 /dev/sda1 rw")
	for _, tt := range []struct{ name, mounts, want string }{
		{"NixOS's read-only bind mount", root + mount("/nix/store", "ro", "ext4 /dev/sda1 rw"), ""},
		{"a root that has become read-only", mount("/", "rw", "ext4 /dev/sda1 ro,errors=remount-ro"), "read-only /\n"},
		{"the deepest mount counts", mount("/nix", "rw", "ext4 /dev/sdb ro") + root, "read-only /nix\n"},
		{"and the last one there", root + mount("/nix", "ro", "squashfs /dev/loop0 ro") + mount("/nix", "rw", "overlay overlay rw"), ""},
		{"other mounts don't", root + mount("/nix/.ro-store", "ro", "squashfs /dev/loop0 ro") + mount("/nix/store/a", "ro", "tmpfs tmpfs ro"), ""},
		{"compression", root + mount("/nix", "rw", "btrfs /dev/sdb rw,compress=zstd:3"), "store-compresses yes\n"},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Remove("/proc/self") // a link to the real one
			h.Mkdir("/proc/self")
			// Not h.Write, which would move the mount points into the test's folder.
			if err := os.WriteFile(h.Path("/proc/self/mountinfo"), []byte(tt.mounts), 0o644); err != nil {
				t.Fatal(err)
			}
			if got := h.Output(program("preflight.sh", (Engine{}).questions(nil, shortCacheWait)) + "\nsay_file_system; :"); got != tt.want {
				t.Errorf("expected %q, got %q", tt.want, got)
			}
		})
	}
}
