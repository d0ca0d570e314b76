package probe

import (
	_ "embed"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed nosystem.sh
var noSystemScript string

// WithoutSystem is a script that reads any Linux or Mac, but for its NixOS system.
var WithoutSystem = OpenSteps + HoldFunctions + shell.WithoutComments(originFunctions+noSystemScript) + Identify
