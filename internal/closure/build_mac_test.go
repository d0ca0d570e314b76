package closure

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestAMacBuildsThroughItsDaemon(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir) // the path of a socket must be short
	daemon, err := net.Listen("unix", "socket")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = daemon.Close() }()
	for _, tt := range []struct{ kernel, socket, remote, want string }{
		{"Darwin", "socket", "", "daemon"},
		{"Darwin", "socket", "local", "local"},
		{"Darwin", "single-user", "", ""},
		{"Linux", "socket", "", ""},
	} {
		if err := os.WriteFile("nix-store", []byte("#!/bin/sh\nprintf %s \"$NIX_REMOTE\" >>store-used\nprintf , >>store-used\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		script := strings.NewReplacer("/nix/var/nix/daemon-socket/socket", tt.socket, "/nix/var/nix/gcroots", "gcroots").Replace(Build{}.text(Order{}))
		cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", fmt.Sprintf("uname() { echo %s; }; attended() { \"$@\"; }; : >store-used\n%s", tt.kernel, script))
		cmd.Env = append(os.Environ(), "PATH="+dir+string(filepath.ListSeparator)+os.Getenv("PATH"), "NIX_REMOTE="+tt.remote)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%+v: %v: %s", tt, err, out)
		}
		if got, _ := os.ReadFile("store-used"); !strings.HasPrefix(string(got), tt.want+",") {
			t.Errorf("%+v: the build used the store %q", tt, got)
		}
	}
}
