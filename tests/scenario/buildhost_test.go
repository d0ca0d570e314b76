package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const buildHostFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      arm = import ./toplevels { system = "aarch64-linux"; };
      # A system that is too large to be relayed without a try.
      large = name: derivation {
        inherit name;
        system = "x86_64-linux";
        builder = "/bin/dash";
        PATH = "/usr/bin";
        args = [ "-ec" "echo $name at work; mkdir -p $out/bin $out/etc; cd $out; echo $name >etc/built; touch bin/switch-to-configuration; echo ${builtins.toFile name name} >nixos-version; head -c 3M /dev/urandom >noise" ];
      };
      fleet = name: board: {
        defaults.deploy.buildHost = "nixer@strong";
        nodes = {
          strong = { host = "big"; ssh.options = [ "Port=2222" ]; toplevel = throw "not selected"; };
          web1.toplevel = large name;
          board = { toplevel = arm.mkToplevel { name = "board"; }; deploy = board; };
          orphan = { toplevel = large "orphan"; deploy.buildHost = "big"; };
        };
      };
    in {
      first = toplevels.mkToplevel { name = "first"; };
      one = fleet "one" { };
      three = fleet "three" { };
      four = fleet "four" { };
      two = fleet "two" { buildOnTarget = true; };
    };
}`

// The build host is no NixOS, and its user is neither root nor trusted by Nix, and has a login shell that prints.
func TestBuildHost(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{
		rigworld.Target("web1", 22), rigworld.Target("board", 22), {Name: "big", SSHPort: 2222},
	}}, buildHostFlake)
	w, big := &identities{rig: r, web1: r.Host("web1")}, r.Host("big")
	if err := r.Host("board").PoseAsARM(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.sh(t, big, `useradd -m -s /bin/bash nixer && cp -r /root/.ssh /home/nixer/ && chown -R nixer /home/nixer
nix-store --init && systemd-run -q --unit=nix-daemon nix-daemon`)
	w.write(t, big, "/home/nixer/.bashrc", greeting, 0o644)
	pushed := func(o outcome, by string) *report.Copied {
		t.Helper()
		o.want(t, "web1", verdict.Staged)
		p := o.phase(report.Copy)
		if p == nil || p.Copied == nil || p.Copied.By != by {
			t.Fatalf("want a copy by %s:\n%s", by, o.Stdout)
		}
		w.sh(t, w.web1, "nix-store --verify-path "+o.results["web1"].Toplevel)
		w.sh(t, r.Deployer, "test ! -e "+o.results["web1"].Toplevel)
		w.sh(t, big, "cmp /root/.ssh/authorized_keys /home/nixer/.ssh/authorized_keys && ! ls -d /home/nixer/.cache/deploy-ssh/build-*")
		return p.Copied
	}

	w.deploy(t, "one", "", "--on web1 --goal build --require-pins").want(t, "web1", verdict.BuildFailed, "not pinned")
	wrongPin := `{"nodes": {"strong": {"hostKey": "` + w.web1.HostKey + `"}}}`
	w.deploy(t, "one", wrongPin, "--on web1").want(t, "web1", verdict.BuildFailed, "a different key than the pinned one")
	taken := `{"nodes": {"board": {"hostKey": "` + big.HostKey + `"}}}`
	w.deploy(t, "one", taken, "--on web1").want(t, "web1", verdict.BuildFailed, "pinned for node board")

	o := w.deploy(t, "one", "", "--exclude strong --goal push -L")
	o.want(t, "orphan", verdict.BuildFailed, "build host big", "refused")
	o.want(t, "board", verdict.BuildFailed, "no builder")
	if c := pushed(o, "build host"); c.FromBuildHost != 2 || c.WireBytes != 0 {
		t.Errorf("counted %+v", c)
	}
	if !strings.Contains(o.Stdout, "one at work") {
		t.Errorf("-L shows no output of the builder:\n%s", o.Stdout)
	}

	// The host must not fetch from a machine with another key than the one that we have read.
	w.sh(t, big, "rm /etc/ssh/ssh_host_*.pub; echo "+w.web1.HostKey+" >/etc/ssh/ssh_host_rsa_key.pub")
	has(t, w.sh(t, r.Deployer, "cd "+rigworld.Flake+" && deploy-ssh plan .#two --on web1 --out /root/plan --diff"), "/etc/built added +1", "+two")
	o = w.program(t, "", "--plan /root/plan --goal push --json").read(t)
	if c := pushed(o, "relay"); c.FromHere != 2 || c.WireBytes < 3<<20 || !strings.Contains(o.Stdout, "Host key verification failed") {
		t.Errorf("counted %+v:\n%s", c, o.Stdout)
	}

	w.deploy(t, "two", "", "--on board").want(t, "board", verdict.Switched)

	// The build host and the host get a Nix without --serve.
	w.sh(t, big, withoutServe+"echo "+big.HostKey+" >/etc/ssh/ssh_host_rsa_key.pub")
	w.sh(t, w.web1, withoutServe)
	pushed(w.deploy(t, "three", "", "--on web1 --goal push"), "build host")
	pushed(w.deploy(t, "four", "", "--on web1 --goal push --build-host-relay"), "relay")

	w.cutPower(t, "truncate -s 0 /nix/store/*-four/noise")
	w.repaired(t, w.deploy(t, "four", "", "--on web1 --goal push"))
}
