package cli

import (
	"strings"
	"testing"
)

func TestBuildDryRun(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `let
	  needing = name: package: node name // { toplevel = system "nixos-system-${name}-1" { etc = system "etc" { package = system package { }; }; }; };
	in { nodes = {
	  web = needing "web" "browser-141";
	  pi = needing "pi" "browser-141" // { deploy = { buildOnTarget = true; remoteEval = true; }; };
	  db = needing "db" "postgresql-17" // { optional = true; deploy.buildHost = "web"; };
	  typo = node "typo" // { toplevel = throw "no such option"; };
	}; }`)
	said := f.expect(t, "build --dry-run", 1, "browser-141 pi, web postgresql-17 db Would compile 2 packages. Would build 5 derivations")
	for _, want := range []string{"no such option", "retry deploy-ssh build ", "The build would fail for typo.", "another machine builds db, pi."} {
		if !strings.Contains(said, want) {
			t.Errorf("%q is missing in: %s", want, said)
		}
	}
	f.expect(t, "build web --dry-run --json --option print-missing false", 0, `"nodes":["web"]}],"otherBuilds":2,"downloads":0,"downloadBytes":0}`)
	f.expect(t, "build web", 0, "compiling 1 package: browser-141 ")
	f.expect(t, "build web --dry-run", 0, "Nothing to build or download.")
	for _, line := range []string{"build --dry-run --keep-result", "plan --build --no-build", "plan --build --out x", "plan --build --untrusted"} {
		f.expect(t, line, 2, "with "+strings.Fields(line)[2])
	}
}

func TestDryRunOfSourcesAndContentAddressedSystems(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `let
	  hashed = { outputHashMode = "recursive"; outputHashAlgo = "sha256"; };
	  needing = name: part: node name // { toplevel = system "nixos-system-${name}-1" { inherit part; }; };
	in { nodes = {
	  web = needing "web" (system "libfloat-2.0" (hashed // { __contentAddressed = true; }));
	  db = needing "db" (system "source" (hashed // { outputHash = "`+strings.Repeat("0", 64)+`"; }));
	}; }`)
	const dryRun = "build --dry-run --option extra-experimental-features ca-derivations"
	f.expect(t, dryRun, 0, "Would fetch 1 source. Would build 1 derivation for configuration files and the like. Can't tell what web would need")
	if said := f.expect(t, dryRun+" --on web", 0, "Can't tell what web"); strings.Contains(said, "Nothing to build") {
		t.Errorf("got: %s", said)
	}
}
