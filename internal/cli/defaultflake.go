package cli

import (
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

// defaultFlake is the reference for a command line that has none. The variable may name only an output, as in #clan.
func defaultFlake(p Process) (string, error) {
	ref := p.getenv(settings.KeyFlake)
	switch {
	case ref == "":
		return nodemap.DefaultFlake, nil
	case strings.HasPrefix(ref, "#"):
		return nodemap.DefaultFlake + ref, nil
	case !isRef(ref):
		return "", fmt.Errorf("%s %q: expected a path or URL, such as /etc/nixos or .#clan", settings.KeyFlake, ref)
	}
	return ref, nil
}

// chooseMap decides where the map comes from if the command line doesn't say: the variable, the system's flake for --local, or nowhere.
func (f *mapFlags) chooseMap(p Process) error {
	if err := f.useDefaultFlake(p); err != nil {
		return err
	}
	return f.useTargetHostAlone(p)
}

// useDefaultFlake takes the reference from the environment if the command line has none, and says so unless that is the flake
// of the current folder.
func (f *mapFlags) useDefaultFlake(p Process) error {
	if f.namesFlake || f.source.Plan != nil || f.ref != nodemap.DefaultFlake || p.getenv(settings.KeyFlake) == "" {
		f.useSystemFlake(p)
		return nil
	}
	ref, err := defaultFlake(p)
	if err != nil {
		return err
	}
	f.ref, f.namesFlake, f.fromVariable = ref, true, true
	flake, _, _ := strings.Cut(ref, "#")
	if pipeline.MapSum(p.deployer(), flake, nil, false) != pipeline.MapSum(p.deployer(), nodemap.DefaultFlake, nil, false) {
		say(p.Stderr, "using %s, from %s", p.redactor.Text(ref), settings.KeyFlake)
	}
	return nil
}
