// Package rigworld plays the scenarios' world in the rig: real hosts on this
// machine, each with a first generation, and a deployer with the program and a
// flake that has the scenarios' node maps.
package rigworld

import (
	"bytes"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sourcegraph/conc/pool"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario"
	"github.com/deploy-ssh/deploy-ssh/tests/toplevels"
)

//go:embed flake.nix
var flakeText string

// Flake is the directory of the flake on the deployer.
const Flake = "/root/fleet"

// Program is where the program is on the deployer.
const Program = "/usr/local/bin/deploy-ssh"

// ClientConfig is a client configuration on the deployer.
const ClientConfig = "/root/client.conf"

// clientConfig names the port that no node entry does.
const clientConfig = "Host web2\n    Port 2202\n"

// Machine is a host of the rig as a scenario sees it.
type Machine struct{ *rig.Host }

// RaceEnv keeps a program with the race detector from its sleep of a second at each end.
const RaceEnv = "GORACE=atexit_sleep_ms=0"

// Run implements [scenario.Machine].
func (m Machine) Run(ctx context.Context, script string) (scenario.Output, error) {
	result, err := m.Host.Run(ctx, rig.Cmd{Args: []string{"/bin/sh", "-c", script}, Env: []string{RaceEnv}})
	return scenario.Output{Stdout: result.Stdout, Stderr: result.Stderr, Code: result.Code}, err
}

// Targets returns rig targets that can be switched: they look like NixOS and
// their sshds listen on the given ports only. Names lead to ports.
func Target(name string, port int) rig.Target {
	files := map[string]rig.File{}
	for path, f := range toplevels.HostFiles() {
		files[path] = rig.File{Content: string(f.Content), Mode: f.Mode}
	}
	// Without it, systemd ends root's manager ten seconds after the last login, and starts another at the next one,
	// which costs as much as three logins.
	files["/var/lib/systemd/linger/root"] = rig.File{}
	return rig.Target{Name: name, SSHPort: port, Files: files}
}

// Start makes a rig for one test. Its deployer has the program and the flake; its targets run
// and boot the flake's system first, whose path it returns.
// Targets that are not made by [Target] stay as they are.
func Start(t testing.TB, config rig.Config, flake string) (r *rig.Rig, first string) {
	t.Helper()
	r = StartDeployer(t, config, flake)
	ctx := t.Context()
	first, err := BuildToplevel(ctx, r, ".#first")
	if err != nil {
		t.Fatal(err)
	}
	var targets []*rig.Host
	for _, i := range switchable(config) {
		targets = append(targets, r.Targets[i])
	}
	if err := Install(ctx, r, first, targets...); err != nil {
		t.Fatal(err)
	}
	return r, first
}

// switchable are the places of the targets that [Target] has made.
func switchable(config rig.Config) (places []int) {
	for i, target := range config.Targets {
		if _, ok := target.Files[toplevels.InstallFirst]; ok {
			places = append(places, i)
		}
	}
	return places
}

// StartDeployer is [Start] without a first system on any target.
//
// Under go test -race, the program has the race detector too where it has several targets, which it
// works on side by side. Elsewhere it is compiled as a release, because the detector
// costs five times the processor time at each start. The tests of package fleet have it for every verb.
func StartDeployer(t testing.TB, config rig.Config, flake string) *rig.Rig {
	t.Helper()
	rig.Require(t) // before the minute that the program's compilation may take
	build := released
	if raceDetector && len(switchable(config)) > 1 {
		build = racing
	}
	program, err := build()
	if err != nil {
		t.Fatal(err)
	}
	r := rig.Start(t, config)
	if err := Prepare(t.Context(), r, program, flake); err != nil {
		t.Fatal(err)
	}
	return r
}

