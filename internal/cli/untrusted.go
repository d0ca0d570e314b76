package cli

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/trust"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

const untrustedMeaning = "for a branch that you review: run none of the map's commands, here or on hosts, and read none of its secrets; commands that change anything refuse it"

// looking are the verbs that accept --untrusted.
var looking = []string{
	"plan", "status", "facts", "check", "explain", "hostkeys",
	"report", "schema", "version", "completion", "help", cobra.ShellCompRequestCmd,
}

const passwordNeedsTrust = "the map chooses the host that gets the password"

// needTrust are the flags that --untrusted refuses, ours and Nix's, with the reasons.
var needTrust = map[string]string{
	"--dry-activate":        "it runs the new system's scripts as root on the hosts",
	"--out":                 "a plan without steps and secrets can't be applied",
	"--build-host":          "the map chooses where that name leads",
	"--ask-password":        passwordNeedsTrust,
	"--password-file":       passwordNeedsTrust,
	"--password-fd":         passwordNeedsTrust,
	"--impure":              "the flake could read your files",
	"--file":                "Nix lets a file read your other files",
	"-f":                    "Nix lets a file read your other files",
	"--accept-flake-config": "the flake's nixConfig could run commands",
}

// distrust names the flag or the variable that says not to trust the map; empty if neither does.
func distrust(p Process, flags *pflag.FlagSet) string {
	if on, _ := flags.GetBool("untrusted"); on {
		return "--untrusted"
	}
	if value := p.getenv(settings.KeyUntrusted); value != "" && value != "0" {
		return settings.KeyUntrusted
	}
	return ""
}

// suggestion matches the start of a command that reads a map, with the flag that makes it harmless if that follows.
var suggestion = regexp.MustCompile(`deploy-ssh (?:apply|plan|status|facts|check|explain|hostkeys|rollback|exec|secrets(?: edit| rekey)?)\b( --help| --untrusted)?`)

// keepDistrust adds --untrusted to the commands that an error suggests, if the command line has it. It also looks at the
// raw arguments, because a mistake in an earlier flag ends the parsing.
func keepDistrust(p Process, cmd *cobra.Command, text string) string {
	if on, _ := cmd.Flags().GetBool("untrusted"); !on && !slices.Contains(p.Args, "--untrusted") {
		return text
	}
	return suggestion.ReplaceAllStringFunc(text, func(command string) string {
		if strings.Contains(command, " --") {
			return command
		}
		return command + " --untrusted"
	})
}

// checkTrust refuses a command line that needs a trusted map, if the operator doesn't trust it.
func checkTrust(p Process, cmd *cobra.Command, args []string) error {
	by := distrust(p, cmd.Flags())
	if by == "" || !cmd.HasParent() && bare(cmd, args) {
		return nil
	}
	if verb := strings.Fields(verbPath(cmd))[1]; !slices.Contains(looking, verb) {
		look, lift := []string{"deploy-ssh", "plan", "--untrusted"}, "leave out"
		if a := argumentsOf(cmd, args); a.named && cmd.Flags().Lookup("on") != nil {
			look = append(look, a.ref)
		}
		for _, flag := range []string{"on", "exclude"} {
			if nodes, _ := cmd.Flags().GetStringArray(flag); len(nodes) > 0 {
				look = append(look, "--"+flag, strings.Join(nodes, ","))
			}
		}
		if by == settings.KeyUntrusted {
			lift = "unset"
		}
		return fmt.Errorf("%s with %s: it needs a map that you trust. Once you have read the map and trust it, %s %[2]s. To look, run:\n  %[4]s", verb, by, lift, shell.Line(look...))
	}
	given := slices.Clone(argumentsOf(cmd, args).nix)
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if f.Value.Type() != "bool" || f.Value.String() == "true" {
			given = append(given, "--"+f.Name)
		}
	})
	for _, flag := range given {
		if why := needTrust[flag]; why != "" {
			return usageError{fmt.Errorf("%s with %s: %s", flag, by, why)}
		}
	}
	if f := cmd.Flags().Lookup("host-key-check"); f != nil && f.Value.String() == string(ssh.AcceptNew) {
		return usageError{fmt.Errorf("--host-key-check accept-new with %s: the map could save a stranger's key under the name of your host; connect once from a branch that you trust", by)}
	}
	return nil
}

