package probe

import "github.com/deploy-ssh/deploy-ssh/internal/util/shell"

// These texts are for the packages that don't use [Scripts] yet.
var (
	Functions   = script("observe.sh", nil) + join("restarts", "exits")
	Loader      = join("installer", "loader", "bootsystems", "askloader")
	UnitChanges = join("units", "steady", "users", "unitchanges")
)

func join(names ...string) (all string) {
	for _, name := range names {
		text, _ := files.ReadFile(name + ".sh")
		all += shell.WithoutComments(string(text))
	}
	return all
}
