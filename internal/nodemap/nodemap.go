// Package nodemap has the node map as the whole program knows it: the nodes that people
// wrote, and the systems that Nix evaluated for them. It is pure.
//
// The JSON names of the fields are those of nix/schema.json; a test compares them. So a
// new field of a node is an entry there, a field here, and the code that uses it.
package nodemap

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// Map is a node map.
type Map struct {
	// Ref is the flake reference that it was read from, or the environment variable.
	Ref string
	// Implied says that the flake lists no nodes, so that its [Configurations] are the nodes. With OnlyDefaults it has a
	// map of settings for all of them, and otherwise no map at all.
	Implied, OnlyDefaults bool
	// Unvetted says that the map was found by its name alone and is nothing but a set of configurations. Flakes keep
	// such sets for other purposes, so it may include guests and installers.
	Unvetted bool
	// Tool is the other tool whose map this is, and ToolRef the reference of that map; both are empty for one of ours.
	Tool, ToolRef string
	// Additions is the reference of the output that adds our settings to such a map; empty if none does. If it has entries, it is also
	// Ref, unless the command has named the other map.
	Additions string
	// TheirSelection says that Rollout.Selection comes from the other tool's map.
	TheirSelection bool
	// Grows says that Rollout.Selection is explicit by default, because that output and the other map name different hosts.
	Grows bool
	// Builders is the value of Nix's setting `builders` that such a map asks for; empty for none.
	Builders string
	// Remarks say how the map was found, and what of another tool's map works differently here.
	Remarks []string
	// Ordered is false when the nodes came from an attribute set without
	// `order`; they are sorted by name then.
	Ordered bool
	// Defaults are the SSH settings of all nodes that have none of their own.
	Defaults SSH
	// Elevate is how the login users of these nodes become root.
	Elevate Elevation
	// Deploy is how to deploy nodes that say nothing else.
	Deploy Deploy
	// Rollout is how to go through the nodes, unless flags say otherwise.
	Rollout Rollout
	// Steps are those of all nodes. Package settings adds them to the nodes.
	Steps Steps
	// Recipients are the public keys of those who can read the map's secrets; see package vault.
	Recipients []string
	// Nodes are all nodes, selected or not, in deploy order. Their names are unique.
	Nodes []Node
	// Combined says that the first node gets one system that is made of all nodes.
	Combined bool
	// Evaluation says how Nix's answer was got.
	Evaluation Evaluation
}

// DefaultsRef is the reference of the output that has the map's defaults and rollout.
func (m Map) DefaultsRef() string { return cmp.Or(m.Additions, m.Ref) }

// RefOf is the reference of the output that has a node's own settings.
func (m Map) RefOf(n Node) string {
	if n.Theirs != nil {
		return m.ToolRef
	}
	return m.DefaultsRef()
}

// ListsOwnNodes reports whether a map of ours names the hosts, and not another tool's map or the flake's configurations.
func (m Map) ListsOwnNodes() bool {
	_, attribute, _ := strings.Cut(m.Ref, "#")
	return !m.Implied && m.Ref != m.ToolRef && attribute != Configurations && attribute != Macs
}

// SelectionRef is the reference of the output that has decided Rollout.Selection.
func (m Map) SelectionRef() string {
	if m.TheirSelection {
		return m.ToolRef
	}
	return m.DefaultsRef()
}

// Evaluation says how Nix's answer was got.
type Evaluation struct {
	// Cached is true when nothing had to be evaluated.
	Cached bool
	// Uncached is why the cache was not used, or why the answer was not saved in it;
	// "" when it was used.
	Uncached string
	// Warnings are about a cache that can't be trusted, and about too little memory.
	Warnings []string
}

