package flake

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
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

// storeObject matches the beginning of a path in a store, up to the end of the object's name.
var storeObject = regexp.MustCompile(`(?:/[\w.+-]+)+?/[0-9a-df-np-sv-z]{32}-[\w+.?=-]+`)

// ownFiles returns the store objects with files that the deployer reads or runs as they are, such as a known_hosts file in an ssh
// option. Nix puts them in the store while it evaluates the map.
func (d document) ownFiles() []string {
	texts := []string{gjson.GetBytes(d.answer, "[defaults.ssh,nodes.#.ssh,theirs.shared]").Raw}
	for _, node := range gjson.GetBytes(d.answer, "theirs.nodes").Map() {
		texts = append(texts, node.Get("[sshOptions,keys.@values.#.keyFile,layers.#.sshOpts,profiles.@values.#.sshOpts]").Raw)
	}
	objects := storeObject.FindAllString(strings.Join(texts, " "), -1)
	// Any setting may name a file in the copy of a flake, without Nix noting that among the needs.
	for _, object := range storeObject.FindAllString(string(d.answer), -1) {
		isBuiltLater := func(need nodemap.Need) bool { return !need.DrvPath.IsZero() && need.Path.String() == object }
		if strings.HasSuffix(object, "-source") && !slices.ContainsFunc(slices.Concat(d.needs()...), isBuiltLater) {
			objects = append(objects, object)
		}
	}
	return lists.Distinct(objects)
}

// has reports whether the store still has what a saved answer refers to, and locates its needs. A file doesn't count just
// because it is there: ssh may have written it after a garbage collection.
func (s *Session) has(ctx context.Context, d document) bool {
	if locateNeeds(d.needs()...) != nil {
		return false
	}
	paths := append(d.ownFiles(), system{Needs: slices.Concat(d.needs()...)}.stored()...)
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
