package verdict

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestCollision(t *testing.T) {
	for line, want := range map[string]cause.Kind{
		"Existing file '/h/.bashrc' would be clobbered":                              cause.FilesInTheWay,
		"or use 'home-manager switch -b backup'":                                     cause.FilesInTheWay,
		"Existing file '/h/.bashrc.b' would be clobbered by backing up '/h/.bashrc'": cause.BackupInTheWay,
		"Existing file '/h/a' is in the way of '/s/a', will be moved to '/h/a.b'":    0,
	} {
		if got := collision([]string{"Activating checkLinkTargets", line}); got != want {
			t.Errorf("%s: got %d, want %d", line, got, want)
		}
	}
}
