package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

const printOutPaths = "print-out-paths"

func (f *mapFlags) printsOutPaths() bool {
	on, _ := f.set.GetBool(printOutPaths) // false for a verb without the flag
	return on
}

func (f *mapFlags) checkOutPaths() error {
	switch {
	case slices.Contains(f.source.NixArgs, "--"+printOutPaths):
		return usageError{errors.New("--print-out-paths goes before --, because the arguments after it are for nix eval")}
	case !f.printsOutPaths():
	case f.job.Goal != job.GoalBuild:
		return usageError{errors.New("--print-out-paths is a flag of the build command; for a deploy, --json has each node's toplevel")}
	case f.json || f.resultsAsMarkdown:
		return usageError{errors.New("--print-out-paths can't be used with --json or --markdown")}
	}
	return nil
}

// reserveStdout keeps standard output for the store paths, if --print-out-paths asks for them. It returns the process for
// all other output, and where to write the paths.
func (f *mapFlags) reserveStdout(p Process) (Process, io.Writer) {
	if !f.printsOutPaths() {
		return p, io.Discard
	}
	paths := p.Stdout
	p.Stdout = p.Stderr
	return p, paths
}

func writeOutPaths(w io.Writer, results []report.Result) error {
	for _, r := range results {
		for _, path := range r.Built {
			if _, err := fmt.Fprintln(w, path); err != nil {
				return fmt.Errorf("writing the store paths: %w", err)
			}
		}
	}
	return nil
}
