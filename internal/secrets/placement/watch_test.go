package placement

import (
	"slices"
	"testing"
)

func TestOldValuesDuringAWatch(t *testing.T) {
	for name, tt := range map[string]struct {
		failed bool
		want   tree
	}{
		"it passes": {false, tree{"a": "new", "removed": absent, ".old": absent, ".watched-id": absent}},
		"it fails":  {true, tree{"a": "old", "removed": "gone", ".watched-id": absent}},
	} {
		onHosts(t, name, func(t *testing.T, h *scriptHost) {
			h.put(tree{"a": "old", "removed": "gone", ".maps/removed,": "", ".watched-killed/text/a": "older"})
			s := setOf(h.secret("a", "new"))
			s.Terms = Terms{Watch: "id", OldSystem: "/nix/store/old"}
			h.must(h.place(s.files...))
			h.must(s.Tidy(t.Context(), h, false))
			h.expect(tree{"removed": absent, ".old": absent, ".watched-killed": absent})
			h.must(s.EndWatch(t.Context(), h, tt.failed))
			h.must(s.Restore(t.Context(), h, ""))
			h.expect(tt.want)
		})
	}
}

func TestServicesThatLackedASecret(t *testing.T) {
	onHosts(t, "only the wanted ones that are down start", func(t *testing.T, h *scriptHost) {
		const folder, names = "/nix/store/old/etc/systemd/system/", "EnvironmentFile=" + Folder
		h.put(tree{"rotated": "old", folder + "other.service": names + "/rotated\n"})
		all := units{"failed.service": failed + wanted, "skipped.service": skipped + wanted, "manual.service": failed, "stopped.service": inactive + wanted, "up.service": wanted}
		for unit := range all {
			h.put(tree{folder + unit: names + "/lost\n"})
		}
		all["other.service"], all["multi-user.target"], all["app.service"] = failed+wanted, "", inactive
		h.SetUnits(all)
		h.SetUnitsOnStart(units{"failed.service": restarted, "skipped.service": restarted})
		secrets := []file{h.secret("lost", "text"), h.secret("rotated", "new")}
		h.must(h.place(secrets...))
		if story := h.settle(Settling{}, secrets...); !slices.Contains(story, "restart failed.service skipped.service") {
			t.Errorf("got %q", story)
		}
	})
}
