package cli

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/screen/explain"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestNoValueOfTheMapBeginsALine(t *testing.T) {
	first := tooltest.Seed(t)
	for seed := first; seed < first+300; seed++ {
		e := tooltest.Hostile[explain.Node](rand.New(rand.NewPCG(seed, 0)), nil)
		e.Name = "web1" // the schema has checked it
		var screen strings.Builder
		screen.WriteString(e.Text())
		if err := showChecked(Process{Stdout: &screen, Stderr: &screen}, nil, []explain.Node{e}, nil); err != nil {
			t.Fatal(err)
		}
		if forged := tooltest.Forged(screen.String()); forged != nil {
			t.Fatalf("%q in\n%s", forged, &screen)
		}
	}
}
