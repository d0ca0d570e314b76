// Package othertools translates the settings of deploy-rs, colmena and clan, which the readers in nix/readers have found, to ours.
// It is pure.
//
// A setting means what it means in the other tool. One that we can't honour refuses its node, and one that only differs
// gets a note: nothing is dropped silently.
package othertools

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Found is what a reader adds to the contract.
type Found struct {
	// Unrelated is set for a value that is no map of any tool: "package", or "data".
	Unrelated string
	Tool      string
	Shared    struct {
		AllowApplyAll *bool
		MachinesFile  string
		UnknownSchema string
	}
	// Nodes has the settings of those nodes that were read.
	Nodes map[string]json.RawMessage
}

// Login is who logs in where a tool takes the operator's own name, and where that name comes from.
type Login struct{ User, Origin string }

// Translate adds what was found to the map and its nodes.
func (f Found) Translate(m *nodemap.Map, operator Login) error {
	m.Tool = f.Tool
	if all := f.Shared.AllowApplyAll; all != nil && !*all {
		m.Rollout.Selection, m.TheirSelection, m.Grows = "explicit", true, false
	}
	if f.Shared.MachinesFile != "" {
		m.Builders = "@" + f.Shared.MachinesFile
	}
	if m.Defaults.User != "" {
		operator = Login{m.Defaults.User, m.DefaultsRef() + " defaults.ssh"}
	}
	var ignored []string
	noted := map[string][]string{}
	for i, n := range m.Nodes {
		text, read := f.Nodes[n.Name]
		if !read {
			continue
		}
		var tool interface{ translate(*translation) }
		switch f.Tool {
		case "deploy-rs":
			tool = &deployRS{node: n, operator: operator}
		case "clan":
			tool = &clan{node: n, earlier: *m}
		default:
			tool = new(colmena)
		}
		if err := json.Unmarshal(text, tool); err != nil {
			return fmt.Errorf("%s's settings of the node %s: %w", f.Tool, n.Name, err)
		}
		t := translation{Theirs: nodemap.Theirs{Origins: map[string]string{}}}
		tool.translate(&t)
		t.yieldTo(*m)
		m.Nodes[i].Theirs = &t.Theirs
		entry := cmp.Or(n.Extension, &nodemap.Node{})
		if n.Host+n.SSH.Host+entry.Host+entry.SSH.Host == "" && len(n.FallbackHosts) == 0 { // another address may be another machine
			m.Nodes[i].FallbackHosts = t.fallbackHosts
		}
		if n.Selected {
			ignored = append(ignored, t.ignored...)
			for _, note := range t.notes {
				noted[note] = append(noted[note], n.Name)
			}
		}
	}
	m.Remarks = append(m.Remarks, unfamiliarHive(f.Shared.UnknownSchema, ignored)...)
	for _, note := range slices.Sorted(maps.Keys(noted)) {
		m.Remarks = append(m.Remarks, some(noted[note])+": "+note)
	}
	return nil
}

// AddProfileTags gives the nodes the one thing of [Found.Translate] that their selection depends on.
func (f Found) AddProfileTags(nodes []nodemap.Node) {
	for i, n := range nodes {
		var node deployRS
		// Translate reports settings that can't be read, and that ends the run.
		if f.Tool == "deploy-rs" && json.Unmarshal(f.Nodes[n.Name], &node) == nil {
			nodes[i].Theirs = &nodemap.Theirs{ProfileTags: node.ProfileTags}
		}
	}
}

func some(names []string) string { return lists.Some(names, 4, 3) }

// translation collects what one node's settings mean.
type translation struct {
	nodemap.Theirs
	fallbackHosts []string
	notes         []string
	// ignored are the settings of a hive that we don't know.
	ignored []string
	// unset names the settings that only have the tool's default, because the flake doesn't set them.
	unset []string
}