// confineNix makes a request fit for an untrusted flake. The operator's own options come last, and so win.
func confineNix(r *flake.Request) {
	r.Options = slices.Concat(trust.BuildOptions, trust.EvalOptions, r.Options)
	r.Args = slices.Concat(trust.EvalArgs, r.Args)
}

// review says what the map can do on this machine, and takes all of it away if the map is untrusted. It must come before
// anything that acts on the nodes.
func (f *mapFlags) review(m *loaded, env settings.Environment, out *output) error {
	m.uses = map[string][]trust.Use{}
	builder := ""
	if flag := f.set.Lookup("build-host"); flag != nil {
		builder = flag.Value.String()
	}
	for _, n := range m.nodes {
		m.uses[n.Name] = trust.Uses(n, n.Local && local.This().Differs(n) == "")
		if way, err := m.buildHost(cmp.Or(builder, n.Deploy.Builder())); err == nil {
			for _, use := range trust.ConnectionUses(way) {
				use.Place += " of build host " + way.Name
				m.uses[n.Name] = append(m.uses[n.Name], use)
			}
		}
	}
	reach := report.Reach{Uses: []report.Use{}}
	uses, nodes := m.sharedUses(false)
	for _, use := range uses {
		reach.Uses = append(reach.Uses, report.Use{Kind: string(use.Kind), Place: use.Place, Nodes: nodes[use]})
	}
	if f.untrusted {
		confined, err := trust.Confine(m.nodes, env.Key)
		if err != nil {
			var list strings.Builder
			if f.listsUses { // one refused option must not hide the rest from a reviewer
				list.WriteByte('\n')
				m.showUses(&list)
			}
			return fmt.Errorf("%w%s", err, list.String())
		}
		m.nodes, m.untrusted = confined, true
		m.options = slices.Concat(trust.BuildOptions, m.options)
		f.passwords.command, f.connections.hostKeys, f.connections.untrusted = "", ssh.Strict, true
		for _, n := range m.nodes {
			reach.LeftOut = append(reach.LeftOut, n.LeftOut...)
		}
		slices.Sort(reach.LeftOut)
		reach.LeftOut = slices.Compact(reach.LeftOut)
	}
	if len(reach.LeftOut) > 0 || len(uses) > 0 && !f.listsUses {
		out.emit(report.Record{Reach: &reach})
	}
	return nil
}

// sharedUses returns each use once, with or without its text, and the nodes that have it.
func (m loaded) sharedUses(texts bool) (uses []trust.Use, nodes map[trust.Use][]string) {
	nodes = map[trust.Use][]string{}
	for _, n := range m.nodes {
		for _, use := range m.uses[n.Name] {
			if !texts {
				use.What = ""
			}
			if nodes[use] == nil {
				uses = append(uses, use)
			}
			nodes[use] = slices.Compact(append(nodes[use], n.Name))
		}
	}
	slices.SortStableFunc(uses, trust.Gravest)
	return uses, nodes
}

// showUses lists what the map can do on this machine.
func (m loaded) showUses(w io.Writer) {
	uses, nodes := m.sharedUses(true)
	if len(uses) > 0 {
		fmt.Fprintln(w, "\nOn this machine, in a run without --untrusted:")
	}
	for _, use := range uses {
		fmt.Fprint(w, useLines(use, " ("+some(nodes[use])+")"))
	}
	if slices.ContainsFunc(uses, func(use trust.Use) bool { return strings.HasSuffix(use.What, " …") }) {
		fmt.Fprintln(w, "  … hides arguments, which may be secret; read them in the map")
	}
}

// useLines quotes the map's text behind a bar, so that none of its lines can pass for ours.
func useLines(use trust.Use, where string) string {
	const bar = "\n    | "
	return report.Printable(fmt.Sprintf("  %s%s %s", use.Place, where, use.Kind)) +
		bar + strings.ReplaceAll(report.PrintableLines(strings.TrimSpace(use.What)), "\n", bar) + "\n"
}

// refusalHints say how to go on without the settings that --untrusted refuses.
func refusalHints(r *trust.Refusal) []string {
	return []string{
		"to leave these nodes out, add --exclude " + strings.Join(r.Nodes, ","),
		"or put your own options in their place, such as Port=22 for a host that you reach directly. That hides the options above from check and explain, and they count again when you unset it:\n  export " + settings.KeyOverlay + `='{"nodes":{"` + r.Nodes[0] + `":{"options":["Port=22"]}}}'`,
	}
}
