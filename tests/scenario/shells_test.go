package scenario_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// greeting is a start-up file that prints on both streams, with and without the end of a line.
const greeting = "echo hello; printf hello; echo hello >&2; printf hello >&2\n"

// While a system runs, root's login shell reads the start-up file of that name. The systems are too large to travel in
// one command.
const shellsFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      bulk = name: derivation {
        inherit name;
        system = "x86_64-linux";
        builder = "/bin/dash";
        args = [ "-c" "/usr/bin/head -c 17M /dev/zero >$out" ];
      };
      system = name: file: [{
        name = "web1";
        host = "web1";
        toplevel = toplevels.mkToplevel {
          inherit name;
          units."init.service" = {
            wantedBy = [ "multi-user.target" ];
            text = "# ${bulk name}\n[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/cp /root/${file} /root/.bashrc\n";
          };
        };
      }];
    in {
      first = toplevels.mkToplevel { name = "first"; };
      one = system "one" "greeting";
      two = system "two" "greeting";
      three = system "three" "greeting";
      returns = system "returns" "returns";
      deaf = system "deaf" "deaf";
    };
}`

// Login shells and SSH servers that differ from the usual ones.
func TestShells(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22)}}, shellsFlake)
	w := &identities{rig: r, web1: r.Host("web1")}
	w.write(t, w.web1, "/root/greeting", greeting, 0o644)
	w.write(t, w.web1, "/root/returns", `exec > >(sed -u 's/$/\r/')`+"\n", 0o644)
	w.write(t, w.web1, "/root/deaf", "exec </dev/null\n", 0o644)
	runs := func(t *testing.T, name string) {
		t.Helper()
		w.sh(t, w.web1, "readlink -f /run/current-system | grep -e -"+name)
	}

	t.Run("a login begins to print", func(t *testing.T) {
		w.deploy(t, "one", "", "--confirm-timeout 30s").want(t, "web1", verdict.Switched)
		w.sh(t, r.Deployer, "ssh -o UserKnownHostsFile="+stateKeys+" web1 true | grep hello")
		w.deploy(t, "two", "").want(t, "web1", verdict.Switched)
		w.program(t, "", "rollback .#two --json --settle-time 0s").read(t).want(t, "web1", verdict.Switched)
		runs(t, "one")
		for _, call := range []string{"status .#one", "plan .#two", "facts .#one", "exec .#one -- true"} {
			if o := w.program(t, "", call); o.Code != 0 || strings.Contains(o.Stdout+o.Stderr, "hello") {
				t.Errorf("%s: exit code %d\n%s%s", call, o.Code, o.Stdout, o.Stderr)
			}
		}
	})

	t.Run("a login that can run no script confirms nothing", func(t *testing.T) {
		for _, name := range []string{"returns", "deaf"} {
			w.deploy(t, name, "", "--confirm-timeout 5s").want(t, "web1", verdict.RolledBack)
			runs(t, "one")
		}
	})

	runWeekly(t, "commands share the server's process group", func(t *testing.T) {
		w.write(t, w.web1, "/root/.bashrc", greeting, 0o644)
		w.write(t, w.web1, "/root/tailnetssh", compiled(t, "./cmd/tailnetssh"), 0o755)
		w.sh(t, w.web1, "systemd-run -q --unit=tailnetssh -p Restart=on-failure /root/tailnetssh 2022 && await 'ss -ltn | grep :2022'")
		settings := options("web1", "Port=2022")

		o := w.deploy(t, "three", settings)
		o.want(t, "web1", verdict.Switched)
		o.streamed(t)

		o = w.program(t, "DEPLOY_SSH_NODES='"+settings+"'", "exec .#three --timeout 3s -- sh -c 'echo here; sleep 1004; :'")
		if o.Stdout != "web1 | here\n" || !strings.Contains(o.Stderr, "timed-out") {
			t.Errorf("want a command that began and timed out:\n%s%s", o.Stdout, o.Stderr)
		}
		w.sh(t, w.web1, `await '! pgrep -fx "sleep 1004"'`)
		if o = w.program(t, "DEPLOY_SSH_NODES='"+settings+"'", "exec .#three -- true"); o.Code != 0 {
			t.Errorf("the server has ended with the command:\n%s", o.Stderr)
		}
	})
}

// compiled is the binary of a program for hosts.
func compiled(t *testing.T, program string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "program")
	build := exec.CommandContext(t.Context(), "go", "build", "-trimpath", "-o", path, program)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("building %s: %v\n%s", program, err, out)
	}
	binary, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(binary)
}
