package hostkeys

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/google/go-cmp/cmp"
)

const (
	keyA = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIJ1ZbXpGmEmQxZxXg5sQ1oFyqFz7d3SgQeFhR5V3aB1c"
	keyB = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIMJUatMIoFGCtjWkBkpCkU0aCvaMylAmGfl4UfKKjPxM"
)

func write(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "known hosts")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// Names are found as ssh finds them, whatever else the file has.
func TestLookUp(t *testing.T) {
	if _, err := exec.LookPath("ssh-keygen"); err != nil {
		t.Skip("no ssh-keygen on this machine")
	}
	runner := child.Local{Env: os.Environ()}
	plain := write(t, "garbage\n\n# a comment\n[web1]:2222,10.0.0.1 "+keyA+" root@web1\n@cert-authority *.example.org "+keyB+"\n@revoked web2 "+keyA+"\nweb2 "+keyB+"\n")
	hashed := write(t, "web1 "+keyA+"\n[web1]:2222 "+keyB+"\n")
	if out, err := exec.Command("ssh-keygen", "-q", "-H", "-f", hashed).CombinedOutput(); err != nil {
		t.Fatalf("hashing: %v: %s", err, out)
	}
	for _, tt := range []struct {
		file, name string
		want       []Entry
	}{
		{plain, "[web1]:2222", []Entry{{Line: 4, Key: keyA}}},
		{plain, "10.0.0.1", []Entry{{Line: 4, Key: keyA}}},
		{plain, "web1", nil},
		{plain, "a.example.org", []Entry{{Line: 5, Marker: "cert-authority", Key: keyB}}},
		{plain, "web2", []Entry{{Line: 6, Marker: "revoked", Key: keyA}, {Line: 7, Key: keyB}}},
		{hashed, "web1", []Entry{{Line: 1, Key: keyA}}},
		{hashed, "[web1]:2222", []Entry{{Line: 2, Key: keyB}}},
		{write(t, PinFile([]string{keyA, keyB})), "[any.name]:2222", []Entry{{Line: 1, Key: keyA}, {Line: 2, Key: keyB}}},
		{hashed, "web2", nil},
		{"/nonexistent", "web1", nil},
		{t.TempDir(), "web1", nil},
	} {
		got, err := LookUp(t.Context(), runner, tt.file, tt.name)
		if err != nil {
			t.Errorf("%s: %v", tt.name, err)
		}
		for i := range got {
			got[i].File, got[i].Text = "", ""
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s in %s (-want +got):\n%s", tt.name, tt.file, diff)
		}
	}
}

func TestParseRecord(t *testing.T) {
	got := ParseRecord("hop [gw]:2222 " + keyA + "\nnode web1 " + keyB + "\nnode web1 ssh-ed25519 garbage\nnode web1 " + keyA + "!\nhalf a li")
	want := []Shown{{Host: "[gw]:2222", Key: keyA}, {Node: true, Host: "web1", Key: keyB}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("shown keys (-want +got):\n%s", diff)
	}
}

// A line that is read can be written again and means the same.
func FuzzParseLine(f *testing.F) {
	for _, line := range []string{"web1 " + keyA, "@revoked * " + keyB + " x", "|1|F1E1KeoE/eEWhi10WpGv4OdiO6Y=|3988QV0VE8wmZL7suNrYQLITLCg= " + keyA, "# " + keyA, "a b c", "@cert-authority *.x,!y " + keyA} {
		f.Add(line)
	}
	f.Fuzz(func(t *testing.T, line string) {
		e, ok := ParseLine(line)
		if !ok {
			return
		}
		if Fingerprint(e.Key) == "no readable key" {
			t.Errorf("the key %q of the line %q has no fingerprint", e.Key, line)
		}
		again, ok := ParseLine("host " + e.Key)
		if !ok || again.Key != e.Key {
			t.Errorf("the key of %q comes back as %q", line, again.Key)
		}
		_ = parseFound("file", []byte("# Host x found: line 3 \n"+line))
	})
}
