package hostkeys

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// A jump host's key must never pass for the node's, nor its revocations apply to the node.
func TestWitnessKeepsNodeAndJumpHostApart(t *testing.T) {
	t.Chdir(t.TempDir())
	const witness = "./witness"
	create(t, witness, Witness)
	all := []Shown{{Host: "gateway", Key: keyB}, {Node: true, Host: "web", Key: keyA}}
	for _, shown := range all {
		create(t, Revoked(witness, shown.Node), "revoked for "+shown.Host)
	}
	for _, shown := range all {
		login := Login()
		tokens := strings.NewReplacer("%I", "HOSTNAME", "%H", shown.Host, "%t %K", shown.Key)
		args := strings.Fields(tokens.Replace(Command(witness, shown.Node)))
		check := func() ([]byte, error) {
			cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
			cmd.Env = append(os.Environ(), login...)
			return cmd.Output()
		}
		if out, err := check(); err != nil || string(out) != "revoked for "+shown.Host {
			t.Errorf("%s: ssh reads %q (%v)", shown.Host, out, err)
		}
		if _, err := check(); err == nil {
			t.Errorf("%s: one login can check two keys", shown.Host)
		}
		if own := ParseRecord(textOf(t, RecordOf(witness, login))); slices.Contains(own, shown) != shown.Node {
			t.Errorf("%s: the login's record has %+v", shown.Host, own)
		}
	}
	if got := ParseRecord(textOf(t, Record(witness))); !slices.Equal(got, all) {
		t.Errorf("got %+v, want %+v", got, all)
	}
}
