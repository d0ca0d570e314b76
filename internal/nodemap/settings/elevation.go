package settings

import (
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// stageOrder is the order in which the programs of an elevation may start each other.
var stageOrder = []string{nodemap.Doas, nodemap.Sudo, nodemap.Su}

// checkElevation reports what is wrong with the stages of an elevation that the schema can't find.
func checkElevation(e nodemap.Elevation) error {
	last := -1
	for i, stage := range e {
		place := slices.Index(stageOrder, stage.Program)
		switch p := stage.Password; {
		case len(e) > 1 && place <= last:
			return fmt.Errorf("got %s; several programs must be in the order doas, sudo, su, each at most once", e)
		case i == len(e)-1 && stage.Target() != nodemap.Root:
			return fmt.Errorf("%s ends as the user %s, but a deploy needs root; remove `user` from the last program. To run a step as %[2]s, set user = %[2]q in the step", e, stage.User)
		case count(p.Age != "", len(p.Command) > 0, p.File != "", p.Name != "") > 1:
			return fmt.Errorf("the password for %s has several sources; expected one of `age`, `command`, `file` and `name`", stage.Program)
		}
		last = place
	}
	return nil
}

func count(conditions ...bool) int {
	return len(slices.DeleteFunc(conditions, func(holds bool) bool { return !holds }))
}
