package guests

import (
	"regexp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Guest is a container or a virtual machine. Hosts store its JSON; see [Record].
type Guest struct {
	// Scope is the unit that it runs in.
	Scope string `json:"scope"`
	// Name is empty if the engine's files can't be read.
	Name string `json:"name,omitempty"`
	// Running is how many its engine ran before the loss.
	Running int `json:"running,omitempty"`
	// StartedAt is Docker's time of its last start, and Root the folder in which Docker had it.
	StartedAt string `json:"startedAt,omitempty"`
	Root      string `json:"root,omitempty"`
	// Unit is the service that runs it, if it is one of NixOS's oci-containers.
	Unit string `json:"unit,omitempty"`
}

// oddCharacters must not get from a host into our sentences.
var oddCharacters = regexp.MustCompile(`[^-\w.]`)

// String has the name, and for a container the start of its id, as the engine shows it.
func (g Guest) String() string {
	name := oddCharacters.ReplaceAllString(g.Name, "?")
	id := oddCharacters.ReplaceAllString(g.Scope, "?")
	id = id[:min(len(id), len("docker-")+12)]
	switch {
	case name == "":
		return id
	case libvirt.scope.MatchString(g.Scope):
		return name
	}
	return name + " (" + id + ")"
}

// Engine is docker, podman or libvirt; empty for a scope that none of them makes.
func (g Guest) Engine() string {
	for _, e := range engines {
		if e.scope.MatchString(g.Scope) {
			return e.name
		}
	}
	return ""
}

// containerName matches the names that Docker and podman allow.
var containerName = regexp.MustCompile(`^[[:alnum:]][-\w.]*$`)

// Reference is how its engine's client finds a container: by its name, or else by the start of its id.
func (g Guest) Reference() string {
	if containerName.MatchString(g.Name) {
		return g.Name
	}
	_, id, _ := strings.Cut(strings.TrimSuffix(g.Scope, ".scope"), "-")
	return id[:min(len(id), 12)]
}

// List names them for a sentence.
func List(all []Guest) string { return strings.Join(lists.Map(all, Guest.String), ", ") }

// taskID ends the name of a swarm's task, which comes back with another one.
var taskID = regexp.MustCompile(`\.[a-z0-9]{25}$`)

func (g Guest) hasNameOf(other Guest) bool {
	if g.Name == "" || len(g.Name) != len(other.Name) {
		return false
	}
	return taskID.ReplaceAllString(g.Name, "") == taskID.ReplaceAllString(other.Name, "")
}
