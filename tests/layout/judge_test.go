package layout

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Code that touches hosts reports events. It may read a verdict, but makes neither a decision nor a result.
func TestOneJudge(t *testing.T) {
	makes := regexp.MustCompile(`verdict\.Decision\{|report\.Result\{|Verdict(:| =) verdict\.`)
	for _, folder := range []string{"deploy", "fleet", "profile", "session", "activate", "probe", "host"} {
		err := filepath.WalkDir(filepath.Join(project, "internal", folder), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			text, err := os.ReadFile(path)
			if found := makes.Find(text); found != nil {
				t.Errorf("%s has %s", path, found)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}
