package docs

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/nix"
)

// object is a JSON object that keeps the order of its keys, because the reference follows the
// order of nix/schema.json.
type object struct {
	keys   []string
	values map[string]json.RawMessage
}

func (o *object) UnmarshalJSON(data []byte) error {
	if err := json.Unmarshal(data, &o.values); err != nil {
		return err
	}
	d := json.NewDecoder(bytes.NewReader(data))
	if _, err := d.Token(); err != nil {
		return err
	}
	for d.More() {
		key, err := d.Token()
		if err != nil {
			return err
		}
		o.keys = append(o.keys, key.(string))
		var skipped json.RawMessage
		if err := d.Decode(&skipped); err != nil {
			return err
		}
	}
	return nil
}

// shape has the parts of a schema entry that the reference uses.
type shape struct {
	Title       string `json:"title"`
	Description string `json:"description"`
	Ref         string `json:"$ref"`
	Type        any    `json:"type"`
	ReadOnly    bool   `json:"readOnly"`
	Properties  object `json:"properties"`
	Items       *shape `json:"items"`
	// AnyOf lists the forms of a field that has several.
	AnyOf []shape `json:"anyOf"`
}

func (s shape) refers() string { return strings.TrimPrefix(s.Ref, "#/$defs/") }

// schemaDefs returns the entries of nix/schema.json, and their names in order.
func schemaDefs() (names []string, defs map[string]shape) {
	var root struct {
		Defs object `json:"$defs"`
	}
	if err := json.Unmarshal(nix.Schema, &root); err != nil {
		panic("nix/schema.json: " + err.Error())
	}
	defs = map[string]shape{}
	for name, raw := range root.Defs.values {
		defs[name] = readShape(raw)
	}
	return root.Defs.keys, defs
}

func readShape(raw json.RawMessage) shape {
	var s shape
	if err := json.Unmarshal(raw, &s); err != nil {
		panic(fmt.Sprintf("nix/schema.json: %.60s: %v", raw, err))
	}
	return s
}

// meaningOf returns the description of a field or, if it has none, of its values.
func meaningOf(defs map[string]shape, field shape) string {
	if field.Description != "" {
		return field.Description
	}
	return defs[field.refers()].Description
}

const nodeMapIntro = notice + `# The node map

The node map lists the hosts to deploy. It is your flake's output ` + "`nodes`, and `deploy-ssh list` shows its nodes. To use another\noutput, name it after the command, as in `deploy-ssh list .#staging`" + `. The map is

- a list of nodes, deployed in its order;
- an attribute set of nodes by name, deployed in the order of their names, with ` + "`defaults`, `rollout`, `recipients` and `order`" + ` beside the nodes;
- or a set with ` + "`nodes`" + ` (a list or a set) and those settings beside it.

` + "```nix" + `
{
  defaults.ssh = { user = "deploy"; key = "/home/ann/.ssh/deploy"; };
  defaults.elevate = "sudo";
  db = { host = "10.0.0.2"; ssh.hostKey = builtins.readFile ./db.pub; };
  web = { tags = [ "eu" ]; ignoreUnits = [ "backup-*" ]; };
}
` + "```" + `

A node with neither ` + "`toplevel` nor `profiles` gets the flake's `nixosConfigurations.NAME`" + `.
A node's entry overrides ` + "`defaults`" + `, which override the built-in values.
` + "[`DEPLOY_SSH_NODES`](commands.md#environment)" + ` overrides all of them. A field that is absent or null
overrides nothing. Most empty ones don't either, but an empty ` + "`buildHost` does, and an empty `hostKey`" + ` is an error.
An unknown field is an error that names the nearest one. ` + "`deploy-ssh schema`" + ` prints
the JSON Schema of the map, and ` + "`deploy-ssh explain`" + ` each value with its origin.
`

