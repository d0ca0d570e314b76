package redact

import (
	"embed"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed *.sh
var scriptFiles embed.FS

// Scripts has the functions by which a host finds and masks the secrets that we don't know.
var Scripts = shell.NewLibrary("util/redact", scriptFiles)
