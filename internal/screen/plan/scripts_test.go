package plan

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
)

func TestGeneratedScriptsAreFoldedFirst(t *testing.T) {
	for name, tt := range map[string]struct {
		form                Form
		script, unit, shown int
	}{
		"room for one":    {Form{}, 31, 33, 0},
		"room for both":   {Form{}, 15, 5, 15},
		"a short snippet": {Form{}, 3, 25, 3},
		"-v":              {Form{All: true}, 31, 33, 31},
	} {
		script := edited("activation script", "", strings.Repeat("shell\n", tt.script))
		script.Kind = files.Activation
		unit := edited("shop.service", "", strings.Repeat("setting\n", tt.unit))
		all := []report.Planned{switching("a", script, unit), switching("b", script, unit)}
		text := tt.form.Show(all, report.Summary{}, screen.Layout{Width: 80}, false)
		if strings.Count(text, "+setting") != tt.unit || strings.Count(text, "+shell") != tt.shown {
			t.Errorf("%s:\n%s", name, text)
		}
	}
}
