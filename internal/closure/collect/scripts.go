package collect

import (
	"embed"

	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed *.sh
var scriptFiles embed.FS

// Scripts has reserve.sh, for the scripts of other packages that call Nix on a full disk.
var Scripts = shell.NewLibrary("closure/collect", scriptFiles, probe.Scripts)
