// Package guests decides which containers of Docker and podman and which guests of libvirt a deploy has lost, and whether they are
// still down. It is pure: guests.sh in package probe lists them. README.md has the rules.
package guests

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Inventory is what a host has listed at one moment.
type Inventory struct {
	// time is when the host made it.
	time time.Time
	// runs has the id of the current start of each running unit.
	runs map[string]string
	// proofs says how far each of those starts has lasted. It is nil unless the list belongs to a [Wait].
	proofs map[string]proof
	// installed has the engines' services that the system has, and those of containers that a boot starts.
	installed map[string]bool
	// runsCompose has the services about which the host was asked.
	runsCompose map[string]bool

	liveRestore bool
	// dockerRoot is the folder of Docker's containers; empty if it can't be read.
	dockerRoot string
	docker     map[string]container
	// podmanJSON has podman's files, one after the other.
	podmanJSON string
	// podmanSpares says that podman-restart.service stops only containers with a restart policy, as it did before podman 5.8.2.
	podmanSpares bool
	// recentStarts counts the starts of podman's scopes in the last minute.
	recentStarts map[string]int
	// libvirtFiles are the folder of libvirt's definitions, if it can be read, and the files in it.
	libvirtFiles []string
}

// With adds a line of list_guests to an inventory, which may be nil. It skips what it can't read, because a full disk or an engine
// that is just writing a file must not cost a deploy its result.
func (inv *Inventory) With(line string) *Inventory {
	if inv == nil {
		inv = &Inventory{
			runs: map[string]string{}, installed: map[string]bool{}, runsCompose: map[string]bool{},
			docker: map[string]container{}, recentStarts: map[string]int{},
		}
	}
	kind, value, _ := strings.Cut(line, " ")
	subject, detail, _ := strings.Cut(value, " ")
	switch kind {
	case "time":
		seconds, _ := strconv.ParseInt(value, 10, 64)
		inv.time = time.Unix(seconds, 0)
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
	case "podman-spares":
		inv.podmanSpares = true
	case "started":
		inv.recentStarts[subject]++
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
	// restarts counts how often its restart policy has started it again, and isRestarting says that it waits for the next time.
	restarts     int
	isRestarting bool
	// isRunning is Docker's own view, which is also true while it waits, and until it has noticed the container's end.
	isRunning bool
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
		RestartCount                       int
		Running, Restarting                bool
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
		restarts:           members.RestartCount,
		isRestarting:       members.Restarting,
		isRunning:          members.Running,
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
	name string
	// service is the one whose stop also stops them. podman.service, libvirtd.service and containerd.service leave them running.
	service string
	// scope matches the unit of each.
	scope *regexp.Regexp
}

var (
	docker  = engine{"docker", "docker.service", regexp.MustCompile(`^docker-[0-9a-f]+\.scope$`)}
	podman  = engine{"podman", "podman-restart.service", regexp.MustCompile(`^libpod-[0-9a-f]+\.scope$`)}
	libvirt = engine{"libvirt", "libvirt-guests.service", regexp.MustCompile(`^machine-(?:qemu|lxc)\\x2d[0-9]+\\x2d(.+)\.scope$`)}
	engines = []engine{docker, podman, libvirt}
)

// own returns those that belong to this engine.
func (e engine) own(all []Guest) []Guest {
	return slices.DeleteFunc(slices.Clone(all), func(g Guest) bool { return !e.scope.MatchString(g.Scope) })
}

// roster has the containers or guests of one engine.
type roster struct {
	running []container
	// steady are the running ones whose start has lasted. Outside a [Wait], those are the ones that aren't in a crash loop.
	steady []container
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
		if inv.isSteady(c) {
			r.steady = append(r.steady, c)
		}
	}
	return r
}

func (inv *Inventory) isSteady(c container) bool {
	if inv.proofs == nil {
		return !inv.isLooping(c)
	}
	return inv.proofs[c.Scope].left <= 0
}

// runs reports whether a container or guest runs at this moment, and isBack whether it also stays up.
func (r roster) runs(g Guest) bool   { return r.isAmong(r.running, g) }
func (r roster) isBack(g Guest) bool { return r.isAmong(r.steady, g) }

// isAmong finds a container or guest, perhaps under a new id. Without names, it does if the list is as long as before.
func (r roster) isAmong(all []container, g Guest) bool {
	if slices.ContainsFunc(all, func(c container) bool { return c.is(g) }) {
		return true
	}
	return !r.canName(g) && len(all) >= g.Running
}

// mayBeOneOf reports whether a running container or guest can be one of those that ran earlier.
func (r roster) mayBeOneOf(c container, earlier []Guest) bool {
	return slices.ContainsFunc(earlier, func(g Guest) bool { return c.is(g) || !r.canName(g) })
}

func (r roster) canName(g Guest) bool { return g.Name != "" && r.hasNames }

func (c container) is(g Guest) bool { return c.Scope == g.Scope || g.hasNameOf(c.Guest) }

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