// yieldTo removes the tool's defaults for the settings that the flake's own defaults have.
func (t *translation) yieldTo(m nodemap.Map) {
	if slices.Contains(t.unset, "ssh.user") && m.Defaults.User != "" {
		t.SSH.User = ""
		delete(t.Origins, "ssh.user")
	}
	if slices.Contains(t.unset, "elevate") && m.Elevate != nil {
		t.Elevate = nil
		delete(t.Origins, "elevate")
	}
	theirs, ours := reflect.ValueOf(&t.Deploy).Elem(), reflect.ValueOf(m.Deploy.Explicit())
	for i := range ours.NumField() {
		name := nodemap.FieldName(ours.Type().Field(i))
		if slices.Contains(t.unset, name) && !ours.Field(i).IsNil() {
			theirs.Field(i).SetZero()
			delete(t.Origins, "deploy."+name)
		}
	}
	if t.Deploy.GoBack == nil {
		t.Deploy.UnlessUpgraded = nil
	}
}

func (t *translation) note(format string, args ...any) {
	t.notes = append(t.notes, fmt.Sprintf(format, args...))
}

// otherTags notes the tags that can't be ours.
func (t *translation) otherTags(tags []string) {
	if len(tags) > 0 {
		t.note("the tags %q contain characters that --on and --exclude don't support", tags)
	}
}

// refuse refuses the way to the host, unless the operator gives a setting of ours or a flag in its place.
func (t *translation) refuse(unless nodemap.WayOut, format string, args ...any) {
	t.Unhonoured = append(t.Unhonoured, nodemap.Unhonoured{Reason: fmt.Sprintf(format, args...), Unless: unless})
}

// refuseDeploy is like refuse, but the commands that deploy nothing still work.
func (t *translation) refuseDeploy(unless nodemap.WayOut, format string, args ...any) {
	t.Unhonoured = append(t.Unhonoured, nodemap.Unhonoured{Reason: fmt.Sprintf(format, args...), Unless: unless, OnlyDeploy: true})
}

func (t *translation) host(host, origin string) {
	if err := settings.CheckHost(host); err != nil || host == "" {
		t.refuse(nodemap.OwnHost, "%s: %q is no host name or address; correct it, or add %s.host", origin, host, t.Place)
		return
	}
	t.SSH.Host, t.Origins["ssh.host"] = host, origin
}

func (t *translation) user(user, origin string) {
	if err := settings.CheckUser(user); err != nil {
		t.refuse(nodemap.OwnUser, "%s: %v; correct it, or add %s.ssh.user", origin, err, t.Place)
		return
	}
	t.SSH.User, t.Origins["ssh.user"] = user, origin
}

// flags adds the options that flags of ssh stand for, and returns the user that they name, if any.
func (t *translation) flags(words []string, origin string) (user string) {
	read := ReadFlags(words)
	if len(read.Ours) > 0 {
		t.note("ssh's %s left out: deploy-ssh decides that itself", strings.Join(read.Ours, " "))
	}
	if read.Config != "" {
		t.Unhonoured = append(t.Unhonoured, nodemap.Unhonoured{
			Reason: origin + " names an ssh configuration; give it to the whole run: --ssh-config " + shell.Line(read.Config), Unless: nodemap.SameConfig, Config: read.Config,
		})
	}
	if read.Unknown != "" {
		t.note("ssh's %s left out: deploy-ssh has no option for it", read.Unknown)
		t.refuse(nodemap.OwnOptions, "%s: deploy-ssh has no option for %s; write what the node needs in %s.ssh.options, as Key=Value", origin, read.Unknown, t.Place)
	}
	if len(read.Options) > 0 {
		t.SSH.Options, t.Origins["ssh.options"] = read.Options, origin
	}
	return read.User
}

// elevate takes a command that runs its arguments as root.
func (t *translation) elevate(command []string, origin string) {
	if program := elevator(command); program != "" {
		t.Elevate, t.Origins["elevate"] = nodemap.Elevation{{Program: program}}, origin
		return
	}
	t.refuse(nodemap.OwnElevate, "%s: deploy-ssh can't become root with %q; add %s.elevate = \"sudo\" (or doas, su, run0)", origin, strings.Join(command, " "), t.Place)
}

// set stores a setting of how to deploy, and its origin.
func set[T any](t *translation, into **T, name string, value T, origin string) {
	*into, t.Origins["deploy."+name] = &value, origin
}
