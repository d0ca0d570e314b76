package pipeline

import (
	"context"
	"errors"
	"path/filepath"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
)

// CallerVariable has the command by which people start a front-end that calls us, such as "tofu apply".
const CallerVariable = "DEPLOY_CALLER"

// callerInput, followed by the front-end's command, is the origin of the settings that it passes.
const callerInput = "the input of "

// UnderOpenTofu reports whether one of our OpenTofu modules has started this deploy.
func (d Deployer) UnderOpenTofu() bool { return d.Getenv(CallerVariable) == "tofu apply" }

// CopiesWorkDir returns the folder of a flake that contains the working directory, if Nix would copy all of it to the store
// instead of the files that git tracks, or if git tracks OpenTofu's state. Otherwise it returns "".
func CopiesWorkDir(ctx context.Context, d Deployer, ref string) string {
	return copiesFiles(ctx, d, ref, ".", "*.tfstate", "*.tfstate.backup")
}

// copiesFiles returns the folder of a flake that contains another folder, if Nix would copy all of it to the store, or if git
// tracks files in it that match the patterns. Otherwise it returns "".
func copiesFiles(ctx context.Context, d Deployer, ref, folder string, patterns ...string) string {
	place, _, _ := strings.Cut(ref, "#")
	place, _, _ = strings.Cut(place, "?")
	place, ignoresGit := strings.CutPrefix(place, "path:")
	if strings.Contains(place, ":") || isHive(d, ref) {
		return ""
	}
	here, _ := filepath.Abs(d.Path("."))
	work := Deployer{Dir: real(here)}
	dir := flakeRoot(real(work.Path(place)))
	if !HasFile(Deployer{Dir: dir}, "flake.nix") || !strings.HasPrefix(work.Path(folder)+"/", dir+"/") {
		return ""
	}
	if git, _ := localGit(ctx, d, dir); git != nil && !ignoresGit && !git.Tracks(ctx, patterns...) {
		return ""
	}
	return dir
}

// parseEnvironment reads our variables. A front-end sets the overlay itself, so its users know that one as its input.
func parseEnvironment(d Deployer) (settings.Environment, error) {
	env, err := settings.ParseEnvironment(d.Env)
	rename := func(source *string) {
		if caller := d.Getenv(CallerVariable); caller != "" && *source == settings.KeyOverlay {
			*source = callerInput + caller
		}
	}
	for i := range env.Maps {
		rename(&env.Maps[i].Source)
	}
	if wrong := new(settings.Error); errors.As(err, &wrong) {
		for i := range wrong.Problems {
			rename(&wrong.Problems[i].Source)
		}
	}
	return env, err
}
