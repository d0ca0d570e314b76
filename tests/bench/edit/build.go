package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

// buildFleet prints what it costs this machine to evaluate and build all systems of a flake after an edit. The flake has the
// same systems in its outputs fleet and colmenaHive. No host is deployed to.
func (b *bench) buildFleet(ctx context.Context, flake, buildHost string) (err error) {
	address, keyName, err := resolve(ctx, buildHost)
	if err != nil {
		return err
	}
	relay, err := rig.RelayTo(ctx, address, rig.LinkSpec{})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, relay.Close()) }()
	dir, err := os.MkdirTemp("", "bench-edit-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	config := filepath.Join(dir, "ssh_config")
	text := fmt.Appendf(nil, "HostName %s\nPort %d\nHostKeyAlias %s\nInclude ~/.ssh/config\n", relay.Addr, relay.Port, keyName)
	if err := os.WriteFile(config, text, 0o600); err != nil {
		return err
	}
	b.sent = relay.Sent
	b.proof = func(mark string) string { return fmt.Sprintf("grep -qx %s /nix/store/*-etc-%s", mark, marked) }
	here, there := []string{"sh", "-c"}, []string{"ssh", "--", buildHost}
	build := func(output string, flags ...string) []string {
		return append([]string{b.program, "build", flake + "#" + output, "--all"}, flags...)
	}
	ways := []way{
		{"--remote-eval", build("fleet", "--ssh-config", config, "--build-host", buildHost, "--remote-eval"), there},
		{"--build-host", build("fleet", "--ssh-config", config, "--build-host", buildHost), there},
		{"deploy-ssh, node map", build("fleet"), here},
		{"deploy-ssh, hive", build("colmenaHive"), here},
	}
	ways = append(ways, installed(way{"colmena", []string{"colmena", "build", "--config", flake + "/flake.nix"}, here})...)
	b.marks = map[change]string{}
	for _, w := range []way{ways[0], ways[2]} { // each store gets the inputs, and what no edit changes
		if _, err := b.deploy(ctx, file, w, nil); err != nil {
			return err
		}
	}
	r, err := b.compare(ctx, benchCase{change: file}, ways)
	if err != nil {
		return err
	}
	source, err := sourceSize(ctx, flake)
	printBuilds(os.Stdout, ways, r, source)
	return err
}

// sourceSize is the size of a flake's own files as a Nix archive.
func sourceSize(ctx context.Context, flake string) (int64, error) {
	var archived struct{ Path string }
	out, err := exec.CommandContext(ctx, "nix", "flake", "archive", "--json", flake).Output()
	if err == nil {
		err = json.Unmarshal(out, &archived)
	}
	if err == nil {
		out, err = exec.CommandContext(ctx, "nix-store", "--dump", archived.Path).Output()
	}
	if err != nil {
		return 0, fmt.Errorf("measuring the flake's source: %w", err)
	}
	return int64(len(out)), nil
}