// World makes the world of the scenarios for one test: web1, web2 and the baseline.
func World(t testing.TB) (scenario.World, *rig.Rig) {
	t.Helper()
	r := StartDeployer(t, rig.Config{Targets: []rig.Target{
		Target("web1", 2201), Target("web2", 2202), Target("baseline", 2203),
	}}, flakeText)
	ctx := t.Context()
	// The baseline boots into the very system that web1 is deployed to.
	for attribute, hosts := range map[string][]*rig.Host{
		".#first": {r.Host("web1"), r.Host("web2")}, ".#baseline": {r.Host("baseline")},
	} {
		toplevel, err := BuildToplevel(ctx, r, attribute)
		if err != nil {
			t.Fatal(err)
		}
		if err := Install(ctx, r, toplevel, hosts...); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.Host("baseline").Reboot(ctx); err != nil {
		t.Fatal(err)
	}
	target := func(name, serverName, page string) scenario.Target {
		host := r.Host(name)
		return scenario.Target{
			Machine: Machine{host}, Node: name, Host: name, Port: host.SSHPort, ServerName: serverName,
			Page: page, Certificate: "etc/ssl-resource.pem",
		}
	}
	bootedBaseline := target("baseline", "web1", "web1 two\n")
	return scenario.World{
		Deployer:     Machine{r.Deployer},
		Targets:      []scenario.Target{target("web1", "web1", "web1 two\n"), target("web2", "web2", "web2 two\n")},
		Baseline:     &bootedBaseline,
		Flake:        Flake,
		Program:      Program,
		ClientConfig: ClientConfig,
	}, r
}

// The program is built once for all tests of a package.
var (
	released = sync.OnceValues(func() ([]byte, error) { return BuildProgram(context.Background(), false) })
	racing   = sync.OnceValues(func() ([]byte, error) { return BuildProgram(context.Background(), true) })
)

// BuildProgram compiles the program and returns its binary: as a release is compiled, so that
// Go's cache has most of it, or with the race detector.
func BuildProgram(ctx context.Context, race bool) ([]byte, error) {
	dir, err := os.MkdirTemp("", "deploy-ssh-build-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	const limit = 15 * time.Minute // on a machine that has compiled nothing yet
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("not built within %v", limit))
	defer cancel()
	path := filepath.Join(dir, "deploy-ssh")
	mode, cgo := "-trimpath", "CGO_ENABLED=0"
	if race {
		mode, cgo = "-race", "CGO_ENABLED=1"
	}
	build := exec.CommandContext(ctx, "go", "build", mode, "-ldflags=-s -w", "-o", path, "github.com/deploy-ssh/deploy-ssh/cmd/deploy-ssh")
	build.Env = append(os.Environ(), cgo)
	if out, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("building the program: %w\n%s", errors.Join(err, context.Cause(ctx)), out)
	}
	return os.ReadFile(path)
}

// Prepare gives the deployer the program and a flake beside the toplevels' library.
func Prepare(ctx context.Context, r *rig.Rig, program []byte, flake string) error {
	d := r.Deployer
	if err := d.WriteFile(ctx, Program, program, 0o755); err != nil {
		return err
	}
	if err := d.WriteFile(ctx, ClientConfig, []byte(clientConfig), 0o600); err != nil {
		return err
	}
	if err := d.CopyTree(ctx, toplevels.Tree, Flake+"/toplevels"); err != nil {
		return err
	}
	return d.WriteFile(ctx, Flake+"/flake.nix", []byte(flake), 0o644)
}

// BuildToplevel builds an attribute of the flake on the deployer.
func BuildToplevel(ctx context.Context, r *rig.Rig, attribute string) (string, error) {
	out, err := r.Deployer.Sh(ctx, "cd "+Flake+" && nix build -o /root/built "+attribute+" && readlink -f /root/built")
	return strings.TrimSpace(out), err
}

// installs is how many hosts get their first system at once.
const installs = 4

// Install makes a toplevel of the deployer the first generation of the hosts,
// without the program and without ssh.
func Install(ctx context.Context, r *rig.Rig, toplevel string, hosts ...*rig.Host) error {
	var closure bytes.Buffer
	export, err := r.Deployer.Run(ctx, rig.Cmd{
		Args:   []string{"/bin/sh", "-c", "nix-store --export $(nix-store -qR " + toplevel + ")"},
		Stdout: &closure,
	})
	if err != nil {
		return err
	}
	if export.Code != 0 {
		return fmt.Errorf("exporting %s: %s", toplevel, export.Stderr)
	}
	work := pool.New().WithErrors().WithMaxGoroutines(installs)
	for _, h := range hosts {
		work.Go(func() error {
			install, err := h.Run(ctx, rig.Cmd{
				Args:  []string{"/bin/sh", "-c", "nix-store --import >/dev/null && " + toplevels.InstallFirst + " " + toplevel},
				Stdin: bytes.NewReader(closure.Bytes()),
			})
			if err == nil && install.Code != 0 {
				err = fmt.Errorf("installing %s on %s: %s%s", toplevel, h.Name, install.Stdout, install.Stderr)
			}
			return err
		})
	}
	return work.Wait()
}
