package pipeline

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/report/planfile"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input/inputtest"
)

func TestStateSavedByAnEditor(t *testing.T) {
	state := t.TempDir()
	d := Deployer{Env: []string{"XDG_STATE_HOME=" + state}}
	keyFile, usesFile := filepath.Join(state, "deploy-ssh/plan.key"), filepath.Join(state, "deploy-ssh/known_uses")
	read := func(path string) string {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	save := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	checkKey := func(form string, want planfile.Sealer) {
		if got, err := sealer(d); err != nil || got.Name() != want.Name() {
			t.Errorf("%s: plan.key gives another key, or the error %v", form, err)
		}
	}

	first, err := sealer(d)
	if err != nil {
		t.Fatal(err)
	}
	key := read(keyFile)
	if len(key) != planfile.KeySize {
		t.Errorf("earlier releases refuse a plan.key of %d bytes", len(key))
	}
	for form, text := range inputtest.Files(key + "\n") {
		save(keyFile, text)
		checkKey(form, first)
	}
	old := "\xff\xfe" + key[3:] + "\n"
	save(keyFile, old)
	checkKey("random bytes of an earlier release", planfile.NewSealer([]byte(old)))

	markKnownUses(d, "map", []report.Use{{Place: "a"}})
	for form, text := range inputtest.Files(read(usesFile)) {
		save(usesFile, text)
		uses := []report.Use{{Place: "a"}}
		markKnownUses(d, "map", uses)
		if !uses[0].Known {
			t.Errorf("%s: known_uses has lost its entry", form)
		}
	}
}
