package cli

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/trust"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

func newExplain(p Process) *cobra.Command {
	f := &applyFlags{mapFlags: mapFlags{verb: pipeline.Explain, describesUses: true}}
	cmd := &cobra.Command{
		Use:   "explain [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "Show a node's settings and where they come from",
		Long: `Shows each setting of a node with its source: a built-in default, the map's defaults,
the node's own entry, or the environment. It also shows where ssh will connect, which
host key it will accept, and the generated ssh_config. It contacts no host.

` + takesDeployFlags,
		Example: `  deploy-ssh explain web
  deploy-ssh explain --json`,
		Args: refAndNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.check(); err != nil {
				return err
			}
			return f.checked(cmd, p, args, func(m *pipeline.Pipeline) error {
				all := explanations(m)
				if f.json {
					return printJSON(p.Stdout, all)
				}
				for i, e := range all {
					if i > 0 {
						fmt.Fprintln(p.Stdout)
					}
					if err := e.print(p.Stdout); err != nil {
						return err
					}
				}
				return nil
			})
		},
	}
	f.addForChecking(cmd.Flags(), "print the explanation as JSON")
	return cmd
}

// explanation is all that is known about the connection to a node without connecting.
type explanation struct {
	Node string `json:"node"`
	// Settings are the node's values, each with its origin.
	Settings explained `json:"settings"`
	// Deploy says how to deploy the node, and Rollout how to go through all nodes, unless flags say otherwise.
	Deploy  namedSettings `json:"deploy"`
	Rollout namedSettings `json:"rollout"`
	// Turn says when a run takes the node; it has only the fields that the node sets.
	Turn namedSettings `json:"turn,omitempty"`
	// ClientConfig is the operator's client configuration and its origin.
	ClientConfig setting[string] `json:"clientConfig"`
	// Profiles are in their order.
	Profiles []explainedProfile `json:"profiles,omitempty"`
	// Steps and Facts are the node's, with those of the map's defaults and of its modules.
	Steps []explainedStep `json:"steps"`
	Facts []explainedFact `json:"facts"`
	// Secrets are the files with secrets on the host, Modules the modules of the node.
	Secrets []explainedSecret `json:"secrets"`
	Modules []explainedModule `json:"modules"`
	// Uses are what the map can do on the deployer for this node, and LeftOut what --untrusted has left out.
	Uses    []trust.Use `json:"uses,omitempty"`
	LeftOut []string    `json:"leftOut,omitempty"`
	// Address, Port and User are where ssh will connect to with these settings.
	Address string `json:"address"`
	Port    string `json:"port"`
	User    string `json:"user"`
	// Here says that the host is this machine, so that ssh connects nowhere.
	Here bool `json:"here,omitempty"`
	// Fallbacks say where ssh connects to next.
	Fallbacks []string `json:"fallbacks,omitempty"`
	// Jumps are the jump hosts, nearest first; ProxyCommand is the command that replaces
	// them, if there is one.
	Jumps        []string `json:"jumps"`
	ProxyCommand string   `json:"proxyCommand,omitempty"`
	// HostKey says which host key ssh accepts, Weakened which settings weaken a pin.
	// KnownHosts are the files that ssh reads, SavedKeys is the one for new keys.
	HostKey    string   `json:"hostKey"`
	Weakened   []string `json:"weakened"`
	KnownHosts []string `json:"knownHosts"`
	SavedKeys  string   `json:"savedKeys,omitempty"`
	Notes      []string `json:"notes"`
	// Refusals say which settings of another tool keep the node from a deploy.
	Refusals []string `json:"refusals,omitempty"`
	// Config is the generated ssh_config.
	Config string `json:"config"`
}

// orEmpty returns a list that JSON shows as [], never as null.
func orEmpty(list []string) []string { return append([]string{}, list...) }

// setting is a value and the layer that it comes from.
type setting[T any] struct {
	Value  T      `json:"value"`
	Origin string `json:"origin"`
}

// explained are the settings of a node as the explanation shows them.
type explained struct {
	Host     setting[string]            `json:"host"`
	User     setting[string]            `json:"user"`
	Key      setting[string]            `json:"key"`
	HostKeys setting[[]string]          `json:"hostKeys"`
	Options  setting[[]string]          `json:"options"`
	Elevate  setting[nodemap.Elevation] `json:"elevate"`
}