// Node is one node of a map.
//
// As it is read from a map, an empty setting inherits the layer below. Package settings
// returns nodes whose settings are complete, with their Origins.
type Node struct {
	Name string `json:"name"`
	// Host is the address, name or ssh alias to connect to.
	Host string `json:"host,omitzero"`
	// FallbackHosts are further addresses of the same machine, in the order in which they are tried.
	FallbackHosts []string `json:"fallbackHosts,omitzero"`
	// Local says that the host needs no SSH if it is the machine that deploy-ssh runs on; see package local.
	Local bool `json:"local,omitzero"`
	// Tags are what `@TAG` selects the node by.
	Tags []string `json:"tags,omitzero"`
	// Optional says that the host may be offline, and Manual that only its name selects it for a change.
	Optional bool `json:"optional,omitzero"`
	Manual   bool `json:"manual,omitzero"`
	// DependsOn selects the nodes that come first.
	DependsOn []string `json:"dependsOn,omitzero"`
	SSH       SSH      `json:"ssh,omitzero"`
	// Elevate is how the login user becomes root.
	Elevate Elevation `json:"elevate,omitzero"`
	// Deploy is how to deploy the node, unless flags say otherwise.
	Deploy Deploy `json:"deploy,omitzero"`
	// Expect is who the host must be.
	Expect Expect `json:"expect,omitzero"`
	// IgnoreUnits are names and globs of units whose failure doesn't count; see [Node.Ignores].
	IgnoreUnits []string `json:"ignoreUnits,omitzero"`
	// Before and After are the steps around the activation, with those of the map's defaults.
	Before []Step `json:"before,omitzero"`
	After  []Step `json:"after,omitzero"`
	// DuringReboot are the steps that the deployer takes while the host is down for a reboot.
	DuringReboot []Step `json:"duringReboot,omitzero"`
	// Facts are those that the map defines, by name.
	Facts map[string]Fact `json:"facts,omitzero"`
	// Secrets are the files with secrets that the host has, by name.
	Secrets map[string]Secret `json:"secrets,omitzero"`
	// Modules are those whose steps, facts and secrets the node has, in their order.
	Modules []Module `json:"modules,omitzero"`
	// Profiles are those that this run selects, in their order.
	Profiles []Profile `json:"profiles,omitzero"`
	// ProfilesOrder names all profiles of the map, and the system among them; empty if there is only a toplevel.
	ProfilesOrder []string `json:"profilesOrder,omitzero"`
	// NoNixOS says that the node is known to have no NixOS system.
	NoNixOS bool `json:"noNixOS,omitzero"`
	// NoSystem says that this run deploys no NixOS system to the node: it has none, or only profiles are selected.
	NoSystem bool `json:"noSystem,omitzero"`

	// Theirs is what another tool's map says about the node; nil in one of ours.
	Theirs *Theirs `json:"-"`
	// Extension is the entry of the output `nodes` that extends that tool's node; nil if there is none.
	Extension *Node `json:"-"`
	// Unhonoured are the settings of that tool that refuse the node; see [Node.Refusal].
	Unhonoured []Unhonoured `json:"-"`
	// Unread says that only the name of that tool's node is known, because it isn't selected and its settings are slow to evaluate.
	Unread bool `json:"-"`
	// MapName is the name under which a host records the secrets of the node's map. It is the same in every checkout, and
	// empty without a map in Nix.
	MapName string `json:"-"`

	// Selected is false when the node was left out. It has no system then.
	Selected bool `json:"selected,omitzero"`
	// Named says that the operator has selected it by its name.
	Named bool `json:"-"`
	// OnlyByName says that nothing but its name makes it the node of this machine, although its map may mean another machine.
	OnlyByName bool `json:"-"`
	// Withheld says that it was left out only because it is Manual.
	Withheld bool `json:"-"`
	// MaySkip says that this run skips the node if its host is offline.
	MaySkip bool `json:"-"`
	// Taken are the machines of other nodes, which this run must not take for this one.
	Taken Taken `json:"-"`
	// LeftOut names what package trust has taken from the node of an untrusted map.
	LeftOut []string `json:"-"`
	// Awaits names the nodes that it depends on, also through others, once the settings are complete.
	Awaits []string `json:"-"`
	// Toplevel is the system; there is none when it didn't evaluate.
	Toplevel storepath.Path `json:"toplevel,omitzero"`
	// DrvPath is its derivation, which is in the store; there is none when the map names
	// a bare store path.
	DrvPath storepath.Path `json:"drvPath,omitzero"`
	// Needs are what else has to be built and copied, because steps and facts refer to it.
	Needs []Need `json:"needs,omitzero"`
	// System is the platform, such as x86_64-linux; "" when it isn't known.
	System string `json:"system,omitzero"`
	// SSHD is nil unless the evaluation has shown that the system refuses our default login.
	SSHD *SSHD `json:"-"`
	// EvalError is why this node alone doesn't evaluate, in Nix's words.
	EvalError string `json:"-"`
	// HasTheirConfirm says that Deploy.Confirm comes from another tool's setting or default.
	HasTheirConfirm bool `json:"-"`
	// Combined says that the toplevel is the one system of all nodes of the map.
	Combined bool `json:"-"`

	// Origins say which layer each setting comes from, by its place in the node, such as
	// "ssh.user"; see [Node.Origin]. They are nil until the settings are complete.
	Origins map[string]string `json:"-"`
}

