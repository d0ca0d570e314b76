package host

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A damaged history, or that of a later release, must not keep anybody from rolling back.
func TestUnreadableChangesAreSkipped(t *testing.T) {
	good := Change{Step: ChangeSetsDefault, Generation: 7, Deploy: "d", System: "/b", Before: Snapshot{Running: "/a", LinkOrder: LinkOrder{Staged: true}}}
	h, err := Parse([]byte("change ot 6 {}\nchange \nchange test 6 {\"system\":\"/a\",\"befo\nchange kexec 6 " + good.JSON() +
		"\nchange test 6 {\"system\":\"/a\",\"purpose\":\"new\"}\nchange test 6 {\"system\":\"a; b\"}\nchange boot 7 " + good.JSON() + "\nobserved yes\n"))
	if diff := cmp.Diff([]Change{good}, h.Changes); err != nil || diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
}
