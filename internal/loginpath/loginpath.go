// Package loginpath has the scripts that take a picture of the path of our login on a host, and that read such pictures.
// guard/README.md says what a picture has, and which questions the guard asks of it.
package loginpath

import (
	"embed"

	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed *.sh
var files embed.FS

// Scripts has this package's scripts.
var Scripts = shell.NewLibrary("loginpath", files, probe.Scripts)
