package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
)

// dangerFlags say what becomes of a change that would lock us out, stop the next boot or hide data.
type dangerFlags struct {
	refuse   bool
	accepted dangerNames
}

// addDangers adds the flags of the verbs that bring a new system to hosts, or plan to.
func (f *mapFlags) addDangers() {
	f.set.BoolVar(&f.dangers.refuse, "refuse-dangers", false, "fail instead of warning if the new system would lock you out, not boot, or hide data; nothing is activated on that host")
	f.set.Var(&f.dangers.accepted, "accept-danger", "go ahead despite the danger called `NAME`, such as firewall; may be repeated")
}

// dangerNames is the value of --accept-danger.
type dangerNames []string

func (names *dangerNames) Set(text string) error {
	for name := range strings.SplitSeq(text, ",") {
		if !slices.Contains(danger.Names(), name) {
			return fmt.Errorf("there is no danger called %q; the names are %s", name, strings.Join(danger.Names(), ", "))
		}
		*names = append(*names, name)
	}
	return nil
}

func (names *dangerNames) String() string { return strings.Join(*names, ",") }
func (*dangerNames) Type() string         { return "NAME" }
