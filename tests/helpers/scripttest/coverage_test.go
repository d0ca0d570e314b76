package scripttest

import (
	"os"
	"slices"
	"testing"
)

func TestScriptsThatNeverRun(t *testing.T) {
	folder := t.TempDir() + "/internal/app"
	if err := os.MkdirAll(folder, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"main.sh": "# uses: lib.sh\n", "lib.sh": "# uses: main.sh\n", "other.sh": "# uses: lib.sh\n"} {
		if err := os.WriteFile(folder+"/"+name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := neverRun(folder, []string{"app/main.sh"})
	if err != nil || !slices.Equal(got, []string{"other.sh"}) {
		t.Errorf("got %q, %v", got, err)
	}
}
