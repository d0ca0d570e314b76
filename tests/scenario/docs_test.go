package scenario_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/guide"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// installed is a flake with the system that hosts of the guides run at first.
const installed = `{ outputs = _: { first = (import ./toplevels { }).mkToplevel { name = "installed"; }; }; }`

// Every command that the README and the guides run against hosts is run against
// hosts, word for word and in its order, in a copy of the example that the document
// names.
//
// The examples' nodes are db and web, and two hosts of the rig answer under their
// names. [standInForGitHub] describes what stands in: systems have NixOS's shape, not
// its contents. DEPLOY_SSH_NODES has what is another host's here: addresses, the
// key to log in with, the pins.
func TestDocuments(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("db", 22), rigworld.Target("web", 2222)}}, installed)
	ctx := t.Context()
	err := standInForGitHub(ctx, r.Deployer)
	var names strings.Builder
	for _, h := range r.Targets {
		fmt.Fprintf(&names, "%s %s.example.org\n", h.Addr, h.Name)
	}
	if err == nil {
		_, err = r.Deployer.Sh(ctx, "printf '"+names.String()+"' >>/etc/hosts")
	}
	if err == nil {
		err = r.Deployer.CopyTree(ctx, os.DirFS("../../examples"), "/root/examples")
	}
	if err != nil {
		t.Fatal(err)
	}
	here := map[string]any{}
	for _, h := range r.Targets {
		here[h.Name] = map[string]string{"host": h.Name, "hostKey": h.HostKey, "key": "/root/.ssh/id_ed25519"}
	}
	overlay, err := json.Marshal(map[string]any{"nodes": here})
	if err != nil {
		t.Fatal(err)
	}
	call := func(t *testing.T, example, command string) {
		t.Helper()
		ctx, cancel := context.WithTimeoutCause(ctx, 5*time.Minute, fmt.Errorf("no end of %q within 5 minutes", command))
		defer cancel()
		began := time.Now()
		out, err := r.Deployer.Run(ctx, rig.Cmd{
			Args: []string{"/bin/bash", "-euo", "pipefail", "-c", command}, Dir: "/root/" + example,
			Env: []string{"DEPLOY_SSH_NODES=" + string(overlay), "GORACE=atexit_sleep_ms=0"},
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("%s$ %s  (%.1f s)\n%s%s", example, command, time.Since(began).Seconds(), out.Stdout, out.Stderr)
		if out.Code != 0 {
			t.Errorf("%s: exit code %d\n%s", command, out.Code, out.Stderr)
		}
	}
	documents, err := filepath.Glob("../../docs/*.md")
	if err != nil {
		t.Fatal(err)
	}
	ran := 0
	for _, path := range append([]string{"../../README.md"}, documents...) {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		document, err := guide.Parse(strings.TrimPrefix(path, "../../"), string(text))
		if err != nil {
			t.Fatal(err)
		}
		for _, block := range document.Blocks {
			if block.Mode != guide.Rig {
				continue
			}
			t.Run(fmt.Sprintf("%s:%d", document.Name, block.Line), func(t *testing.T) {
				for _, command := range block.Commands {
					call(t, block.Example, command)
					ran++
				}
			})
		}
	}
	if ran < 20 {
		t.Errorf("only %d commands were run", ran)
	}
	t.Run("first flake", func(t *testing.T) { firstFlake(t, r.Deployer) })
	t.Run("newcomer", func(t *testing.T) { newcomer(t, r.Deployer, r.Host("db")) })
}

// The manual calls its first flake complete, so it must evaluate with nothing but a configuration.nix beside it.
// It must also work without its node map, as the README says.
func firstFlake(t *testing.T, deployer *rig.Host) {
	const firstNixBlock = "```nix\n(.*?)```"
	write := func(name, text string) {
		if err := deployer.WriteFile(t.Context(), "/root/first/"+name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	run := rigworld.Script(t, deployer, "/root/first")
	flake := excerpt(t, "install.md", firstNixBlock)
	write("configuration.nix", `{ networking.hostName = "web"; }`)
	write("flake.nix", flake)
	run(0, "deploy-ssh check && deploy-ssh list", `web +root@web\.example\.org`)

	withoutMap, _, _ := strings.Cut(flake, "nodes = {")
	write("flake.nix", withoutMap+"}; }")
	run(0, "deploy-ssh check && deploy-ssh list", `web +root@web\s`)
}

// A newcomer starts from the template, edits two lines and deploys.
func newcomer(t *testing.T, deployer, host *rig.Host) {
	sh := func(h *rig.Host, script string) string {
		t.Helper()
		out, err := h.Sh(t.Context(), script)
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return out
	}
	const systems = "readlink -f /run/current-system /nix/var/nix/profiles/system"
	before := sh(host, systems)
	screen := sh(deployer, `mkdir /root/newcomer && cd /root/newcomer &&
nix flake init -t /root/deploy-ssh &&
sed -i s,/path/to,/root, flake.nix &&
sed -i s/web.example.org/`+host.Addr+`/ nodes.nix &&
deploy-ssh apply`)
	has(t, screen, "switched")
	wanted := sh(deployer, "nix eval --raw /root/newcomer#nixosConfigurations.web.config.system.build.toplevel")
	if after := sh(host, systems); after == before || strings.Count(after, wanted) != 2 {
		t.Errorf("the host had\n%sand has\n%swant %s", before, after, wanted)
	}
}
