package placement

import (
	"embed"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed *.sh
var files embed.FS

var scripts = shell.NewLibrary("secrets/placement", files, probe.Scripts, command.Scripts)

// script returns the text of a program that takes its turn on the host.
func (s *Set) script(name string, vars shell.Vars, h Host) string {
	vars["root"] = s.root
	vars["orphaned"] = command.Seconds(orphaned(h))
	return scripts.Program(name, vars).String()
}

// ownProgram is what place.sh starts beside the activation. It is stored on the host, so it gets no digest.
func (s *Set) ownProgram() shell.Program {
	return scripts.Program("own.sh", shell.Vars{"secrets_folder": s.root + Folder})
}

// orphaned is how long a script can last on the host after the connection was lost.
func orphaned(h Host) time.Duration { return h.Patience() + 15*time.Second }