// Module is one use of a module.
type Module struct {
	Name    string `json:"name"`
	Version string `json:"version,omitzero"`
	// Config is the configuration, with defaults. A secret in it is a [Source].
	Config json.RawMessage `json:"config,omitzero"`

	// The rest is only there until the settings are complete. Then the steps, facts and secrets are
	// the node's, and the configuration has been checked.

	// Shared says that it is one of the map's defaults, or takes the place of one.
	Shared bool `json:"shared,omitzero"`
	// Place is where the map has it, such as "nodes.db.modules.postgres".
	Place string `json:"place,omitzero"`
	// Fields are the JSON Schemas of the configuration's fields, by name.
	Fields  json.RawMessage   `json:"fields,omitzero"`
	Before  []Step            `json:"before,omitzero"`
	After   []Step            `json:"after,omitzero"`
	Facts   map[string]Fact   `json:"facts,omitzero"`
	Secrets map[string]Secret `json:"secrets,omitzero"`
}

// Origins of settings that no operator wrote.
const (
	OriginBuiltIn  = "built-in"
	OriginHost     = "the node's host"
	OriginNodeName = "the node's name"
)

// Origin says which layer a setting comes from, such as "ssh.user".
func (n Node) Origin(setting string) string {
	return cmp.Or(n.Origins[setting], OriginBuiltIn)
}

// SSH are the SSH settings of a node, or of a layer of settings.
type SSH struct {
	// Host takes the place of the node's own host. It is empty in a node whose settings are complete.
	Host string `json:"host,omitzero"`
	// User is the login name.
	User string `json:"user,omitzero"`
	// Port is the SSH port. Once a node's settings are complete it is 0, and Options has the port.
	Port int `json:"port,omitzero"`
	// Key is the path of the private key file on the deployer; "" leaves the choice to ssh.
	Key string `json:"key,omitzero"`
	// HostKey holds the pinned public keys of the host, one a line; see [SSH.HostKeys].
	HostKey string `json:"hostKey,omitzero"`
	// Options are Key=Value items of ssh_config; the first one wins.
	Options []string `json:"options,omitzero"`
}

// HostKeys are the pinned public keys; none means that the first key that the host shows is
// trusted and saved. It is for nodes whose settings are complete: each key is bare then.
func (s SSH) HostKeys() []string {
	if s.HostKey == "" {
		return nil
	}
	return strings.Split(s.HostKey, "\n")
}

// Expect is the identity that a host must have. An empty field is not compared.
type Expect struct {
	// MachineID is the host's /etc/machine-id.
	MachineID string `json:"machineId,omitzero"`
	// HostName is the host's own name, as its hostname command prints it.
	HostName string `json:"hostName,omitzero"`
}

// Chosen returns the selected nodes, and the names of the others.
func (m Map) Chosen() (nodes []Node, others []string) {
	for _, n := range m.Nodes {
		if n.Selected {
			nodes = append(nodes, n)
		} else {
			others = append(others, n.Name)
		}
	}
	return nodes, others
}

// Notes are remarks for the operator about the order of the nodes.
func (m Map) Notes() []string {
	if nodes, _ := m.Chosen(); m.Combined && len(nodes) > 0 {
		return []string{m.combination(nodes[0].Name)}
	}
	return nil
}

// NamesAsAddresses says why a selected node's name is its default address; empty if a map lists all of them.
func (m Map) NamesAsAddresses() string {
	switch {
	case m.OnlyDefaults:
		return m.Ref + " lists no nodes, so its settings apply to " + Configurations
	case m.Implied:
		return "the flake has no node map, so the nodes are " + m.Ref
	}
	return ""
}

// combination says which host gets the combined system, and why that one.
func (m Map) combination(first string) string {
	switch {
	case len(m.Nodes) == 1:
		return "combined: one system of all nodes goes to " + first
	case m.Ordered:
		return fmt.Sprintf("combined: one system of all %d nodes goes to %s, the first", len(m.Nodes), first)
	}
	return fmt.Sprintf("combined: one system of all %d nodes goes to %s, the first by name, since %s is an attribute set without `order`", len(m.Nodes), first, m.Ref)
}

// Names returns the names of nodes in their order.
func Names(nodes []Node) []string { return lists.Map(nodes, func(n Node) string { return n.Name }) }
