package cli

import (
	"fmt"
	"regexp"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"
)

// The linker sets these in a release and in the Nix package.
var (
	Version = "0.16.0-dev"
	Commit  string
)

func newVersion(p Process) *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version and git commit",
		Example: `  deploy-ssh version`,
		Args:    noArgs,
		RunE: func(*cobra.Command, []string) error {
			_, err := fmt.Fprintf(p.Stdout, "deploy-ssh %s\n", fullVersion())
			return err
		},
	}
}

// fullVersion is the version with its commit, unless the version names that already or nobody knows it.
func fullVersion() string {
	commit := Commit
	if info, ok := debug.ReadBuildInfo(); ok && commit == "" {
		commit = commitOf(info)
	}
	if strings.Contains(Version, commit) {
		return Version
	}
	return Version + " (commit " + commit + ")"
}

// pseudoVersion ends the version that Go gives a module's commit without a tag.
var pseudoVersion = regexp.MustCompile(`\d{14}-([0-9a-f]{12})$`)

// commitOf is the commit that Go has noted: from a checkout's git, or from the version of a downloaded module.
func commitOf(info *debug.BuildInfo) string {
	commit, dirty := "", ""
	if found := pseudoVersion.FindStringSubmatch(info.Main.Version); found != nil {
		commit = found[1]
	}
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			commit = s.Value
		case s.Key == "vcs.modified" && s.Value == "true":
			dirty = "-dirty"
		}
	}
	return commit[:min(len(commit), 7)] + dirty
}
