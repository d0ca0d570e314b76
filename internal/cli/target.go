package cli

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/othertools"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
)

// targetFlags say how to reach a host without a node map, as for nixos-rebuild.
type targetFlags struct {
	host string
	sudo bool
	// given reports whether the operator wrote a flag.
	given func(flag string) bool
}

func (f *targetFlags) add(flags *pflag.FlagSet) {
	f.given = flags.Changed
	flags.StringVar(&f.host, "target-host", "", "reach the one selected node at `[USER@]HOST`, with the flags of ssh in NIX_SSHOPTS (as nixos-rebuild)")
	flags.BoolVar(&f.sudo, "sudo", false, "become root with sudo on the selected nodes (as nixos-rebuild)")
}

// words give these flags again.
func (f *targetFlags) words() (all []string) {
	if f.host != "" {
		all = append(all, "--target-host", f.host)
	}
	if f.sudo {
		all = append(all, "--sudo")
	}
	return all
}

// layers are the settings of these flags, which win over all others.
func (f *targetFlags) layers(p Process, m nodemap.Map) (all []settings.Map, err error) {
	selected, _ := m.Chosen()
	layer := func(flag string, entry settings.Entry) {
		l := settings.Map{Source: flag, Adds: true, Nodes: map[string]settings.Entry{}}
		for _, n := range selected {
			l.Nodes[n.Name] = entry
		}
		all = append(all, l)
	}
	if f.sudo {
		layer("--sudo", settings.Entry{Elevate: nodemap.Elevation{{Program: nodemap.Sudo}}})
	}
	if f.given == nil || !f.given("target-host") {
		return all, nil
	}
	switch flags := othertools.ReadFlags(strings.Fields(p.getenv("NIX_SSHOPTS"))); {
	case f.host == "": // as from a variable that is not set
		return nil, usageError{fmt.Errorf("--target-host is empty; write [USER@]HOST")}
	case len(selected) != 1:
		return nil, usageError{fmt.Errorf("--target-host is the address of one node, but %d are selected; choose one with --on: %s", len(selected), some(names(selected)))}
	case flags.Unknown != "" || flags.Config != "":
		return nil, fmt.Errorf("NIX_SSHOPTS: deploy-ssh has no option for %s; write a file of ssh_config, and name it with --ssh-config", cmp.Or(flags.Unknown, "-F"))
	default:
		layer("NIX_SSHOPTS", settings.Entry{SSH: nodemap.SSH{User: flags.User, Options: flags.Options}})
		layer("--target-host", settings.Entry{SSH: nodemap.SSH{Host: f.host}})
	}
	return all, nil
}
