package trust

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// The daemon is as on a Mac: it has no sandbox, and doesn't trust the user.
func TestNoBuilderRunsOnAMac(t *testing.T) {
	store := nixtest.New(t)
	nix := store.Runner
	socket := filepath.Join(nix.Dir, "s")
	nix.Env = append(nix.Env, "NIX_DAEMON_SOCKET_PATH="+socket)
	ctx, stop := context.WithCancel(t.Context())
	daemon, err := nix.Start(ctx, child.Command{Name: "nix-daemon", Args: []string{"--option", "trusted-users", ""}})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { stop(); _ = daemon.Wait() }()
	for try := 0; !exists(socket) && try < 3000; try++ {
		time.Sleep(10 * time.Millisecond)
	}
	mark := filepath.Join(nix.Dir, "ran")
	flake := store.Flake(t, `{ it = system "it" { preferLocalBuild = true; args = [ "-c" "echo >`+mark+`; echo >$out" ]; }; }`)
	build := func(options [][2]string) error {
		args := []string{"build", "--store", "daemon", "--no-link", flake + "#it"}
		for _, o := range options {
			args = slices.Concat(args, []string{"--option"}, o[:])
		}
		_, err := nix.Run(ctx, child.Command{Name: "nix", Args: args})
		return err
	}
	if err := build(buildOptions("darwin")); err == nil || exists(mark) || !strings.Contains(err.Error(), "max-jobs") {
		t.Errorf("the builder ran: %t; %v", exists(mark), err)
	}
	if err := build(buildOptions("linux")); err != nil || !exists(mark) {
		t.Errorf("the request for a sandbox is enough, so the test shows nothing: %v", err)
	}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
