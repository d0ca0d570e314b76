package remote

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// What stands around each script is clean, too, as it runs.
func TestScripts(t *testing.T) {
	for name, text := range map[string]string{
		"attended":        wrap("marker", attendedScript(time.Minute)+"attended true\n"),
		"a shell session": scripts, "its script": strings.TrimLeft(numbered("marker", "true"), "0123456789"),
		"a command": wrapCommand("marker", []string{"echo", "it's"}), "its shell": commandShell, "the clean shell": CleanShell,
	} {
		tooltest.CheckScript(t, name, text)
		if strings.Contains(text, "<&0") && text != commandShell {
			t.Errorf("%s copies the input that its shell reads; see keepInput", name)
		}
	}
}

// No script of any package signals the process group that it finds itself in, or processes by their name.
func TestScriptsSignalByID(t *testing.T) {
	broad := regexp.MustCompile(`\bkill( -s \w+| -\w+)?( --)? (0|-1)\b|\b(pkill|killall)\b`)
	err := filepath.WalkDir("..", func(path string, _ fs.DirEntry, err error) error {
		if ext := filepath.Ext(path); err != nil || ext != ".sh" && ext != ".go" || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		if found := broad.Find(text); found != nil {
			t.Errorf("%s has %q", path, found)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
