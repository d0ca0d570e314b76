package scenario_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// stall waits for as long as the machine has the file /stall.
const stall = "while [ -e /stall ]; do touch /stalled; sleep 0.1; done"

const poolFlake = `{
  outputs = { self }:
    let
      system = name: more: derivation ({
        name = "${name}-${builtins.readFile ./edit}";
        system = "x86_64-linux";
        builder = "/bin/sh";
        PATH = "/usr/bin";
        args = [ "-ec" "` + stall + `; mkdir -p $out/bin; touch $out/bin/switch-to-configuration $out/nixos-version; exit 0" ];
      } // more);
    in {
      first = (import ./toplevels { }).mkToplevel { name = "first"; };
      fleet = {
        defaults.deploy.buildHost = [ "small" "arm" "strong" ];
        nodes = {
          strong = { host = "big"; toplevel = throw "not selected"; };
          web1.toplevel = system "web1" { };
          web2.toplevel = system "web2" { };
          web3.toplevel = system "web3" { };
          board.toplevel = system "board" { system = "aarch64-linux"; };
          special.toplevel = system "special" { requiredSystemFeatures = [ "special" ]; };
          broken.toplevel = system "broken" { args = [ "-c" "echo >>/tries; exit 1" ]; };
        };
      };
    };
}`

func TestBuildPool(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22), {Name: "big"}, {Name: "small"}, {Name: "arm"}}}, poolFlake)
	w, big := &identities{rig: r, web1: r.Host("web1")}, r.Host("big")
	w.sh(t, r.Host("small"), `printf 'max-jobs = 1\ncores = 1\nsystem-features = special\n' >>/etc/nix/nix.conf`)
	w.sh(t, r.Host("arm"), `printf 'max-jobs = 1\ncores = 1\nsystem = aarch64-linux\nextra-platforms =\n' >>/etc/nix/nix.conf`)
	if strings.TrimSpace(w.sh(t, big, "nproc")) == "1" {
		t.Skip("the build hosts can't differ in capacity with one processor")
	}
	w.sh(t, big, `printf 'max-jobs = 2\ncores = 1\n' >>/etc/nix/nix.conf`)
	relay, err := r.Relay(t.Context(), big, 22, rig.LinkSpec{})
	if err != nil {
		t.Fatal(err)
	}
	defer relay.Close()
	edit := func(mark string) { w.write(t, r.Deployer, rigworld.Flake+"/edit", mark, 0o644) }
	deploy := func(flags string) outcome {
		t.Helper()
		settings := fmt.Sprintf(`{"nodes": {"strong": {"host": %q, "options": ["Port=%d"]}}}`, relay.Addr, relay.Port)
		return w.deploy(t, "fleet", settings, "--reconnect-timeout 1s", flags)
	}
	builtOn := func(o outcome, machines map[string]string) {
		t.Helper()
		for node, machine := range machines {
			o.want(t, node, verdict.Staged, "built on "+machine)
		}
	}
	// cutting loses the strongest build host while a machine stalls.
	cutting := func(stalled *rig.Host, flags string) outcome {
		t.Helper()
		if err := relay.Restore(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.sh(t, stalled, "rm -f /stalled; touch /stall")
		var cutter conc.WaitGroup
		defer cutter.Wait()
		cutter.Go(func() {
			_, waited := stalled.Sh(t.Context(), "timeout 120 sh -c 'until [ -e /stalled ]; do sleep 0.1; done'")
			relay.Cut(true)
			if _, err := stalled.Sh(t.Context(), "rm /stall"); waited != nil || err != nil {
				t.Error(waited, err)
			}
		})
		return deploy(flags)
	}

	edit("one")
	builtOn(deploy("--on web1,web2,web3,board --goal build"), map[string]string{"web1": "strong", "web2": "small", "web3": "strong", "board": "arm"})
	// Alone, web2 would go to the strongest machine.
	builtOn(deploy("--on web2 --goal build"), map[string]string{"web2": "small"})
	builtOn(deploy("--on special --goal build --build-hosts strong,small"), map[string]string{"special": "small"})
	deploy("--on broken --goal build").want(t, "broken", verdict.BuildFailed)
	if tries := w.sh(t, big, "cat /tries || true") + w.sh(t, r.Host("small"), "cat /tries || true"); tries != "\n" {
		t.Errorf("a broken system must be built once, but the builders wrote %q", tries)
	}

	// Before a remote evaluation, nobody knows the platform. Afterwards, no selection of nodes is evaluated again.
	edit("remote")
	builtOn(deploy("--on board --goal build --remote-eval"), map[string]string{"board": "arm"})
	if o := deploy("--on board --goal build --remote-eval"); o.Code != 0 || strings.Contains(o.Stdout, "has evaluated") || strings.Contains(o.Stdout, "takes over") {
		t.Errorf("an unchanged flake must go straight to the right machine:\n%s", o.Stdout)
	}

	// The build host is down from the start.
	edit("two")
	relay.Cut(true)
	o := deploy("--on web1 --goal build")
	builtOn(o, map[string]string{"web1": "small"})
	if o.Code != 0 || !strings.Contains(o.Stdout, "build host strong has failed") {
		t.Errorf("exit code %d; want 0, and a note about the build host:\n%s", o.Code, o.Stdout)
	}
	deploy("--on web1 --goal build --build-hosts strong,nobody@small").want(t, "web1", verdict.BuildFailed, "strong: ", "nobody@small: ")
	deploy("--on web1 --goal build --build-hosts strong,arm").want(t, "web1", verdict.BuildFailed, "x86_64-linux", "build host strong has failed")
	has(t, w.program(t, "", "status .#fleet --on web1 --remote-eval --build-host nobody@small").Stdout, "could not evaluate on the build host nobody@small")
	// As always, the last --build-host counts.
	deploy("--on web1 --goal build --build-host small --build-host strong").want(t, "web1", verdict.BuildFailed, "refused")

	// It dies during the build.
	edit("three")
	o = cutting(big, "--on web1 --goal build")
	builtOn(o, map[string]string{"web1": "small"})
	has(t, o.Stdout, "small takes over web1, because strong has failed")

	// It dies between the build and the copy.
	edit("four")
	w.write(t, w.web1, "/root/.ssh/rc", stall+"\n", 0o644)
	o = cutting(w.web1, "--on web1 --goal push --remote-eval")
	o.want(t, "web1", verdict.Staged)
	has(t, o.Stdout, "build host strong was lost, so small built the system again")
	w.sh(t, w.web1, "nix-store --verify-path "+o.results["web1"].Toplevel)
	w.sh(t, r.Host("small"), "! ls -d /root/.cache/deploy-ssh/build-*")
}
