package placement

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestSecretsOfAnotherMapStay(t *testing.T) {
	t.Parallel()
	h := newHost(t)
	theirs, ours := h.wants(map[string]string{"a": "theirs"}), h.wants(map[string]string{"b": "ours"})
	shared, err := New(nodemap.Node{SharesSecrets: true}, nil)
	if err != nil {
		t.Fatal(err)
	}
	ours.Terms = shared.Terms
	for _, set := range []*Set{theirs, ours} {
		h.place(t, set)
		if err := set.Tidy(t.Context(), h, false); err != nil {
			t.Fatal(err)
		}
	}
	h.sees(t, ours, "same b")
	h.sees(t, theirs, "same a, extra b")
}
