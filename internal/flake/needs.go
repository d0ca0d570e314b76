package flake

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// needs returns all store paths that steps and facts of the map refer to.
func (d document) needs() [][]nodemap.Need {
	all := [][]nodemap.Need{d.Defaults.Needs}
	for _, n := range d.Nodes {
		all = append(all, n.Needs)
	}
	return all
}

// sourceCopy matches the copy of a flake in the store. Any setting may name a file in it, and newer Nix makes it only
// when it evaluates the map.
var sourceCopy = regexp.MustCompile(`(?:/[\w.+-]+)+/[0-9a-z]{32}-source\b`)

// has reports whether the store still has what a saved answer refers to.
func (s *Session) has(ctx context.Context, d document, answer []byte) bool {
	for _, source := range sourceCopy.FindAll(answer, -1) {
		if _, err := os.Lstat(string(source)); err != nil {
			return false
		}
	}
	var paths []string
	for _, need := range slices.Concat(d.needs()...) {
		paths = append(paths, cmp.Or(need.DrvPath, need.Path).String())
	}
	missing, err := s.answers.Missing(ctx, paths)
	return err == nil && len(missing) == 0
}

// locateNeeds finds out where the outputs of derivations will be. Nix only says which derivations a text
// refers to.
func locateNeeds(all ...[]nodemap.Need) error { return locateNeedsWith(os.ReadFile, all...) }

// locateNeedsWith is [locateNeeds] with a function that reads a derivation.
func locateNeedsWith(readFile func(string) ([]byte, error), all ...[]nodemap.Need) error {
	var needs []*nodemap.Need
	for _, list := range all {
		for i := range list {
			needs = append(needs, &list[i])
		}
	}
	known := map[storepath.Path]map[string]string{}
	for _, need := range needs {
		if need.DrvPath.IsZero() {
			continue
		}
		outputs, read := known[need.DrvPath]
		if !read {
			text, err := readFile(need.DrvPath.String())
			if err != nil {
				return err
			}
			outputs = outputsOf(string(text))
			known[need.DrvPath] = outputs
		}
		path, err := storepath.Parse(outputs[need.Output])
		if err == nil && path.IsZero() {
			err = fmt.Errorf("only its build shows where its output %q is; steps can't refer to such a derivation", need.Output)
		}
		if err != nil {
			return fmt.Errorf("%v: %w", need.DrvPath, err)
		}
		need.Path = path
	}
	return nil
}

// A derivation begins with its outputs, each with its name, path, and the algorithm and digest of a
// fixed one: Derive([("out","/nix/store/…","",""),…],
var (
	outputList = regexp.MustCompile(`^[^\[]*\[((?:,?\("[^"]*","[^"]*","[^"]*","[^"]*"\))*)\]`)
	oneOutput  = regexp.MustCompile(`\("([^"]*)","([^"]*)"`)
)

// outputsOf returns the paths of a derivation's outputs by name. The library go-nix knows no store but
// /nix/store.
func outputsOf(derivation string) map[string]string {
	outputs := map[string]string{}
	if list := outputList.FindStringSubmatch(derivation); list != nil {
		for _, output := range oneOutput.FindAllStringSubmatch(list[1], -1) {
			outputs[output[1]] = output[2]
		}
	}
	return outputs
}