// nodeMap makes the reference of the node map from the schema.
func nodeMap() string {
	names, defs := schemaDefs()
	var b strings.Builder
	b.WriteString(nodeMapIntro)
	section := func(title, def, text string) {
		fmt.Fprintf(&b, "\n## %s\n\n", title)
		if text != "" {
			b.WriteString(text + "\n\n")
		}
		b.WriteString(fieldTable(defs, defs[def].Properties))
	}
	section("The map", "contract", "")
	shared := readShape(defs["contract"].Properties.values["defaults"]).Properties.keys
	fmt.Fprintf(&b, defaultsSection, code(strings.Join(shared, "`, `")))
	section("A node", "node", "In an attribute set, a node may also be a NixOS configuration itself.")
	section("A profile", "profile", "A configuration or a package also works by itself. [Profiles](../profiles.md) explains them.")
	section("ssh", "entry", "`defaults` takes these, too, except `host` and `hostKey`.")
	section("A stage", "stage", "One program of `elevate`. [Becoming root](../becoming-root.md) explains them.")
	section("A step during a reboot", "rebootStep", "The deployer repeats it until it succeeds or the host is back. See [reboots](../reboots.md).")
	section("A password", "password", "It has one of these fields.")
	section("deploy", "deploy", "A node's values win over those of `defaults`, and flags win over both.")
	section("rollout", "rollout", "These apply to the whole fleet. The flags of the same names win.")
	section("expect", "expect", "If the host is another one, deploy-ssh writes nothing to it, and the verdict is `wrong-host`.")
	section("A step", "step", "An action (`run`, `put` or `get`), a `check`, or both. [Steps](../steps.md) explains them.")
	section("A check", "check", "It asks one thing: `run`, `unit`, `port`, `url` or `fact`.")
	section("put", "put", "")
	section("get", "get", "")
	section("A fact", "fact", "A command of your own that reads something from a host and changes nothing there. The built-in facts need no entry: see [facts](#built-in-facts).")
	section("A secret", "secret", "A file in `/run/deploy-ssh-secrets` on the host. It has one of `age`, `command`, `file` and `secret`.")
	b.WriteString("\nA secret in a string, or in the configuration of a module, is a set with only one of the first four.\n")
	b.WriteString(aModule)
	b.WriteString(environmentMap)

	var rows [][]string
	for _, name := range names {
		if def := defs[name]; strings.Contains(b.String(), valueLink(name)) {
			rows = append(rows, []string{name, plain(def.Description)})
		}
	}
	return b.String() + "\n## Values\n\n" + table([]string{"value", ""}, rows)
}

const defaultsSection = "\n## defaults\n\nThese fields of [a node](#a-node) can be set for all nodes: %s.\n\n" +
	"Default steps and modules surround a node's own: they come first in `before` and `duringReboot`, and last in `after`.\n" +
	"A node's step, fact, secret or module replaces a default one with the same name.\n"

// valueLink leads to the description of a kind of value.
func valueLink(name string) string { return "[" + name + "](#values)" }

// plainStrings are the kinds of value whose description would only repeat that of their fields.
var plainStrings = []string{
	"factName", "fileExtension", "hostName", "key", "localPath", "machineId", "mode", "place", "secretFile",
	"secretName", "specialisation", "stageProgram", "stepName", "title", "unitName", "url",
}

const environmentMap = `
## Environment map

` + "`DEPLOY_SSH_NODES` and `DEPLOY_SSH_OVERLAY` are JSON with `defaults` and `nodes` by name. Each entry has the fields of\n" +
	"[`ssh`](#ssh), and `elevate`, `local` and [`deploy`](#deploy) beside them:\n\n```json" + `
{"defaults": {"user": "deploy", "elevate": "sudo", "deploy": {"autoRollback": true}}, "nodes": {"web": {"host": "10.0.0.9", "options": ["Port=2222"]}}}
` + "```\n"

