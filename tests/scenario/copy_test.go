package scenario_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/bulk"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// copyFlake has systems to switch to, and maps of closures that are only pushed: their
// paths are in a file.
const copyFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      fresh = n: toplevels.mkToplevel { name = "new-${toString n}"; payload.incompressible = 500000 + n; };
      node = toplevel: { name = "web1"; host = "web1"; inherit toplevel; };
      tool = n: derivation {
        name = "tool-${toString n}";
        system = builtins.currentSystem or "x86_64-linux";
        builder = "/bin/dash";
        args = [ "-c" "PATH=/usr/bin:/bin; mkdir -p $out/bin; printf '#!/bin/sh\necho ${toString n} $1 >>/root/tool\n' >$out/bin/tool; chmod +x $out/bin/tool" ];
      };
      # A package of which each version has so many bytes of its own, between two halves that all versions share.
      package = name: n: half: own: refers: derivation {
        name = "${name}-1.${toString n}";
        system = "x86_64-linux";
        builder = "/bin/dash";
        args = [ "-c" ''
          PATH=/usr/bin:/bin
          junk() { openssl enc -aes-256-ctr -nosalt -pbkdf2 -iter 1 -pass pass:$1 </dev/zero 2>/dev/null | head -c $2; }
          mkdir $out $out/E $out/e $out/e2
          touch $out/e/Eterm $out/e/eterm
          { junk ${name} ${toString half}; junk $name ${toString own}; echo $out ${toString refers}; junk ${name}2 ${toString half}; } >$out/data
        '' ];
      };
      printed = name: command: derivation { inherit name; system = "x86_64-linux"; builder = "/bin/dash"; args = [ "-c" "${command} >$out" ]; };
      versioned = system: n: more: (import ./toplevels { inherit system; }).mkToplevel ({
        name = "versioned";
        etc.big.source = package "big" n 1300000 200000 [
          (package "small" n 50000 100 [ ])
          (package "only${toString n}" n 0 100 [ (package "below" n 50000 100 [ ]) ])
          (package "some-firmware" n 500 100 [ ])
        ];
      } // more);
    in
    {
      # Versions of one system, for patches. With its zeros, large is enough for --delta auto.
      version = builtins.listToAttrs (builtins.genList (n: { name = toString n; value = [ (node (versioned "x86_64-linux" n { })) ]; }) 3) // {
        large = [ (node (versioned "x86_64-linux" 1 { payload.compressible = 17000000; })) ];
        tiny = [ (node (versioned "x86_64-linux" 0 { etc.tiny.source = package "tiny" 0 1 1 [ ]; })) ];
        arm = [ (node (versioned "aarch64-linux" 1 { })) ];
      };
      generated = builtins.listToAttrs (builtins.genList (n: rec {
        name = toString n;
        value = [ (node (toplevels.mkToplevel { name = "generated"; etc.generated.source = printed "text-${name}" "/bin/cat ${printed "greeting" "echo hello"}"; })) ];
      }) 3);
      first = toplevels.mkToplevel { name = "first"; };
      good = [ (node (toplevels.mkToplevel { name = "good"; })) ];
      other = [ (node (toplevels.mkToplevel { name = "other"; })) ];
      # Systems that no host has seen, each with a path of half a megabyte: too much to travel
      # inside a script. The little ones differ in a page.
      new = builtins.listToAttrs (builtins.genList (n: { name = toString n; value = [ (node (fresh n)) ]; }) 30);
      little = builtins.listToAttrs (builtins.genList (n: { name = toString n; value = [ (node (toplevels.mkToplevel { name = "little-${toString n}"; etc."page".text = "${toString n}"; })) ]; }) 10);
      # Each has 600 tiny paths of its own, and 3 MB.
      many = builtins.listToAttrs (builtins.genList (n: rec {
        name = toString n;
        value = [ (node (toplevels.mkToplevel {
          name = "many";
          etc.list.text = toString (builtins.genList (i: builtins.toFile "tiny" "${name} ${toString i}") 600);
          payload.incompressible = 3000000 + n;
        })) ];
      }) 4);
      sudo = { defaults.elevate = "sudo"; nodes = [ (node (fresh 40)) ]; };
      both = [ (node (fresh 41)) { name = "web2"; host = "web2"; toplevel = fresh 42; } ];
      newkernel = [ (node (toplevels.mkToplevel { name = "newkernel"; kernel = "6.13.2"; })) ];
      unbuildable = [ (node (toplevels.mkToplevel { name = "broken"; faults.build = "fails"; })) ];
      # Its builder takes its time when it is started for the first time.
      slow = [
        (node (derivation {
          name = "nixos-system-slow";
          system = builtins.currentSystem or "x86_64-linux";
          builder = "/bin/dash";
          args = [ "-c" "PATH=/usr/bin:/bin; echo slow at work; echo >>/root/slow-build; [ $(wc -l </root/slow-build) -gt 1 ] || sleep 60; mkdir -p $out/bin; touch $out/nixos-version $out/bin/switch-to-configuration" ];
        }))
      ];
      pushed = [ (node (builtins.readFile ./pushed)) ];
      # Steps with programs that only they refer to, and that outlive the host's garbage collector.
      steps = builtins.listToAttrs (builtins.genList (n: {
        name = toString n;
        value = [
          (node (toplevels.mkToplevel { name = "steps-${toString n}"; }) // {
            before = [
              { name = "collect garbage"; run = "nix-collect-garbage"; }
              { name = "tool"; run = "${tool n}/bin/tool before"; }
            ];
            after = [ { name = "tool again"; programs = [ (tool n) ]; run = [ "tool" "after" ]; } ];
          })
        ];
      }) 3);
    };
}
`

// copyWorld is a deployer and web1, which runs and boots the system first.
func copyWorld(t *testing.T, suite string, targets ...rig.Target) *identities {
	t.Helper()
	r, _ := rigworld.Start(t, rig.Config{Suite: suite, Targets: append([]rig.Target{rigworld.Target("web1", 22)}, targets...)}, copyFlake)
	w := &identities{rig: r, web1: r.Host("web1"), sshd: 4000}
	w.write(t, r.Deployer, rigworld.Flake+"/pushed", "/nix/store/none", 0o644)
	return w
}

// bulk makes a large closure the one that the map pushed brings to web1.
func (w *identities) bulk(t *testing.T, s bulk.Spec) string {
	t.Helper()
	toplevel, err := bulk.Build(t.Context(), w.rig.Deployer, s)
	if err != nil {
		t.Fatal(err)
	}
	w.write(t, w.rig.Deployer, rigworld.Flake+"/pushed", toplevel, 0o644)
	return toplevel
}

// copied is what the copy phase of web1 counted; nil when nothing was sent.
func (o outcome) copied() *report.Copied {
	for _, r := range o.records {
		if r.Phase != nil && r.Phase.Name == report.Copy {
			return r.Phase.Copied
		}
	}
	return nil
}

// phase is the last record of a phase; nil when there is none.
func (o outcome) phase(name report.PhaseName) (last *report.Phase) {
	for _, r := range o.records {
		if r.Phase != nil && r.Phase.Name == name {
			last = r.Phase
		}
	}
	return last
}

// streamed checks that the copy needed no fallback, and returns its counts.
func (o outcome) streamed(t *testing.T) report.Copied {
	t.Helper()
	c := o.copied()
	if c == nil {
		t.Fatalf("no copy was counted: %+v\n%s", o.results, o.Stderr)
	}
	if c.By != "direct" && (c.By != "host's caches" || c.FromHere > 0) {
		t.Errorf("copied by %q (%s), want the stream", c.By, c.Why)
	}
	return *c
}

// direct checks that all that was missing came from the deployer at the first try, and returns the counts.
func (o outcome) direct(t *testing.T) report.Copied {
	t.Helper()
	c := o.copied()
	if c == nil {
		t.Fatalf("no copy was counted: %+v\n%s", o.results, o.Stderr)
	}
	if c.By != "direct" || c.Missing == 0 || c.FromHere != c.Missing || c.FromCaches != 0 || c.NarBytes != c.MissingBytes || c.WireBytes == 0 || c.Tries != 1 {
		t.Errorf("counted %+v, want all from here: %+v", c, o.phase(report.Copy))
	}
	return *c
}

// relayed are settings that reach web1 over a relay.
func relayed(relay *rig.Relay, options ...string) string {
	options = append(options, fmt.Sprint("Port=", relay.Port))
	text, _ := json.Marshal(map[string]any{"nodes": map[string]any{"web1": map[string]any{"host": relay.Addr, "options": options}}})
	return string(text)
}

func TestCopyOnBookworm(t *testing.T) { copyOnSuite(t, "bookworm") }

func TestCopyOnTrixie(t *testing.T) { copyOnSuite(t, "trixie") }

func TestCopyOnForky(t *testing.T) { copyOnSuite(t, "forky") }

// copyOnSuite tests copies, and whatever else differs, with one Debian release's Nix, OpenSSH and systemd. The releases aren't
// parallel subtests, because Go would start those after all other scenarios, and they are among the longest.
func copyOnSuite(t *testing.T, suite string) {
	tooltest.Slow(t)
	if suite != rig.DefaultSuite() {
		tooltest.Weekly(t)
	}
	t.Parallel()
	w := copyWorld(t, suite)
	o := w.deploy(t, "good", "")
	o.want(t, "web1", verdict.Switched)
	if c := o.direct(t); c.WireBytes >= c.NarBytes {
		t.Errorf("counted %+v, want fewer bytes sent", c)
	}
	o = w.deploy(t, "good", "")
	o.want(t, "web1", verdict.Unchanged)
	if o.copied() != nil {
		t.Errorf("an unchanged closure was copied: %+v", o.copied())
	}
	if left := w.sh(t, w.web1, "ls -d /run/deploy-ssh-copy.* /root/.cache/nix 2>/dev/null; ls /nix/var/nix/gcroots/deploy-ssh-copy"); strings.TrimSpace(left) != "" {
		t.Errorf("left on the host: %q", left)
	}
	o = w.deploy(t, "other", "", "--goal push --compress none")
	o.want(t, "web1", verdict.Staged)
	if c := o.direct(t); c.WireBytes <= c.NarBytes {
		t.Errorf("counted %+v, want what is not compressed", c)
	}
	o = w.deploy(t, "new.0", "", "--goal push --compress none")
	o.want(t, "web1", verdict.Staged)
	c := o.streamed(t)
	if c.Missing == 0 || c.FromHere != c.Missing || c.FromCaches != 0 || c.WireBytes == 0 || c.Tries != 1 {
		t.Errorf("counted %+v", c)
	}
	w.bulk(t, bulk.Spec{Name: "bulk", Paths: 100, MiB: 20})
	o = w.deploy(t, "pushed", "", "--goal push")
	o.want(t, "web1", verdict.Staged)
	c = o.streamed(t)
	// The paths are cut from the suite's own files, which shrink to between 43 and 51 percent.
	if c.FromHere != 101 || c.WireBytes*3 > c.NarBytes*2 {
		t.Errorf("counted %+v, want 101 paths in at most two thirds of their bytes", c)
	}
	t.Logf("%+v", c)
	t.Run("nix copy with a password", func(t *testing.T) { nixCopyWithPassword(t, w) })
	t.Run("kept evaluations", func(t *testing.T) { keptEvaluations(t, w) })
	t.Run("built on the host", func(t *testing.T) { buildOnTarget(t, w, suite) })
	t.Run("patches", func(t *testing.T) {
		w.runVersionZero(t)
		w.pushPatches(t, "").patched(t, w)
	})
}
