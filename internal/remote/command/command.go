// Package command starts the commands of a node map, which steps, checks and facts have. They see the
// same variables everywhere.
package command

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/standin"
)

//go:embed *.sh
var files embed.FS

// Scripts has the functions with which other packages' scripts take turns and start commands.
var Scripts = shell.NewLibrary("remote/command", files, standin.Scripts, probe.Scripts)

// Words are a command as a program with its arguments. A script becomes one for sh, which ends at the
// first command that fails; with pipefail, where the shell has that, also at the first such pipe.
func Words(c nodemap.Command, pipefail bool) []string {
	switch {
	case c.Script == "":
		return c.Words
	case pipefail:
		return []string{"/bin/sh", "-c", Scripts.Program("start.sh", nil).String(), "sh", c.Script}
	}
	return []string{"/bin/sh", "-e", "-c", c.Script, "sh"}
}

// Programs are the folders of a place's programs for a PATH, each with a colon behind it.
func Programs(p nodemap.Place) string {
	var path strings.Builder
	for _, program := range p.Programs {
		path.WriteString(program + "/bin:")
	}
	return path.String()
}

// StorePaths are those that a command names, in these texts or among its programs.
func StorePaths(p nodemap.Place, texts []string) []string {
	var paths []string
	for _, text := range slices.Concat(p.Programs, texts) {
		paths = append(paths, storePath.FindAllString(text, -1)...)
	}
	return lists.Union(paths)
}

// storePath finds paths in texts, as Nix writes them.
var storePath = regexp.MustCompile(`/nix/store/[0-9a-df-np-sv-z]{32}-[0-9A-Za-z+._?=-]*[0-9A-Za-z+_?=-]`)

// Seconds is a duration for timeout and sleep.
func Seconds(d time.Duration) string { return fmt.Sprintf("%.0f", math.Ceil(d.Seconds())) }

// OnDeployer returns the deployer with the variables and programs that a command sees there. texts are all that the
// command gets. As on a host, they must name no unverified path, and DEPLOY_SYSTEM leads to none.
func OnDeployer(ctx context.Context, l child.Local, p nodemap.Place, vars shell.Vars, texts ...string) (child.Local, error) {
	if err := Verify(ctx, l, slices.Concat(p.Programs, texts)...); err != nil {
		return l, err
	}
	system := fmt.Sprint(vars["DEPLOY_SYSTEM"])
	if err := Verify(ctx, l, system); errors.As(err, new(*UnverifiedError)) {
		vars = maps.Clone(vars)
		vars["DEPLOY_SYSTEM"] = os.DevNull + system
	} else if err != nil {
		return l, err
	}
	l.Env = slices.Clone(l.Env)
	for name, value := range vars {
		l.Env = append(l.Env, fmt.Sprintf("%s=%v", name, value))
	}
	if programs := Programs(p); programs != "" {
		l.Env = append(l.Env, "PATH="+programs+child.Getenv(l.Env, "PATH"))
	}
	return l, nil
}
