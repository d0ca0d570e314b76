package probe

import (
	_ "embed"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed unitchanges.sh
var unitChangesScript string

// UnitChanges, behind a script that reads a host, adds what has happened to its units since an activation that has not ended well.
var UnitChanges = UnitFunctions + shell.WithoutComments(unitChangesScript)
