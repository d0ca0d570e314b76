package closure

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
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
	special := map[string]host.System{hostile: {Interface: "systemd 3", Toplevel: toplevel + "/child"}}
	if err := os.Symlink("../child", toplevel+"/specialisation/"+hostile); err != nil {
		t.Fatal(err)
	}
	got, err := Inspect(toplevel)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(host.System{Platform: "aarch64-linux", Interface: "systemd 2", Label: "26.05", Specialisations: special}, got); diff != "" {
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
	outside := filepath.Join(os.TempDir(), fmt.Sprint("deploy-ssh-outside-", os.Getpid()))
	t.Cleanup(func() { _ = os.RemoveAll(outside) })
	if err := errors.Join(os.Rename(toplevel+"/specialisation", outside), os.Symlink(toplevel+"/child", outside+"/private"),
		os.Symlink(outside, toplevel+"/specialisation"), os.Symlink(outside, toplevel+"/kernel")); err != nil {
		t.Fatal(err)
	}
	got, err = Inspect(toplevel)
	there, failed := InspectThere(t.Context(), localShell{}, toplevel)
	for _, s := range []host.System{got, there} {
		if err := errors.Join(err, failed); err != nil || s.Boot != (host.BootParts{}) || len(s.Specialisations) > 0 {
			t.Errorf("through links that leave the store: %+v, %v", s, err)
		}
	}
}

type localShell struct{ Surveyor }

func (localShell) Run(ctx context.Context, s remote.Script) error {
	cmd := exec.CommandContext(ctx, "sh", "-c", s.Text)
	cmd.Stdout = s.Output
	return cmd.Run()
}