// aModule is about what people write. The schema has what Nix makes of it.
const aModule = `
## A module

Steps, facts and secrets with a configuration. ` + "`deploy-ssh.lib.mkModule { … }`" + ` makes a module, and
` + "`modules = [ (postgres { major = 17; }) ]`" + ` uses it on a node.

| argument | meaning |
| --- | --- |
| ` + "`name`" + ` | The names of its steps begin with it. |
| ` + "`version`" + ` | For people; it may be missing. |
| ` + "`config`" + ` | The fields of its configuration, each a JSON Schema. A field without ` + "`default`" + ` must be set; with ` + "`default = null`" + `, it may be null. ` + "`deploy-ssh.lib.secret`" + ` is for a secret, ` + "`deploy-ssh.lib.package`" + ` for a package. |
| ` + "`make`" + ` | A function ` + "`{ config, node }: { secrets = { }; facts = { }; before = [ ]; after = [ ]; }`" + `, whose result may lack any part. |

` + "`make`" + ` names the arguments that it wants:

- ` + "`config`" + ` is the configuration, with defaults. A secret in it is a reference, for ` + "`secrets`" + `, ` + "`stdin`" + ` and the ` + "`text`" + ` of a file.
- ` + "`node`" + ` has the ` + "`name`" + `, ` + "`host`" + `, ` + "`tags`" + ` and ` + "`user`" + ` (the login user) that the map has. ` + "`node.toplevel`" + ` is the node's system as
  it is written in the map, and ` + "`node.system`" + ` its platform, such as ` + "`x86_64-linux`" + `. These two evaluate a part of the NixOS
  system when the map is read, as in ` + "`node.toplevel.config.system.nixos.release`" + `. That takes about 0.7 s and 100 MB for each
  node. Packages cost less from the flake's nixpkgs: ` + "`nixpkgs.legacyPackages.x86_64-linux.zfs`" + `.
- ` + "`name`" + ` is the module's name. Whoever uses a module twice on a node gives one use another name:
  ` + "`(site { … }) // { name = \"shop\"; }`" + `. With ` + "`name`" + ` in them, the names of its secrets and facts differ, too.
`

// places has the sections of the entries that are objects.
var places = map[string]string{
	"entry": "ssh", "shared": "ssh", "expect": "expect", "deploy": "deploy", "rollout": "rollout", "node": "a-node",
	"step": "a-step", "rebootStep": "a-step-during-a-reboot", "check": "a-check", "put": "put", "get": "get", "fact": "a-fact", "password": "a-password",
	"secret": "a-secret", "source": "a-secret", "module": "a-module", "profile": "a-profile",
}

// entriesOf has what the entries of sets by name are.
var entriesOf = map[string]string{"facts": "fact", "secrets": "secret", "profiles": "profile"}

func fieldTable(defs map[string]shape, fields object) string {
	var rows [][]string
	for _, name := range fields.keys {
		field := readShape(fields.values[name])
		if field.ReadOnly {
			continue
		}
		rows = append(rows, []string{code(name), kindOf(defs, name, field), plain(sentence(meaningOf(defs, field)))})
	}
	return table([]string{"field", "value", "meaning"}, rows)
}

// kindOf names the kind of a field's value, with a link.
func kindOf(defs map[string]shape, name string, s shape) string {
	ref := s.refers()
	if def := defs[ref]; def.Items != nil {
		s, ref = def, ""
	}
	switch place, isObject := places[ref]; {
	case entriesOf[ref] != "":
		return fmt.Sprintf("set of [%s](#%s)", ref, places[entriesOf[ref]])
	case isObject:
		return fmt.Sprintf("[set](#%s)", place)
	case slices.Contains(plainStrings, ref):
		return "string"
	case ref != "":
		return valueLink(ref)
	case s.Items != nil && s.Items.refers() == "node":
		return "[nodes](#a-node)"
	case s.Items != nil:
		item := s.Items.refers()
		if item == "text" || slices.Contains(plainStrings, item) || s.Items.Type == "string" { // nobody has to read more about it
			return "list of strings"
		}
		if places[item] == "" {
			return "list of " + valueLink(item)
		}
		return fmt.Sprintf("list of [%s](#%s)", item, places[item])
	case name == "defaults":
		return "[set](#defaults)"
	case name == "toplevel":
		return "system"
	case s.Type == nil && len(s.AnyOf) > 0:
		var kinds []string
		for _, form := range s.AnyOf {
			kinds = append(kinds, kindOf(defs, name, form))
		}
		return strings.Join(kinds, " or ")
	}
	types, several := s.Type.([]any)
	switch {
	case several && slices.Contains(types, any("object")):
		return "set"
	case several: // the other one is null
		return fmt.Sprint(types[0])
	}
	return fmt.Sprint(s.Type)
}
