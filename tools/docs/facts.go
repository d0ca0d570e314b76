package docs

import (
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
)

const factsIntro = `
## Built-in facts

A check of a [step](../steps.md#facts) can require these. A field that doesn't apply is missing, such as the home of a user who doesn't exist.

`

// factsPage makes the reference of the built-in facts.
func factsPage() string {
	var rows [][]string
	for _, fact := range facts.Facts {
		var args, fields []string
		for _, arg := range fact.Args {
			text := code(arg.Name) + ": " + plain(arg.Text)
			if arg.Default != "" {
				text += "; without it, " + code(arg.Default)
			}
			args = append(args, text)
		}
		for _, field := range fact.Fields {
			text := fmt.Sprintf("%s (%s)", code(field.Name), field.Kind)
			if field.Text != "" {
				text += ": " + plain(field.Text)
			}
			fields = append(fields, text)
		}
		rows = append(rows, []string{code(fact.Name) + ": " + plain(fact.Text), strings.Join(args, "<br>"), strings.Join(fields, "<br>")})
	}
	return factsIntro + table([]string{"fact", "arguments", "fields"}, rows)
}
