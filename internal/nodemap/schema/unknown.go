package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
)

// unknownField describes an unknown field, with the known ones and what was probably meant.
func unknownField(name string, known []string) string {
	shown := " " + short(name)
	if IsPrivateKey(name) {
		shown = ""
	}
	return fmt.Sprintf("unknown field%s%s (known: %s)", shown, meant(name, known), strings.Join(known, ", "))
}

// synonyms are other names for our fields, in lower case, from ssh_config(5) and common use.
// Package peers has those of other tools.
var synonyms = map[string]string{
	"address": "host", "username": "ssh.user", "login": "ssh.user", "user": "ssh.user",
	"identityfile": "ssh.key", "sshkey": "ssh.key", "keyfile": "ssh.key", "privatekey": "ssh.key", "key": "ssh.key",
	"opts": "ssh.options", "options": "ssh.options", "port": "ssh.port", "sshport": "ssh.port",
	"hostpublickey": "ssh.hostKey", "publickey": "ssh.hostKey", "publichostkey": "ssh.hostKey", "hostkey": "ssh.hostKey",
	"system": "toplevel", "configuration": "toplevel", "config": "toplevel",
}

// deployField returns the place of the deploy setting that has this name; empty if there is none.
func deployField(name string) string {
	fields, _ := defined("deploy", "properties").(map[string]any)
	for current := range fields {
		if strings.EqualFold(name, current) {
			return "deploy." + current
		}
	}
	return ""
}

// meant ends the sentence: `; write …`, `; did you mean …`, or nothing.
func meant(name string, known []string) string {
	if name == "ssh" && slices.Contains(known, "user") {
		return "; write its fields here directly, without the ssh prefix"
	}
	if strings.Contains(strings.ToLower(name), "password") && (slices.Contains(known, "elevate") || slices.Contains(known, "options")) {
		return `; a login needs a key; for sudo pass --ask-password, or write elevate = { program = "sudo"; password.file = "…"; }`
	}
	if slices.Contains(known, "buildOnTarget") && slices.Contains([]string{"optional", "manual", "dependsOn", "local"}, name) {
		return "; write it in the node itself, beside deploy"
	}
	kind := peers.Field
	if slices.Contains(known, "age") {
		kind = peers.SecretField
	}
	row, theirs := peers.Find(kind, name)
	said := "; "
	if theirs {
		said = ", as in " + row.Names() + "; "
	} else {
		row.Ours = cmp.Or(synonyms[strings.ToLower(name)], deployField(name))
	}
	if row = placed(row, known); row.Ours != "" || row.Note != "" {
		return said + row.Remedy()
	}
	if hint := nearest.Hint(name, known); hint != "" {
		return hint
	}
	if slices.Contains(known, "options") && name != "" && name[0] >= 'A' && name[0] <= 'Z' && Matches("option", name+"=x") {
		return fmt.Sprintf(`; ssh_config options go in a list: options = [ "%s=…" ]`, name)
	}
	return ""
}

// placed returns a row with our field as one writes it beside the known fields. The row is empty
// if the field can't be written there.
func placed(row peers.Row, known []string) peers.Row {
	has := func(name string) bool { return slices.Contains(known, name) }
	field, _, _ := strings.Cut(row.Ours, " ")
	group, inner, _ := strings.Cut(field, ".")
	layered := group == "ssh" || group == "deploy"
	switch {
	case row.Ours == "" || strings.HasPrefix(row.Ours, "-"):
	case layered && has(group), has(field):
	case layered && has(inner): // in the group itself, or in the environment's map
		row.Ours = strings.TrimPrefix(row.Ours, group+".")
	case group == "deploy" && has("user"): // among SSH settings
		row.Ours += " in the flake's map"
	case has("order") && (layered || field == "elevate"): // beside the nodes
		row.Ours = "defaults." + row.Ours
	default:
		return peers.Row{}
	}
	return row
}
