package placement

import (
	"context"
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
		h.put(tree{"rotated": "old"})
		all := units{"failed.service": failed + wanted, "skipped@a.service": skipped + wanted, "manual.service": failed, "stopped.service": inactive + wanted, "up.service": wanted}
		usersOf := func(_ context.Context, files []string) ([]string, error) {
			if !slices.Equal(files, []string{Folder + "/lost"}) {
				t.Errorf("it asked for the users of %q", files)
			}
			return []string{"failed.service", "skipped@.service", "manual.service", "stopped.service", "up.service"}, nil
		}
		all["other.service"], all["multi-user.target"], all["app.service"] = failed+wanted, "", inactive
		h.SetUnits(all)
		h.SetUnitsOnStart(units{"failed.service": restarted, "skipped@a.service": restarted})
		secrets := []file{h.secret("lost", "text"), h.secret("rotated", "new")}
		h.must(h.place(secrets...))
		if story := h.settle(Settling{UsersOf: usersOf}, secrets...); !slices.Contains(story, "restart failed.service skipped@a.service") {
			t.Errorf("got %q", story)
		}
	})
}
