package storefiles

import (
	"context"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/effects"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

func unappliedText(changes []effects.Unapplied) string {
	var users, files []string
	for _, c := range changes {
		if c.Setting == effects.Password {
			users = append(users, c.Name)
		}
		if c.File != "" {
			files = append(files, c.File)
		}
	}
	return scripts.Program("unapplied.sh", shell.Vars{"users": strings.Join(users, "\n"), "files": strings.Join(files, "\n")}).String()
}

// Unapplied asks the host about its accounts and kernel modules. It returns nil without an answer, which only makes notes less exact.
func (f There) Unapplied(ctx context.Context, changes []effects.Unapplied) *effects.Host {
	var answer strings.Builder
	script := remote.Script{Doing: "asking the host about its accounts and kernel modules", Text: unappliedText(changes), Output: &answer}
	if f.Host.Run(ctx, script) != nil {
		return nil
	}
	return effects.ParseHost(answer.String())
}
