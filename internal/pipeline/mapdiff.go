package pipeline

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// compareSettings adds which secrets, steps, facts and profiles differ between two revisions of a node. It names them, and shows no content.
func compareSettings(p *report.Planned, old, n nodemap.Node) {
	states := map[files.State]host.SecretState{files.Added: host.SecretMissing, files.Changed: host.SecretChanged, files.Removed: host.SecretExtra}
	eachDifference(old.Secrets, n.Secrets, func(name string, state files.State) {
		p.Secrets = append(p.Secrets, report.PlannedSecret{Secret: host.Secret{Name: name, State: states[state]}, Restart: n.Secrets[name].Restart})
	})
	oldSteps, newSteps := stepsByName(old), stepsByName(n)
	eachDifference(oldSteps, newSteps, func(name string, state files.State) {
		put := newSteps[name].Put
		if put == nil || fingerprint(put) == fingerprint(oldSteps[name].Put) {
			p.Warnings = p.Warnings.Add(fmt.Sprintf("the step %q was %s", name, state))
			return
		}
		if put.Absent {
			state = files.Removed
		}
		p.Puts = append(p.Puts, files.Change{Name: put.Path, Path: put.Path, Kind: files.Put, State: state, UsedBy: []string{name}, Withheld: files.Private})
	})
	if !slices.Equal(stepOrder(old, newSteps), stepOrder(n, oldSteps)) {
		p.Warnings = p.Warnings.Add("the steps run in another order, or at another point of the deploy")
	}
	eachDifference(old.Facts, n.Facts, func(name string, state files.State) {
		p.Warnings = p.Warnings.Add(fmt.Sprintf("the fact %q was %s", name, state))
	})
	for _, part := range lists.Without(old.Parts(), n.Parts()) {
		p.Warnings = p.Warnings.Add(fmt.Sprintf("the profile %q was removed from the map; the host keeps it", part))
	}
}

// ShownSettings returns those of a node's settings that a screen may show, by name. Each is a string or a list of strings.
type ShownSettings func(nodemap.Node, nodemap.Map) map[string]any

// changes has a line for each setting of a node that differs between two maps, apart from what [compareSettings] names.
func (shown ShownSettings) changes(old, n nodemap.Node, oldMap, m nodemap.Map) (lines []string) {
	before, after := shown(old, oldMap), shown(n, m)
	eachDifference(before, after, func(name string, _ files.State) {
		lines = append(lines, name+" "+describeChange(before[name], after[name]))
	})
	onlyNamed := func(n nodemap.Node, own, other nodemap.Map) map[string]any {
		onlyHere := lists.Without(names(own.Nodes), names(other.Nodes))
		place := slices.Index(lists.Without(names(own.Nodes), onlyHere), n.Name)
		return map[string]any{"elevate": n.Elevate, "modules": slices.Concat(n.Modules), "order": place}
	}
	eachDifference(onlyNamed(old, oldMap, m), onlyNamed(n, m, oldMap), func(name string, _ files.State) {
		if before[name] == after[name] { // otherwise it has its line
			lines = append(lines, "the setting "+name+" changes")
		}
	})
	return lines
}

// describeChange leaves out the items that two lists share, which may come from the environment.
func describeChange(was, is any) string {
	before, wasList := was.([]string)
	after, isList := is.([]string)
	if !wasList && !isList {
		return fmt.Sprintf("changes from %s to %s", cmp.Or(was, "unset"), cmp.Or(is, "unset"))
	}
	var parts []string
	if added := lists.Without(after, before); added != nil {
		parts = append(parts, "gains "+strings.Join(added, ", "))
	}
	if removed := lists.Without(before, after); removed != nil {
		parts = append(parts, "loses "+strings.Join(removed, ", "))
	}
	return cmp.Or(strings.Join(parts, " and "), "has another order")
}

func stepsByName(n nodemap.Node) map[string]nodemap.Step {
	all := map[string]nodemap.Step{}
	for _, step := range slices.Concat(n.Before, n.DuringReboot, n.After) {
		all[step.Name] = step
	}
	return all
}

// stepOrder lists those of a node's steps that the other revision has too, with an empty name at the end of each list.
func stepOrder(n nodemap.Node, other map[string]nodemap.Step) (names []string) {
	for _, list := range [][]nodemap.Step{n.Before, n.DuringReboot, n.After} {
		for _, step := range list {
			if _, shared := other[step.Name]; shared {
				names = append(names, step.Name)
			}
		}
		names = append(names, "")
	}
	return names
}

// eachDifference calls found for each name whose value differs, in the order of the names.
func eachDifference[T any](before, after map[string]T, found func(name string, state files.State)) {
	both := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	for _, name := range lists.Union(both) {
		was, existed := before[name]
		is, exists := after[name]
		switch {
		case !existed:
			found(name, files.Added)
		case !exists:
			found(name, files.Removed)
		case fingerprint(was) != fingerprint(is):
			found(name, files.Changed)
		}
	}
}

// inFlakeCopy matches a path in the store's copy of a flake, whose hash differs in every revision.
var inFlakeCopy = regexp.MustCompile(`(/[\w.-]+)+/[0-9a-z]{32}-source(/[\pL\w.+@/-]*)?`)

// fingerprint is equal for settings that mean the same in two revisions: a file or folder of the flake counts by its content.
func fingerprint(setting any) string {
	text, _ := json.Marshal(setting) // all settings came as JSON
	return inFlakeCopy.ReplaceAllStringFunc(string(text), func(path string) string {
		sum, inFlake := sha256.New(), inFlakeCopy.FindStringSubmatch(path)[2]
		// The pattern cuts off a name with a space, so its whole folder counts. Too many changes are better than a hidden one.
		if _, err := os.Lstat(path); err != nil && inFlake != "" {
			path = filepath.Dir(path)
		}
		_ = filepath.WalkDir(path, func(name string, entry fs.DirEntry, err error) error { // a missing file has the sum of nothing
			if err != nil {
				return err
			}
			link, _ := os.Readlink(name)
			fmt.Fprintf(sum, "%q %q\n", strings.TrimPrefix(name, path), link)
			if !entry.Type().IsRegular() {
				return nil
			}
			file, err := os.Open(filepath.Clean(name)) // #nosec G122 -- the store's copy of a flake doesn't change
			if err != nil {
				return err
			}
			defer func() { _ = file.Close() }()
			_, err = io.Copy(sum, file)
			return err
		})
		return fmt.Sprintf("%s %x", inFlake, sum.Sum(nil))
	})
}
