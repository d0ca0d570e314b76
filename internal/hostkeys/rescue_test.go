package hostkeys

import (
	"os"
	"path/filepath"
	"testing"
)

func TestRescue(t *testing.T) {
	for name, otherState := range map[string]bool{"to the home": false, "to a state folder that not every run reads": true} {
		t.Run(name, func(t *testing.T) {
			// No user has this number, so /tmp has no file for it.
			o := Origin{OwnHome: t.TempDir(), Temp: t.TempDir(), UID: -7}
			if otherState {
				o.StateHome = t.TempDir()
			}
			from, to := o.temporary()[0], o.states()[0]
			for file, text := range map[string]string{from: "a key\nb key", to: "b key\nc key"} {
				if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			Rescue(o)
			Rescue(o)
			if got, _ := os.ReadFile(to); string(got) != "b key\nc key\na key\n" {
				t.Errorf("the lasting file has %q", got)
			}
			if exists(from) != otherState {
				t.Errorf("the temporary file is there: %v", exists(from))
			}
		})
	}
}
