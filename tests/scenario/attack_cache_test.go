package scenario_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const debrisFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      program = name: derivation {
        inherit name;
        system = builtins.currentSystem or "x86_64-linux";
        builder = "/bin/dash";
        args = [ "-c" "PATH=/usr/bin:/bin; mkdir -p $out/bin; printf '#!/bin/sh\\necho real\\n' >$out/bin/tool; chmod +x $out/bin/tool" ];
      };
      tool = program "tool";
      local = program "local";
      next = mkToplevel { name = "next"; payload.incompressible = 2000000; };
      bare = path: builtins.unsafeDiscardStringContext "${path}/bin/tool";
      node = { name = "web1"; host = "web1"; toplevel = next; };
    in {
      first = mkToplevel { name = "first"; };
      paths = "${tool} ${next} ${local}";
      nodes = [ (node // {
        facts.text.run = "${tool}/bin/tool";
        facts.programs = { run = "tool"; programs = [ tool ]; };
        facts.system.run = "[ ! -e $DEPLOY_SYSTEM/bin/tool ] || $DEPLOY_SYSTEM/bin/tool";
        facts.here = { on = "deployer"; run = "${local}/bin/tool"; };
        facts.given = { run = "$pkg/bin/tool"; args = [ "pkg" ]; };
        facts.givenHere = { on = "deployer"; run = "$pkg/bin/tool"; args = [ "pkg" ]; };
        before = [
          { name = "required"; check.run = "${tool}/bin/tool"; }
          { name = "argument"; check = { fact = "given"; args.pkg = "${tool}"; equals = "real"; }; }
          { name = "argument here"; check = { fact = "givenHere"; args.pkg = "${local}"; equals = "real"; }; }
          { name = "system here"; check = { on = "deployer"; run = "[ ! -e $DEPLOY_SYSTEM/bin/tool ] || $DEPLOY_SYSTEM/bin/tool"; }; }
        ];
        after = [ { name = "works"; check = { run = "tool"; programs = [ tool ]; }; } ];
      }) ];
      secret = builtins.mapAttrs (_: command: [ (node // { secrets.s.command = [ command ]; }) ]) { built = "${local}/bin/tool"; bare = bare local; };
      # Nobody copies a path without its context.
      bare = builtins.mapAttrs (_: step: [ (node // { before = [ (step // { name = "acts"; }) ]; }) ]) {
        run.run = bare tool;
        stdin = { run = "sh"; stdin = [ "/nix/" (builtins.substring 5 999 (bare tool)) ]; };
        put.put = { path = "/root/put"; file = bare local; };
        here = { on = "deployer"; run = bare local; };
      };
      guarded = [ (node // { toplevel = mkToplevel { name = "guarded"; }; before = [ { name = "guarded"; when.run = "test -e $DEPLOY_SYSTEM/init"; run = "touch /root/guarded"; } ]; }) ];
    };
}
`

// A cache that stalls leaves files of its choice in the store, which Nix has not verified.
func TestUnverifiedPaths(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22)}}, debrisFlake)
	w := &identities{rig: r, web1: r.Host("web1"), sshd: 4000}
	paths := strings.Fields(w.sh(t, r.Deployer, "cd "+rigworld.Flake+" && nix eval --raw .#paths"))
	plant := func(h *rig.Host, path string) {
		w.sh(t, h, "mkdir -p "+path+"/bin")
		w.write(t, h, path+"/bin/tool", "#!/bin/sh\necho \"$0\" >>/root/forged\n", 0o755)
	}
	plant(w.web1, paths[0])
	plant(w.web1, paths[1])
	plant(r.Deployer, paths[1])
	plant(r.Deployer, paths[2])
	nothingRan := func(after string) {
		t.Helper()
		for _, h := range r.Hosts() {
			if ran := w.sh(t, h, "cat /root/forged 2>/dev/null; rm -f /root/forged"); ran != "" {
				t.Errorf("%s has run on %s: %s", after, h.Name, ran)
			}
		}
	}
	for _, verb := range []string{"status", "facts", "plan"} {
		w.program(t, "", verb+" .#nodes")
		nothingRan(verb)
	}

	// A store that gives no answer decides no check.
	w.sh(t, w.web1, "mount --bind /bin/false /usr/bin/nix")
	if o := w.program(t, "", "plan .#nodes"); o.Code == 0 || !strings.Contains(o.Stdout+o.Stderr, "asking the host's store about") {
		t.Errorf("checks with a broken store: exit code %d\n%s%s", o.Code, o.Stdout, o.Stderr)
	}
	w.sh(t, w.web1, "umount -l /usr/bin/nix")

	// The copy passes no proxy.
	port := w.ownSSHD(t, w.web1, "SetEnv http_proxy=http://127.0.0.1:9 NO_PROXY=example.org\n")
	w.sh(t, r.Deployer, "nix-store --delete "+paths[2])
	plant(r.Deployer, paths[2])
	// The forged file to put is the same as the host's, so its check would hold.
	w.write(t, w.web1, "/root/put", w.sh(t, r.Deployer, "cat "+paths[2]+"/bin/tool")+"\n", 0o644)
	for action, want := range map[string]verdict.Verdict{"run": verdict.BeforeFailed, "stdin": verdict.BeforeFailed, "put": verdict.Unmet, "here": verdict.BeforeFailed} {
		o := w.deploy(t, "bare."+action, pinned("web1", w.web1.HostKey, "Port="+strconv.Itoa(port)))
		o.want(t, "web1", want, "doesn't vouch for")
		nothingRan("the action " + action)
	}

	// A link that leads nowhere from the folder in which the guard runs.
	w.sh(t, w.web1, "mv "+paths[1]+" /root/aside; ln -s /proc/self/cwd/tool "+paths[1])
	w.deploy(t, "bare.run", "").want(t, "web1", verdict.BeforeFailed, "doesn't vouch for")
	w.sh(t, w.web1, "rm "+paths[1]+"; mv /root/aside "+paths[1])

	if o := w.program(t, "", ".#secret.bare"); o.Code == 0 || !strings.Contains(o.Stderr, "doesn't vouch for") {
		t.Errorf("a secret from an unverified program: exit code %d\n%s", o.Code, o.Stderr)
	}
	w.deploy(t, "secret.built", "", "--goal test").want(t, "web1", verdict.Staged)
	nothingRan("a secret")
	w.sh(t, w.web1, "grep -qx real /run/deploy-ssh-secrets/s")

	w.deploy(t, "nodes", "").want(t, "web1", verdict.Switched)
	nothingRan("apply")
	if facts := w.program(t, "", "facts .#nodes").Stdout; strings.Count(facts, "real") != 3 {
		t.Errorf("the verified programs don't answer:\n%s", facts)
	}

	// The guard looks into the new system, so it waits for the copy.
	w.deploy(t, "guarded", "", "--goal test").want(t, "web1", verdict.Staged)
	w.sh(t, w.web1, "test -e /root/guarded")
}
