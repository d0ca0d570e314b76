package ssh

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestRelativeIncludesOfTheSystem(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh")
	for _, tt := range []struct {
		name, config, port string
		copied             bool
	}{
		{"none", "Port 1", "1", false},
		{"absolute", "Include <ETC>/d/*.conf\nPort 1", "2", false},
		{"relative", "include=d/*.conf # d/late\nPort 1", "2", true},
		{"quoted, after a missing one", `Include missing "d/with blank"`, "4", true},
		{"inside an absolute one", "Include <ETC>/d/nested", "3", true},
		{"for another host", "Host db\nInclude d/*.conf\nHost *\nPort 1", "1", true},
		{"a negated class", "Include d/[!b]*.conf\nPort 1", "1", true},
		{"a comment", "Include missing # d/late\nPort 1", "1", true},
	} {
		etc, c := t.TempDir(), client(t)
		for name, text := range map[string]string{
			"ssh_config": tt.config, "d/.hidden.conf": "Port 9", "d/a.conf": "Host db\nPort 9", "d/b.conf": "Port 2",
			"d/nested": "Include d/late", "d/late": "Port 3", "d/with blank": "Port 4",
		} {
			_ = os.Mkdir(etc+"/d", 0o700)
			if err := os.WriteFile(filepath.Join(etc, name), []byte(strings.ReplaceAll(text, "<ETC>", etc)), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		path, err := anchored(c.Dir, etc, etc+"/ssh_config", nil)
		if err != nil {
			t.Fatal(err)
		}
		e, err := c.ask(t.Context(), "-F", write(t, "Include "+path+"\n"), "web")
		if copied := path != etc+"/ssh_config"; err != nil || e.Get("port") != tt.port || copied != tt.copied {
			t.Errorf("%s: port %s, a copy: %v, %v", tt.name, e.Get("port"), copied, err)
		}
	}
}

// ssh looks at the mode only of those files of the system that it includes.
func TestSystemFileThatOthersCanWrite(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "ssh")
	c, file := client(t), write(t, "Include relative\n")
	if err := os.Chmod(file, 0o666); err != nil {
		t.Fatal(err)
	}
	for top, refused := range map[string]bool{file: false, write(t, "Include "+quoted(file)+" relative\n"): true} {
		path, err := anchored(c.Dir, t.TempDir(), top, nil)
		if err == nil {
			_, err = c.ask(t.Context(), "-F", write(t, "Include "+path+"\n"), "web")
		}
		if (err != nil) != refused {
			t.Errorf("want a refusal: %v, got %v", refused, err)
		}
	}
}
