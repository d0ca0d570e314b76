package facts

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
)

// This file has the fact package without a name, which only the verb facts reads.

// ListsReplaced reports whether this is the fact package without a name.
func (w Wanted) ListsReplaced() bool { return w.Name == "package" && len(w.Args) == 0 }

// Replaced is the answer to that.
type Replaced struct {
	Services []OldService `json:"services"`
	// Unread names the profiles and processes that could not be read.
	Unread []string `json:"unread,omitempty"`
}

// OldService is a unit whose processes have loaded packages that have been replaced since.
type OldService struct {
	// Unit is followed by the units around it, as in "pg.service of container@db.service".
	Unit     string       `json:"unit"`
	Packages []OldPackage `json:"packages"`
	// Obstacle says why no restart is offered; empty if one is.
	Obstacle string `json:"obstacle,omitempty"`
}

// OldPackage is a package that was replaced. A patch often keeps the version.
type OldPackage struct {
	Name      string   `json:"name"`
	Loaded    string   `json:"loaded"`
	Installed []string `json:"installed"`
}

// Restartable names the services whose restart may be offered.
func (r Replaced) Restartable() (units []string) {
	for _, s := range r.Services {
		if s.Obstacle == "" {
			units = append(units, s.Unit)
		}
	}
	return units
}

// ReplacedScript is the shell text whose output [ReadReplaced] reads.
func ReplacedScript() string { return scripts.Program("replaced.sh", nil).String() }

var replacedLines = []Field{
	{"uid", Number, ""},
	{"system", List, "a store path of the running system"},
	{"profile", List, "one that only another profile has"},
	{"unlisted", List, "a profile"},
	{"loaded", List, "a store path that none of them has, and the cgroup of a process that maps it"},
	{"denied", Text, "all, or process"},
	{"units", Text, "the output of systemctl show"},
}

// ReadReplaced finds the services with replaced packages. verbose adds login sessions, logind and D-Bus.
func ReadReplaced(output []byte, verbose bool) (Replaced, error) {
	raw, err := readFields(output, replacedLines)
	if err != nil {
		return Replaced{}, err
	}
	inSystem, inProfiles := versionsByName(raw["system"]), versionsByName(raw["profile"])
	byUnit := map[string][]OldPackage{}
	for _, line := range raw["loaded"] {
		storePath, cgroup, _ := strings.Cut(line, " ")
		name, version := packages.Split(storePath)
		installed := inSystem[name]
		if installed == nil {
			installed = inProfiles[name]
		}
		unit := unitOf(cgroup)
		isKnown := slices.ContainsFunc(byUnit[unit], func(p OldPackage) bool { return p.Name == name && p.Loaded == version }) // by another output
		if packages.IsPackage(storePath) && installed != nil && isListed(unit, verbose) && !isKnown {
			byUnit[unit] = append(byUnit[unit], OldPackage{Name: name, Loaded: version, Installed: installed})
		}
	}
	units := systemd.Parse(strings.Join(raw["units"], ""))
	found := Replaced{Services: []OldService{}, Unread: unreadOf(raw)}
	for _, unit := range slices.Sorted(maps.Keys(byUnit)) {
		slices.SortFunc(byUnit[unit], func(a, b OldPackage) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.Loaded, b.Loaded)) })
		found.Services = append(found.Services, OldService{Unit: unit, Packages: byUnit[unit], Obstacle: obstacleTo(unit, units)})
	}
	return found, nil
}

func versionsByName(storePaths []string) map[string][]string {
	versions := map[string][]string{}
	for _, storePath := range lists.Filter(storePaths, packages.IsPackage) {
		name, version := packages.Split(storePath)
		versions[name] = lists.Union(versions[name], []string{version})
	}
	return versions
}

var (
	// loginUnit matches login sessions, logind and D-Bus. A user's own service manager is in a scope of user@UID.service.
	loginUnit = regexp.MustCompile(`^(session-.*\.scope|.*\.scope of user@.*|` +
		`(user@\d+|systemd-logind|dbus(-broker)?|([\w-]+-)?getty(@.*)?|autovt@.*|display-manager|greetd|sshd@.*)\.service)( of |$)`)
	// imageUnit matches the containers of Docker, podman and Kubernetes, whose images have a store of their own.
	imageUnit = regexp.MustCompile(`(^| of )(docker|libpod|cri-containerd|crio)-[0-9a-f]{64}\.scope`)
)

// isListed reports whether a name that [unitOf] has made belongs in the answer.
func isListed(unit string, verbose bool) bool {
	if loginUnit.MatchString(unit) {
		return verbose
	}
	innermost, _, _ := strings.Cut(unit, " of ")
	return strings.HasSuffix(innermost, ".service") && !imageUnit.MatchString(unit)
}

// obstacleTo returns [OldService.Obstacle].
func obstacleTo(name string, all systemd.Units) string {
	unit, affected := all[name], restartedWith(name, all)
	switch {
	case slices.ContainsFunc(affected, loginUnit.MatchString):
		return "a restart may end logins"
	case strings.Contains(name, " of "):
		return "it belongs to a container or a user"
	case unit == nil:
		return "systemd did not describe it"
	case unit["Transient"] == "yes":
		return "it is transient"
	case unit["ActiveState"] == "activating" || unit.IsTimerJob():
		return "it is still starting, or a job at work"
	case unit["RefuseManualStart"] == "yes" || unit["RefuseManualStop"] == "yes":
		return "it forbids restarts"
	case len(lists.Intersect(affected, all.RunningTimerJobs())) > 0:
		return "a timer's running job needs it"
	}
	return ""
}

// restartedWith returns a unit, and those that systemd would restart with it.
func restartedWith(name string, all systemd.Units) []string {
	affected := []string{name}
	for i := 0; i < len(affected); i++ {
		affected = lists.Distinct(affected, all[affected[i]].List("RequiredBy", "BoundBy", "ConsistsOf"))
	}
	return affected
}
