package facts

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
)

// summary turns the raw lines of a script into the fields of its fact.
type summary struct {
	// raw are the lines that the script prints.
	raw       []Field
	summarise func(raw map[string][]string) map[string][]string
}

// summaries are for the facts whose scripts don't print the fields themselves.
var summaries = map[string]summary{
	"package": {[]Field{
		{"name", Text, ""},
		{"uid", Number, ""},
		{"installed", List, "a store path, and the profile that has it"},
		{"unlisted", List, "a profile"},
		{"loaded", List, "a store path, and the cgroup of a process that maps it"},
		{"denied", Text, "all, or process"},
	}, summarisePackage},
}

const runningSystem = "/run/current-system"

func summarisePackage(raw map[string][]string) map[string][]string {
	fields := map[string][]string{}
	add := func(field, value string) { fields[field] = append(fields[field], value) }
	eachOutput := func(lines []string, do func(storePath, version, place string)) {
		for _, line := range lines {
			storePath, place, _ := strings.Cut(line, " ")
			if version, isOutput := packages.VersionOf(storePath, raw["name"][0]); isOutput {
				version = cmp.Or(version, "unknown")
				add("versions", version)
				do(storePath, version, place)
			}
		}
	}
	// A patch that fixes a hole changes the store path, and often not the version.
	isInstalled, isInSystem := map[string]bool{}, map[string]bool{}
	eachOutput(raw["installed"], func(storePath, version, profile string) {
		isInstalled[storePath] = true
		if profile == runningSystem {
			isInSystem[storePath] = true
			add("system", version)
		} else {
			add("profiles", version+" in "+profile)
		}
	})
	var outdated []string
	eachOutput(raw["loaded"], func(storePath, version, cgroup string) {
		use := version + " in " + unitOf(cgroup)
		if !isInstalled[storePath] {
			use += " (not installed)"
		}
		add("loaded", version)
		add("units", use)
		if !isInSystem[storePath] {
			outdated = append(outdated, use)
		}
	})
	for _, what := range unreadOf(raw) {
		add("unread", what)
	}
	for field, values := range fields {
		fields[field] = lists.Union(values)
	}
	if len(outdated) > 0 { // a screen shows only the first few
		fields["units"] = lists.Distinct(lists.Union(outdated), fields["units"])
	}
	switch {
	case len(fields["versions"]) > 0:
		fields["exists"] = []string{"yes"}
	case len(fields["unread"]) == 0:
		fields["exists"] = []string{"no"}
	}
	return fields
}

// unreadOf names the profiles and processes that a script could not read.
func unreadOf(raw map[string][]string) (unread []string) {
	for _, profile := range raw["unlisted"] {
		unread = append(unread, "the profile "+profile)
	}
	switch {
	case slices.Contains(raw["denied"], "all"):
		return append(unread, "all processes")
	case !slices.Contains(raw["uid"], "0"): // /proc may even hide them
		return append(unread, "the processes of other users")
	case len(raw["denied"]) > 0:
		return append(unread, "some processes")
	}
	return unread
}

// unitOf names the unit of a cgroup. For one in a container or under a user's service manager, it adds the units around it.
func unitOf(cgroup string) string {
	var units []string
	for _, name := range slices.Backward(strings.Split(cgroup, "/")) {
		if slices.Contains([]string{".service", ".scope", ".socket", ".mount", ".swap"}, path.Ext(name)) {
			units = append(units, name)
		}
	}
	return cmp.Or(strings.Join(units, " of "), "no unit")
}
