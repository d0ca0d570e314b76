package settings

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
)

// resolve replaces the names of secrets by the sources that these have in this node, and checks the sources.
//
// It copies what it changes: other nodes have the same steps of defaults, and other secrets of these names.
func (c *stepChecks) resolve(n *nodemap.Node) {
	declared := n.Secrets
	n.Secrets = maps.Clone(declared)
	for _, name := range slices.Sorted(maps.Keys(declared)) {
		secret := declared[name]
		at := c.path(*n, "secrets."+name) + "." + schema.Location([]string{name})
		secret.Source = c.declaredSource(declared, at, name)
		for i, unit := range secret.Restart {
			if unit == "" {
				c.add(at+".restartUnits"+schema.Index(i), "the unit has no name")
			}
			if strings.Contains(unit, "@.") {
				c.add(at+".restartUnits"+schema.Index(i), "%s is a template; name its instances, such as %s", unit, strings.Replace(unit, "@.", "@NAME.", 1))
			}
		}
		n.Secrets[name] = secret
	}
	if n.Theirs != nil && len(n.Theirs.Secrets) > 0 {
		all := map[string]nodemap.Secret{}
		maps.Copy(all, n.Secrets)
		for name, key := range n.Theirs.Secrets {
			if _, isReplaced := cmp.Or(n.Extension, &nodemap.Node{}).Secrets[name]; !isReplaced {
				all[name], n.Origins["secrets."+name] = key, "deployment.keys"
			}
		}
		n.Secrets = all
	}
	for _, part := range []struct {
		name  string
		steps []nodemap.Step
	}{{"before", n.Before}, {"duringReboot", n.DuringReboot}, {"after", n.After}} {
		for i := range part.steps {
			step, at := &part.steps[i], c.path(*n, part.name+schema.Index(i))
			step.Stdin = c.text(n.Secrets, at+".stdin", step.Stdin)
			if step.Put != nil && len(step.Put.Text.Secrets()) > 0 {
				put := *step.Put
				put.Text = c.text(n.Secrets, at+".put.text", put.Text)
				step.Put = &put
			}
		}
	}
}

// declaredSource is the source of a secret at a place of the map. It follows the names of other secrets.
func (c *stepChecks) declaredSource(declared map[string]nodemap.Secret, at, name string) nodemap.Source {
	source := declared[name].Source
	first, seen := source.Secret, []string{name}
	for source.Secret != "" {
		next, found := declared[source.Secret]
		if !found && len(seen) > 1 {
			return nodemap.Source{Secret: first} // the other secret has the problem
		}
		if !found {
			c.unknownSecret(declared, at, source.Secret)
			return source
		}
		if slices.Contains(seen, source.Secret) {
			c.add(at+".secret", "the secret refers to itself: %s", strings.Join(append(seen, source.Secret), " → "))
			return source
		}
		seen, source = append(seen, source.Secret), next.Source
	}
	if first == "" {
		c.notEmpty(at, source)
	}
	source.Secret = first
	return source
}

// text resolves the secrets in a text, by the node's secrets.
func (c *stepChecks) text(secrets map[string]nodemap.Secret, at string, text nodemap.Text) nodemap.Text {
	if len(text.Secrets()) == 0 {
		return text
	}
	text = slices.Clone(text)
	for i, part := range text {
		place := at
		if len(text) > 1 {
			place += schema.Index(i)
		}
		switch {
		case part.Secret == nil:
		case part.Secret.Secret == "":
			c.notEmpty(place, *part.Secret)
		default:
			found, known := secrets[part.Secret.Secret]
			if !known {
				c.unknownSecret(secrets, place, part.Secret.Secret)
			}
			source := found.Source
			source.Secret = part.Secret.Secret
			text[i].Secret = &source
		}
	}
	return text
}

// unknownSecret reports the name of a secret that the node doesn't have. It doesn't repeat the name, in case that is the
// secret itself.
func (c *stepChecks) unknownSecret(secrets map[string]nodemap.Secret, at, name string) {
	known := slices.Sorted(maps.Keys(secrets))
	c.add(at+".secret", "`secrets` has no entry with this name%s (known: %s)", nearest.Hint(name, known), cmp.Or(strings.Join(known, ", "), "none"))
}

func (c *stepChecks) notEmpty(at string, s nodemap.Source) {
	if s.Age == "" && s.File == "" && s.Option == (nodemap.KeyText{}) && (len(s.Command) == 0 || s.Command[0] == "") {
		c.add(at, "the source is empty; expected %s", schema.Description("oneSource"))
	}
}
