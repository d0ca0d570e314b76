package closure

import (
	"embed"

	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/standin"
)

//go:embed *.sh
var scriptFiles embed.FS

var scripts = shell.NewLibrary("closure", scriptFiles, standin.Scripts, probe.Scripts)

// program is the text of a script with its inputs.
func program(name string, inputs shell.Vars) string { return scripts.Program(name, inputs).String() }
