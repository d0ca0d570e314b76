package othertools

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// colmena is a node's `deployment`. The rules are those of colmena's src/nix/host/ssh.rs.
type colmena struct {
	TargetHost, TargetUser                                      *string
	TargetPort                                                  *int
	SSHOptions, PrivilegeEscalationCommand, OtherTags           []string
	BuildOnTarget, AllowLocalDeployment, ReplaceUnknownProfiles bool
	Name                                                        string
	Keys                                                        map[string]key
	// Unknown are the settings that we ignore. Missing are those that a hive with an unknown schema lacks.
	Unknown, Missing []string
	// Unset are our names for the settings that the hive leaves at colmena's default.
	Unset []string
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
	// Another port can lead to another machine.
	if slices.Contains(n.Missing, "targetPort") && len(n.Unknown) > 0 {
		t.refuse(nodemap.OwnOptions, "the hive has no deployment.targetPort, and may have renamed it; update deploy-ssh, or add Port=… to %s.ssh.options", t.Place)
	}

	switch {
	case n.TargetHost != nil:
		host := *n.TargetHost
		if at := strings.LastIndexByte(host, '@'); at > 0 && n.TargetUser == nil {
			user, origin, host = host[:at], "deployment.targetHost", host[at+1:]
		}
		t.host(host, "deployment.targetHost")
	case slices.Contains(n.Missing, "targetHost"):
		t.refuse(nodemap.OwnHost, "the hive has no deployment.targetHost; update deploy-ssh, or use --target-host")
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
	if slices.Contains(n.Unset, "overwrite") {
		t.OverwritesByDefault = true
		delete(t.Origins, "deploy.overwrite")
	}
	t.unset = n.Unset
	if !n.ReplaceUnknownProfiles {
		t.note("replaceUnknownProfiles = false only protects hosts that deploy-ssh has deployed before, and compares their git revisions")
	}

	n.translateKeys(t)
	t.otherTags(n.OtherTags)
	for _, name := range n.Unknown {
		t.ignored = append(t.ignored, "deployment."+name)
	}
}

// unfamiliarHive returns the one remark about all that is new to us in a hive, or none. The schema is JSON.
func unfamiliarHive(schema string, ignored []string) []string {
	var parts []string
	if schema != "" {
		parts = append(parts, "deploy-ssh doesn't know this hive's schema ("+schema+"), and reads it like v0.5")
	}
	if len(ignored) > 0 {
		names := slices.Compact(slices.Sorted(slices.Values(ignored)))
		parts = append(parts, "ignoring unknown settings of the hive: "+strings.Join(names, ", "))
	}
	if len(parts) == 0 {
		return nil
	}
	return []string{"warning: " + strings.Join(parts, "; ")}
}

// key is one of `deployment.keys`, without its text. The rules are those of colmena's src/nix/key.rs.
type key struct {
	Path, User, Group, Permissions, UploadAt, KeyFile string
	KeyCommand                                        []string
	// Secret is the name of the key among the node's secrets.
	Secret string
	// HasUnit says that the system has a unit that tracks the key.
	HasUnit bool
	// Ambiguous says that it has several sources, and Taken that one of the node's own secrets has its name.
	Ambiguous, Taken bool
	// Unknown are the settings that we ignore, and Missing those that we need and the key lacks.
	Unknown, Missing []string
}

func (k key) secret(n *colmena, name string) (nodemap.Secret, error) {
	s := nodemap.Secret{Path: path.Clean(k.Path), Owner: k.User, Group: k.Group, Mode: k.Permissions, AfterActivation: k.UploadAt == "post-activation"}
	if k.HasUnit {
		s.Restart = []string{k.Secret + "-key.service"}
	}
	switch {
	case len(k.Missing) > 0:
		return s, fmt.Errorf("it has no %s", strings.Join(k.Missing, ", "))
	case k.Ambiguous:
		return s, errors.New("it has more than one of text, keyFile and keyCommand")
	case k.Taken:
		return s, errors.New("passthru.deploy-ssh.secrets already has a secret with this name")
	case len(k.KeyCommand) > 0:
		s.Command = k.KeyCommand
	case k.KeyFile != "":
		s.File, s.AsItIs = k.KeyFile, true
	default:
		s.Option = nodemap.KeyText{Node: n.Name, Key: name}
	}
	return s, s.Check(k.Secret)
}

func (n *colmena) translateKeys(t *translation) {
	names, paths := slices.Sorted(maps.Keys(n.Keys)), map[string]string{}
	t.Secrets = map[string]nodemap.Secret{}
	for _, name := range names {
		k := n.Keys[name]
		for _, setting := range k.Unknown {
			t.ignored = append(t.ignored, "deployment.keys.*."+setting)
		}
		s, err := k.secret(n, name)
		if _, taken := t.Secrets[k.Secret]; err == nil && taken {
			err = fmt.Errorf("another key is already the secret %s", k.Secret)
		}
		if other, taken := paths[s.Path]; err == nil && taken {
			err = fmt.Errorf("the key %s has the same path", other)
		}
		if err != nil {
			t.refuseDeploy(nodemap.NoSecrets, "deployment.keys.%q: %v; correct it, or add --no-secrets", name, err)
			continue
		}
		t.Secrets[k.Secret], paths[s.Path] = s, name
		if strings.HasPrefix(s.File, "/nix/store/") {
			t.note("the keyFile of %s is in the Nix store, which all users of this machine can read", name)
		}
	}
}
