package placement

import (
	"strings"
	"testing"
)

func TestAFailedRotationKeepsItsOldValuesThroughOtherMaps(t *testing.T) {
	// A deploy is "MAP:SECRET=VALUE,...", and fails if ! follows. With ^ it activates another system.
	for name, tt := range map[string]struct{ deploys, restored string }{
		"another map adds a secret":        {"nodes:a=bad! staging:b=1", "good"},
		"and rotates it":                   {"nodes:a=bad! staging:b=1 staging:b=2", "good"},
		"and drops it":                     {"staging:b=1 nodes:a=bad! staging:", "good"},
		"it brings another system":         {"nodes:a=bad! staging:b=1^ staging:b=2", "good"},
		"our map repairs it":               {"nodes:a=bad! staging:b=1 nodes:a=better", ""},
		"the value works after all":        {"nodes:a=bad! staging:b=1 nodes:a=bad", ""},
		"our map drops it":                 {"nodes:a=bad! staging:b=1 nodes:", ""},
		"our map was renamed, and repairs": {"nodes:a=bad! fleet:a=better", ""},
		"both have failed, and they mend":  {"staging:b=1 nodes:a=bad! staging:b=2! staging:b=3", "good"},
		"both have failed, and both mend":  {"staging:b=1 nodes:a=bad! staging:b=2! nodes:a=better staging:b=3", ""},
	} {
		for _, path := range []string{"a", "/var/keys/a"} {
			onHosts(t, name+" "+strings.ReplaceAll(path, "/", "_"), func(t *testing.T, h *scriptHost) {
				h.put(tree{})
				h.Mkdir("/nix/store/new")
				running := "/nix/store/old"
				for deploy := range strings.FieldsSeq("nodes:a=good " + tt.deploys) {
					word := strings.FieldsFunc(deploy, func(r rune) bool { return strings.ContainsRune(":=!^", r) })
					set := h.ofMap(word[0])
					if len(word) > 1 {
						set.files = []file{h.secret(strings.Replace(word[1], "a", path, 1), word[2])}
					}
					set.Terms.OldSystem = running
					if strings.HasSuffix(deploy, "^") {
						h.deploy(set, false)
						running = "/nix/store/new"
						h.Output("ln -sfn /nix/store/new /run/current-system")
					}
					h.deploy(set, !strings.HasSuffix(deploy, "!"))
				}
				if tt.restored == "" {
					h.expect(tree{".old": absent})
					return
				}
				h.expect(tree{".old/text/b": absent})
				rollback := h.ofMap("nodes")
				h.must(rollback.Restore(t.Context(), h, running))
				h.must(rollback.Tidy(t.Context(), h, true))
				h.expect(tree{path: tt.restored, ".old": absent, ".unproven": absent})
			})
		}
	}
}
