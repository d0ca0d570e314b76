package othertools

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// colmena is a node's `deployment`. The rules are those of colmena's src/nix/host/ssh.rs.
type colmena struct {
	TargetHost, TargetUser                                      *string
	TargetPort                                                  *int
	SSHOptions, PrivilegeEscalationCommand, Keys, OtherTags     []string
	BuildOnTarget, AllowLocalDeployment, ReplaceUnknownProfiles bool
	// KeyUnits says that the system has colmena's units for its keys.
	KeyUnits bool
}

func (n *colmena) translate(t *translation) {
	t.Place = "passthru.deploy-ssh"
	user, origin := t.flags(n.SSHOptions, "deployment.sshOptions"), "deployment.sshOptions"
	// colmena puts its own value first, so the node's never counts there.
	t.SSH.Options = slices.DeleteFunc(t.SSH.Options, func(option string) bool { return keyword(option) == "stricthostkeychecking" })
	if n.TargetPort != nil {
		t.SSH.Options = append(t.SSH.Options, "Port="+strconv.Itoa(*n.TargetPort))
		t.Origins["ssh.options"] = strings.TrimPrefix(t.Origins["ssh.options"]+"+deployment.targetPort", "+")
	}

	switch {
	case n.TargetHost != nil:
		host := *n.TargetHost
		if at := strings.LastIndexByte(host, '@'); at > 0 && n.TargetUser == nil {
			user, origin, host = host[:at], "deployment.targetHost", host[at+1:]
		}
		t.host(host, "deployment.targetHost")
	case n.AllowLocalDeployment:
		t.LocalOnly = true
	default:
		t.refuse(nodemap.OwnHost, "deployment.targetHost is null; give the node an address, or use --target-host")
	}

	if n.TargetUser != nil || user == "" {
		user, origin = *cmp.Or(n.TargetUser, new(nodemap.UserOfSSH)), "deployment.targetUser"
	}
	t.user(user, origin)
	if (user != nodemap.Root || t.LocalOnly) && len(n.PrivilegeEscalationCommand) > 0 {
		t.elevate(n.PrivilegeEscalationCommand, "deployment.privilegeEscalationCommand")
	}

	set(t, &t.Deploy.BuildOnTarget, "buildOnTarget", n.BuildOnTarget, "deployment.buildOnTarget")
	set(t, &t.Deploy.Overwrite, "overwrite", n.ReplaceUnknownProfiles, "deployment.replaceUnknownProfiles")
	if !n.ReplaceUnknownProfiles {
		t.note("replaceUnknownProfiles = false protects only hosts that deploy-ssh has deployed before, by git's history")
	}

	if len(n.Keys) > 0 {
		keys := nodemap.Unhonoured{Reason: "deploy-ssh doesn't upload deployment.keys (" + some(n.Keys) + "); use colmena for this node", OnlyDeploy: true}
		if !n.KeyUnits {
			keys.Reason += ", or give the flake the output colmenaHive, which has the units for keys"
		} else {
			keys.Reason, keys.Unless = keys.Reason+", or run colmena upload-keys and add --no-secrets", nodemap.NoSecrets
		}
		t.Unhonoured = append(t.Unhonoured, keys)
	}
	if len(n.OtherTags) > 0 {
		t.note("--on and --exclude can't name the tags %q", n.OtherTags)
	}
}
