package nodemap

import "testing"

func TestIgnoresServicesOfUsers(t *testing.T) {
	for glob, want := range map[string]bool{"blog.service": true, "ann/blog.service": true, "~ann/*": true, "bob/blog.service": false} {
		if got := (Node{IgnoreUnits: []string{glob}}).Ignores("~ann/blog.service"); got != want {
			t.Errorf("%s: expected %t, got %t", glob, want, got)
		}
	}
}
