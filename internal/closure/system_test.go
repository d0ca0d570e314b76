package closure

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

func TestInspect(t *testing.T) {
	toplevel, _ := filepath.EvalSymlinks(t.TempDir())
	lay := func(name, text string) {
		t.Helper()
		path := filepath.Join(toplevel, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := Inspect(toplevel); err == nil || !strings.Contains(err.Error(), "nixos-version") {
		t.Errorf("an empty folder: %v", err)
	}
	lay("nixos-version", "26.05")
	if _, err := Inspect(toplevel); err == nil || !strings.Contains(err.Error(), "bin/switch-to-configuration") {
		t.Errorf("a system that can't be switched to: %v", err)
	}
	lay("bin/switch-to-configuration", "")
	lay("system", "aarch64-linux\n")
	lay("init-interface-version", "systemd 2")
	const hostile = `-a '$(b)' *`
	lay("child/bin/switch-to-configuration", "")
	lay("child/init-interface-version", "systemd 3")
	lay("specialisation/no system/system", "")
	special := map[string]System{hostile: {Interface: "systemd 3", Toplevel: toplevel + "/child"}}
	if err := os.Symlink("../child", toplevel+"/specialisation/"+hostile); err != nil {
		t.Fatal(err)
	}
	got, err := Inspect(toplevel)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(System{Platform: "aarch64-linux", Interface: "systemd 2", Label: "26.05", Specialisations: special}, got); diff != "" {
		t.Errorf("Inspect (-want +got):\n%s", diff)
	}
	lay("kernel-params", "quiet")
	got.Boot.Params = "quiet"
	there, err := InspectThere(t.Context(), localShell{}, toplevel)
	if diff := cmp.Diff(got, there); err != nil || diff != "" {
		t.Errorf("InspectThere: %v (-here +there):\n%s", err, diff)
	}
	if err := errors.Join(os.Remove(toplevel+"/kernel-params"), os.Symlink("/etc/passwd", toplevel+"/kernel-params")); err != nil {
		t.Fatal(err)
	}
	if there, err = InspectThere(t.Context(), localShell{}, toplevel); err != nil || there.Boot.Params != "" {
		t.Errorf("through a link that leaves the store: %q, %v", there.Boot.Params, err)
	}
}

type localShell struct{ Surveyor }

func (localShell) Run(ctx context.Context, s remote.Script) error {
	cmd := exec.CommandContext(ctx, "sh", "-c", s.Text)
	cmd.Stdout = s.Output
	return cmd.Run()
}
