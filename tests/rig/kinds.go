package rig

import (
	"context"
	_ "embed"
	"fmt"
	"io"
	"maps"
	"slices"
)

//go:embed kinds.sh
var kindsScript string

// Kind is a way in which real NixOS hosts differ from the rig's. Its name is also a valid host name.
type Kind string

const (
	// LXC gives every login NIX_REMOTE=daemon, as NixOS does on Proxmox and Incus.
	LXC Kind = "lxc"
	// SharedStore is a nixos-container with a private network. Its store is read-only, and the daemon is in another network.
	SharedStore Kind = "shared-store"
	// DaemonProxy has https_proxy only in its daemon. [Admin] needs no password for sudo, and Nix doesn't trust her.
	DaemonProxy Kind = "daemon-proxy"
	// AgentSudo lets [Admin] use sudo through pam_ssh_agent_auth, and counts her failures with pam_faillock.
	AgentSudo Kind = "agent-sudo"
	// Restricted gives [Admin] no terminal, and sudo wants [AdminPassword], as with needsPassword of nixosModules.target.
	Restricted Kind = "restricted"
	// UTF8 gives every login LANG=C.UTF-8. [Admin] has doas, which drops that variable.
	UTF8 Kind = "utf8"
	// Uutils has uutils in place of GNU's coreutils, as with uutils-coreutils-noprefix in environment.systemPackages.
	Uutils Kind = "uutils"
	// Inhibited has a program "backup" that blocks every shutdown.
	Inhibited Kind = "inhibited"
	// Forwarding has a `nix-daemon --stdio` that only forwards to the system's daemon, as in Nix 2.36 and Lix. Even root's logins use it.
	Forwarding Kind = "forwarding"
)

// Kinds lists them all.
var Kinds = []Kind{LXC, SharedStore, DaemonProxy, AgentSudo, Restricted, UTF8, Uutils, Inhibited, Forwarding}

const (
	// Admin is the login user of the kinds that elevate. She accepts the same keys as root.
	Admin, AdminPassword = "admin", "open-sesame"
	// AgentSocket is where the deployer has an SSH agent with its key, once a host is of the kind [AgentSudo].
	AgentSocket = "/run/rig-agent"
)

var kindPackages = map[Kind]string{AgentSudo: "libpam-ssh-agent-auth", Uutils: "rust-coreutils"}

// Become turns a running host, which has its first system, into one of a kind. That outlasts reboots. A host can have one kind.
func (h *Host) Become(ctx context.Context, kind Kind) error {
	if name := kindPackages[kind]; name != "" {
		if err := h.Install(ctx, name); err != nil {
			return err
		}
	}
	if kind == AgentSudo {
		const start = `[ -S "$0" ] || { systemd-run -q -p Type=forking ssh-agent -a "$0" && SSH_AUTH_SOCK=$0 ssh-add -q; }`
		if _, err := h.rig.Deployer.ok(ctx, Cmd{Args: []string{"flock", "/root/.ssh", "sh", "-c", start, AgentSocket}}); err != nil {
			return err
		}
	}
	_, err := h.ok(ctx, Cmd{Args: []string{"sh", "-ec", kindsScript, "sh", string(kind), Admin, AdminPassword}})
	return err
}

// Settings are those of a node on a host of this kind, as DEPLOY_SSH_NODES takes them, with further ssh options.
func (k Kind) Settings(options ...string) map[string]any {
	settings := map[string]any{}
	switch k {
	case SharedStore, DaemonProxy, AgentSudo:
		settings["elevate"] = "sudo"
	case UTF8:
		settings["elevate"] = "doas"
	case Restricted:
		settings["elevate"] = map[string]any{"program": "sudo", "password": map[string]any{"command": []string{"echo", AdminPassword}}}
	}
	if len(settings) > 0 {
		settings["user"] = Admin
	}
	if k == AgentSudo {
		options = append(slices.Clip(options), "IdentityAgent="+AgentSocket, "ForwardAgent=yes")
	}
	if len(options) > 0 {
		settings["options"] = options
	}
	return settings
}

// FetchKinds downloads what the kinds need on top of a root from [Root].
func FetchKinds(ctx context.Context, root string, log io.Writer) error {
	ctx, cancel := context.WithTimeoutCause(ctx, extrasTimeout, fmt.Errorf("not done within %v", extrasTimeout))
	defer cancel()
	for _, name := range slices.Sorted(maps.Values(kindPackages)) {
		if _, err := extraFor(ctx, root, []string{"debs", name}, log); err != nil {
			return fmt.Errorf("getting %s: %w", name, err)
		}
	}
	return nil
}