func explain(n nodemap.Node, clientConfig string, id *ssh.Identity) explanation {
	e := explanation{
		Node: n.Name,
		Settings: explained{
			Host:     setting[string]{n.Host, n.Origin("host")},
			User:     setting[string]{n.SSH.User, n.Origin("ssh.user")},
			Key:      setting[string]{n.SSH.Key, n.Origin("ssh.key")},
			HostKeys: setting[[]string]{orEmpty(n.SSH.HostKeys()), n.Origin("ssh.hostKey")},
			Options:  setting[[]string]{orEmpty(n.SSH.Options), n.Origin("ssh.options")},
			Elevate:  setting[nodemap.Elevation]{append(nodemap.Elevation{}, n.Elevate...), n.Origin("elevate")},
		},
		ClientConfig: setting[string]{clientConfig, settings.KeyConfig},
		Steps:        explainSteps(n), Facts: explainFacts(n), Secrets: explainSecrets(n), Modules: explainModules(n),
		Address: id.Effective.Get("hostname"), Port: id.Effective.Get("port"), User: id.Effective.Get("user"),
		Jumps: []string{}, ProxyCommand: id.Effective.Get("proxycommand"),
		HostKey: id.Trust(), Weakened: orEmpty(id.Weakened), KnownHosts: orEmpty(id.KnownHosts), SavedKeys: id.Saved,
		Notes: orEmpty(id.Notes), Config: id.Config,
	}
	if id.Settings.Check == ssh.Strict {
		e.SavedKeys = ""
	}
	for _, h := range id.Hops {
		e.Jumps = append(e.Jumps, h.String())
	}
	for _, at := range id.Fallbacks {
		e.Fallbacks = append(e.Fallbacks, explain(n, clientConfig, at).destination())
	}
	for _, u := range n.Unhonoured {
		e.Refusals = append(e.Refusals, u.Reason)
	}
	if id.NotHere != "" {
		e.Notes = append(e.Notes, id.NotHere)
	}
	if e.Here = id.Here != nil; e.Here {
		e.Address = "localhost"
	}
	return e
}

func explanations(m *pipeline.Pipeline) []explanation {
	all := []explanation{}
	for _, n := range m.Nodes {
		if m.Job.NoSteps {
			n.Before, n.DuringReboot, n.After = nil, nil, nil
		}
		if m.SkipsSecrets() {
			n.Secrets = nil
		}
		e := explain(n, m.SSHConfig, m.Identities[n.Name])
		e.Deploy = explainDeploy(n, m.Overrides)
		e.Rollout = explainRollout(rolloutWithFlags(m), m.Map).changedFrom(explainRollout(m.Map.Rollout, m.Map))
		e.Uses, e.LeftOut = m.Uses[n.Name], n.LeftOut
		e.Turn, e.Profiles = explainTurn(n, m.Map), explainProfiles(n)
		if e.Here {
			e.Deploy["confirm"] = setting[any]{"0s", "a local deploy has no rollback timer"}
		}
		all = append(all, e)
	}
	return all
}

func (e explanation) print(w io.Writer) error {
	var b strings.Builder
	printLine(&b, "%s", e.Node)
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	s := e.Settings
	row := func(name, value, origin string) {
		if value == "" {
			value = "-"
		}
		printLine(table, "  %s\t%s\t%s", name, value, origin)
	}
	row("host", s.Host.Value, s.Host.Origin)
	row("user", s.User.Value, s.User.Origin)
	row("key", s.Key.Value, s.Key.Origin)
	if len(s.HostKeys.Value) == 0 {
		row("hostKey", "", s.HostKeys.Origin)
	}
	for _, key := range s.HostKeys.Value {
		row("hostKey", hostkeys.Fingerprint(key), s.HostKeys.Origin)
	}
	if len(s.Options.Value) == 0 {
		row("options", "", s.Options.Origin)
	}
	for i, item := range s.Options.Value {
		row(fmt.Sprintf("options[%d]", i), item, s.Options.Origin)
	}
	row("elevate", s.Elevate.Value.String(), s.Elevate.Origin)
	e.Turn.rows("", row)
	e.Deploy.withRescueNote().rows("deploy.", row)
	e.Rollout.rows("rollout.", row)
	if e.ClientConfig.Value != "" {
		row("client configuration", e.ClientConfig.Value, e.ClientConfig.Origin)
	}
	_ = table.Flush()
	for i, stage := range s.Elevate.Value {
		if source := stage.Password.String(); source != "" {
			printLine(&b, "  %s gets the password of %s from %s", stage.Program, s.Elevate.Value.Account(i, e.User), source)
		}
	}
	e.printProfiles(&b)
	e.printSteps(&b)
	e.printSecrets(&b)
	for _, use := range e.Uses {
		b.WriteString(useLines(use, ", on this machine,"))
	}
	if e.Here {
		printLine(&b, "  the host is this machine: commands run as %s, without ssh", e.User)
		_, err := io.WriteString(w, b.String())
		return err
	}
	printLine(&b, "  ssh connects to %s", e.destination())
	for _, next := range e.Fallbacks {
		printLine(&b, "  or, as a fallback with the same host key, to %s", next)
	}
	printLine(&b, "  host key: %s", e.HostKey)
	if len(e.KnownHosts) > 0 {
		printLine(&b, "  known hosts: %s", strings.Join(e.KnownHosts, ", "))
	}
	if e.SavedKeys != "" {
		printLine(&b, "  saves new host keys, including those of jump hosts, in %s", e.SavedKeys)
	}
	for _, why := range e.Refusals {
		printLine(&b, "  refused: %s", why)
	}
	for _, note := range e.Notes {
		printLine(&b, "  note: %s", note)
	}
	b.WriteString("\n")
	for line := range strings.SplitSeq(strings.TrimRight(e.Config, "\n"), "\n") {
		printLine(&b, "  %s", line)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func (e explanation) destination() string {
	return fmt.Sprintf("%s port %s as %s%s", e.Address, e.Port, e.User, e.via())
}

func (e explanation) via() string {
	switch {
	case len(e.Jumps) > 0:
		return " via " + strings.Join(e.Jumps, ", then ")
	case e.ProxyCommand != "" && e.ProxyCommand != "none":
		return " through the command " + e.ProxyCommand
	}
	return ""
}
