package settings

import (
	"testing"
)

func TestCheckUnit(t *testing.T) {
	for glob, ok := range map[string]bool{
		"nginx.service": true, "backup-*": true, "*": true, "user@?.service": true, "-.mount": true,
		`dev-disk-by\x2dlabel-a.swap`: true, "a.b.timer": true, "*.mount": true,
		"": false, "nginx": false, "nginx.servce": false, "a b.service": false, "box/b.service": true, "a/b/c.service": false, "/b.service": false,
		"[ab].service": false, "a].service": false, "ü.service": false, "a\n.service": false, "a;b*": false, ".service*'": false,
	} {
		if err := CheckUnit(glob); (err == nil) != ok {
			t.Errorf("CheckUnit(%q) = %v", glob, err)
		}
	}
}

func TestCheckMachineID(t *testing.T) {
	const bare = "8d7a1e0012345678aaaabbbbccccdddd"
	for id, want := range map[string]string{
		"": "", bare: "", "x": "",
		"8D7A1E00-1234-5678-AAAA-BBBBCCCCDDDD": `"8D7A1E00-1234-5678-AAAA-BBBBCCCCDDDD": write it as in the host's /etc/machine-id: "` + bare + `"`,
	} {
		err := checkMachineID(id)
		if want == "" && err != nil || want != "" && (err == nil || err.Error() != want) {
			t.Errorf("%q: got %v", id, err)
		}
	}
}
