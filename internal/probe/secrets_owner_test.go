package probe

import (
	"os/exec"
	"testing"
)

// The owner of a secret can make it a sparse file of any size. Reading that would never end, and fill the host's memory.
func TestEndlessSecret(t *testing.T) {
	cmd := exec.CommandContext(t.Context(), "timeout", "20", "sh", "-c", `. ./secrets.sh; say() { echo "$@"; }
salt=s secrets_folder=$0
printf text >"$0/hers" && secrets="hers 0 0 400 $(salted_digest 4 "$0/hers" | cut -c -64) 4 $0/hers" && truncate -s 1T "$0/hers" && secret_states`, t.TempDir())
	if out, err := cmd.CombinedOutput(); string(out) != "secret changed hers\noutdated-claim hers\n" {
		t.Errorf("got %q, %v", out, err)
	}
}
