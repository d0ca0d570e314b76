package probe

import "github.com/deploy-ssh/deploy-ssh/internal/util/shell"

// These texts are for the packages that don't use [Scripts] yet.
var (
	Functions          = script("observe.sh", nil) + join("restarts", "exits")
	UnitFunctions      = join("units", "steady", "users")
	NetworkFunctions   = join("network")
	HealthFunctions    = join("health")
	PassphraseFunction = join("passphrase")
	TrialFunctions     = join("passphrase", "loader", "trial")
	Trial              = TrialFunctions + join("asktrial")
	Loader             = join("installer", "loader", "bootsystems", "askloader")
	UnitChanges        = UnitFunctions + join("unitchanges")
	BootLayout         = "always=1\n" + join("bootsystems", "bootlayout", "askboot")
	BootLayoutIfDue    = "always=0\n" + join("bootsystems", "bootlayout", "askboot")
)

func join(names ...string) (all string) {
	for _, name := range names {
		text, _ := files.ReadFile(name + ".sh")
		all += shell.WithoutComments(string(text))
	}
	return all
}
