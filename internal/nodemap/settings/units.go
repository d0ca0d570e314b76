package settings

import (
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
)

// CheckUnit says what is wrong with a unit name or glob.
func CheckUnit(glob string) error {
	// Unit names are ASCII, and the schema's patterns can't express a closing bracket.
	ascii := !strings.ContainsFunc(glob, func(r rune) bool { return r == 0 || r > 0x7e })
	if !ascii || !schema.Matches("unit", glob) || strings.Contains(glob, "]") {
		return fmt.Errorf("%sexpected %s", schema.Shown("unit", glob), schema.Description("unit"))
	}
	return nil
}

// checkMachineID shows the right form of a machine id that was written as a UUID.
func checkMachineID(id string) error {
	if bare := strings.ToLower(strings.ReplaceAll(id, "-", "")); bare != id && schema.Matches("machineId", bare) {
		return fmt.Errorf("%swrite it as in the host's /etc/machine-id: %q", schema.Shown("machineId", id), bare)
	}
	return nil
}
