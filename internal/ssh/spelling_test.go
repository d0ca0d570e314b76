package ssh

import "testing"

func TestIsSpellingOf(t *testing.T) {
	for pair, want := range map[[2]string]bool{
		{"10.1", "10.0.0.1"}: true, {"10.0.0.02", "10.0.0.2"}: true, {"0x7f000001", "127.0.0.1"}: true, {"fd00:0::1", "fd00::1"}: true,
		{"10.0.0.1", "10.0.0.1"}: false, {"10.1", "10.0.0.2"}: false, {"web", "10.0.0.1"}: false, {"10.0.0.1", "10.0.0.2"}: false, {"101", "web"}: false,
	} {
		if got := isSpellingOf(pair[0], pair[1]); got != want {
			t.Errorf("%q: got %v", pair, got)
		}
	}
}
