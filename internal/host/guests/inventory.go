// Package guests decides which containers of Docker and podman and which guests of libvirt a deploy has lost, and whether they are
// still down. It is pure: guests.sh in package probe lists them. README.md has the rules.
package guests

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Inventory is what a host has listed at one moment.
type Inventory struct {
	// runs has the id of the current start of each running unit.
	runs map[string]string
	// installed has the engines' services that the system has, and those of Docker's containers that a boot starts.
	installed map[string]bool
	// runsCompose has the services about which the host was asked.
	runsCompose map[string]bool

	liveRestore bool
	// dockerRoot is the folder of Docker's containers; empty if it can't be read.
	dockerRoot string
	docker     map[string]container
	// podmanJSON has podman's files, one after the other.
	podmanJSON string
	// libvirtFiles are the folder of libvirt's definitions, if it can be read, and the files in it.
	libvirtFiles []string
}

// With adds a line of list_guests to an inventory, which may be nil. It skips what it can't read, because a full disk or an engine
// that is just writing a file must not cost a deploy its result.
func (inv *Inventory) With(line string) *Inventory {
	if inv == nil {
		inv = &Inventory{runs: map[string]string{}, installed: map[string]bool{}, runsCompose: map[string]bool{}, docker: map[string]container{}}
	}
	kind, value, _ := strings.Cut(line, " ")
	subject, detail, _ := strings.Cut(value, " ")
	switch kind {
	case "runs":
		inv.runs[strings.TrimPrefix(subject, "invocation:")] = detail
	case "has":
		inv.installed[subject] = true
	case "service":
		inv.runsCompose[subject] = detail == "compose"
	case "live-restore":
		inv.liveRestore = true
	case "docker-root":
		inv.dockerRoot = value
	case "docker":
		c := parseDocker(subject, detail)
		inv.docker[c.Scope] = c
	case "podman":
		inv.podmanJSON += value
	case "libvirt":
		inv.libvirtFiles = append(inv.libvirtFiles, value)
	}
	return inv
}

// container is a container or guest, with what its engine's files say about it.
type container struct {
	Guest
	exitCode int
	// isThrowaway is set by --rm. A client, such as the container's own service, sets wasStoppedByClient.
	isThrowaway, wasStoppedByClient, isOfCompose bool
	// startsAtBoot is set by the restart policies always and unless-stopped.
	startsAtBoot bool
}

// firstNumber keeps the first value of a repeated member.
type firstNumber struct{ value *int }

func (n *firstNumber) UnmarshalJSON(text []byte) error {
	if n.value != nil {
		return nil
	}
	return json.Unmarshal(text, &n.value)
}

// parseDocker reads the members that the host has taken from config.v2.json and hostconfig.json, at any depth. The exit codes of
// health checks follow the container's own, and its name follows the labels.
func parseDocker(id, object string) container {
	var members struct {
		Name, StartedAt                    string
		ExitCode                           firstNumber
		AutoRemove, HasBeenManuallyStopped bool
		RestartPolicy                      *struct{}
		OneOff                             string `json:"com.docker.compose.oneoff"`
	}
	_ = json.Unmarshal([]byte(object), &members) // the container exists all the same
	return container{
		Guest:              Guest{Scope: "docker-" + id + ".scope", Name: strings.TrimPrefix(members.Name, "/"), StartedAt: members.StartedAt},
		exitCode:           *cmp.Or(members.ExitCode.value, new(0)),
		isThrowaway:        members.AutoRemove,
		wasStoppedByClient: members.HasBeenManuallyStopped,
		isOfCompose:        members.OneOff == "False",
		startsAtBoot:       members.RestartPolicy != nil, // the host prints no other policy
	}
}

// parsePodman reads containers.json and volatile-containers.json, which has those with --rm. It is nil if either is damaged, or
// neither exists.
func parsePodman(files string) map[string]container {
	var all map[string]container
	for decoder := json.NewDecoder(strings.NewReader(files)); decoder.More(); {
		var listed []struct {
			ID    string
			Names []string
			Flags struct{ Volatile bool }
		}
		if decoder.Decode(&listed) != nil {
			return nil
		}
		if all == nil {
			all = map[string]container{}
		}
		for _, entry := range listed {
			scope := "libpod-" + entry.ID + ".scope"
			all[scope] = container{Guest: Guest{Scope: scope, Name: cmp.Or(entry.Names...)}, isThrowaway: entry.Flags.Volatile}
		}
	}
	return all
}

// engine is a program that runs containers or guests.
type engine struct {
	// service is the one whose stop also stops them. podman.service, libvirtd.service and containerd.service leave them running.
	service string
	// scope matches the unit of each.
	scope *regexp.Regexp
}

var (
	docker  = engine{"docker.service", regexp.MustCompile(`^docker-[0-9a-f]+\.scope$`)}
	podman  = engine{"podman-restart.service", regexp.MustCompile(`^libpod-[0-9a-f]+\.scope$`)}
	libvirt = engine{"libvirt-guests.service", regexp.MustCompile(`^machine-(?:qemu|lxc)\\x2d[0-9]+\\x2d(.+)\.scope$`)}
	engines = []engine{docker, podman, libvirt}
)

// roster has the containers or guests of one engine.
type roster struct {
	running []container
	// kept has those in the engine's files, running or not, by scope. It is nil if the files can't be read, and for libvirt.
	kept map[string]container
	// hasNames says that the running ones can be told apart.
	hasNames bool
}

func (inv *Inventory) roster(e engine) roster {
	var r roster
	switch {
	case e == docker && inv.dockerRoot != "":
		r.kept = inv.docker
	case e == podman:
		r.kept = parsePodman(inv.podmanJSON)
	}
	r.hasNames = r.kept != nil || e == libvirt
	for _, scope := range slices.Sorted(maps.Keys(inv.runs)) {
		match := e.scope.FindStringSubmatch(scope)
		if match == nil {
			continue
		}
		c := r.kept[scope]
		c.Scope = scope
		if e == libvirt {
			c.Name = strings.ReplaceAll(match[1], `\x2d`, "-")
		}
		r.running = append(r.running, c)
	}
	return r
}

// runs reports whether a container or guest runs, perhaps under a new id. Without names, it does if as many run as before.
func (r roster) runs(g Guest) bool {
	if slices.ContainsFunc(r.running, func(c container) bool { return c.Scope == g.Scope || g.hasNameOf(c.Guest) }) {
		return true
	}
	isNamed := g.Name != "" && r.hasNames
	return !isNamed && len(r.running) >= g.Running
}

// find returns the container in the engine's files, or the one that has taken its name.
func (r roster) find(g Guest) (container, bool) {
	if c, ok := r.kept[g.Scope]; ok {
		return c, true
	}
	for _, scope := range slices.Sorted(maps.Keys(r.kept)) {
		if g.hasNameOf(r.kept[scope].Guest) {
			return r.kept[scope], true
		}
	}
	return container{}, false
}
