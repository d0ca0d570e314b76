package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/trust"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/explain"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

const untrustedMeaning = "for reviewing a flake: don't run the map's commands, here or on hosts, and don't read its secrets; only read-only commands accept it"

const passwordNeedsTrust = "the map decides which host gets the password"

// needTrust are the flags that --untrusted refuses, ours and Nix's, with the reasons.
var needTrust = map[string]string{
	"--dry-activate":        "it runs the new system's scripts as root on the hosts",
	"--out":                 "a plan without steps and secrets can't be applied",
	"--build":               "it runs the flake's builders on the hosts",
	"--build-host":          "the map decides which machine that name refers to",
	"--build-hosts":         "the map decides which machines those names refer to",
	"--remote-eval":         "it copies the flake to machines that the map chooses, and evaluates it there",
	"--ask-password":        passwordNeedsTrust,
	"--password-file":       passwordNeedsTrust,
	"--password-fd":         passwordNeedsTrust,
	"--impure":              "the flake could read your files",
	"--file":                pipeline.NoUntrustedFile,
	"-f":                    pipeline.NoUntrustedFile,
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
func suggestion(root *cobra.Command) *regexp.Regexp {
	var names []string
	for _, verb := range root.Commands() {
		if !many(verb.Flags()) {
			continue
		}
		for _, sub := range verb.Commands() {
			names = append(names, verb.Name()+" "+sub.Name())
		}
		names = append(append(names, verb.Name()), verb.Aliases...)
	}
	return regexp.MustCompile(`deploy-ssh (?:` + strings.Join(names, "|") + `)\b( --help| --untrusted)?`)
}

// keepDistrust adds --untrusted to the commands that an error suggests, if the command line has it. It also looks at the
// raw arguments, because a mistake in an earlier flag ends the parsing.
func keepDistrust(p Process, cmd *cobra.Command, text string) string {
	if on, _ := cmd.Flags().GetBool("untrusted"); !on && !slices.Contains(p.Args, "--untrusted") {
		return text
	}
	return suggestion(cmd.Root()).ReplaceAllStringFunc(text, func(command string) string {
		if strings.Contains(command, " --") {
			return command
		}
		return command + " --untrusted"
	})
}

// checkTrust refuses a command line that needs a trusted map, if the operator doesn't trust it.
func checkTrust(p Process, cmd *cobra.Command, args []string) error {
	by := distrust(p, cmd.Flags())
	isNameAlone := !cmd.HasParent() && len(args) == 0 && cmd.Flags().NFlag() == 0
	if by == "" || isNameAlone {
		return nil
	}
	if verb := strings.Fields(verbPath(cmd))[1]; !has(cmd, allowsUntrusted) {
		look, lift := []string{"deploy-ssh", "plan", "--untrusted"}, "remove"
		if a := argumentsOf(cmd, args); cmd.Flags().Lookup("on") != nil {
			if a.named {
				look = append(look, a.ref)
			}
			look = append(look, a.words...)
		}
		for _, flag := range []string{"on", "exclude"} {
			if nodes, _ := cmd.Flags().GetStringArray(flag); len(nodes) > 0 {
				look = append(look, "--"+flag, strings.Join(nodes, ","))
			}
		}
		if by == settings.KeyUntrusted {
			lift = "unset"
		}
		return fmt.Errorf("%s can't be used with %s: this command needs a map that you trust. Once you have reviewed the map, %s %[2]s. To preview the changes, run:\n  %[4]s", verb, by, lift, shell.Line(look...))
	}
	given := slices.Clone(argumentsOf(cmd, args).nix)
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if f.Value.Type() != "bool" || f.Value.String() == "true" {
			given = append(given, "--"+ownFlag(f).Name)
		}
	})
	for _, flag := range given {
		if why := needTrust[flag]; why != "" {
			return usageError{fmt.Errorf("%s can't be used with %s: %s", flag, by, why)}
		}
	}
	if f := cmd.Flags().Lookup("host-key-check"); f != nil && f.Value.String() == string(ssh.AcceptNew) {
		return usageError{fmt.Errorf("--host-key-check accept-new can't be used with %s: the map could save a stranger's key under the name of your host; connect once from a branch that you trust", by)}
	}
	return nil
}

// describeUses lists what the map can do on this machine.
func describeUses(uses []pipeline.SharedUse) (text string) {
	if len(uses) > 0 {
		text = "\nOn this machine, in a run without --untrusted:\n"
	}
	for _, use := range uses {
		text += explain.UseLines(use.Use, " ("+report.Some(use.Nodes)+")")
	}
	if slices.ContainsFunc(uses, func(use pipeline.SharedUse) bool { return strings.HasSuffix(use.What, " …") }) {
		text += "  … hides arguments, which may be secret; read them in the map\n"
	}
	return text
}

// refusalHints say how to go on without the settings that --untrusted refuses.
func refusalHints(r *trust.Refusal) []string {
	return []string{
		"to skip these nodes, add --exclude " + strings.Join(r.Nodes, ","),
		"or replace the options with your own, such as Port=22 for a host that you can reach directly. This hides the options above from check and explain until you unset the variable:\n  export " + settings.KeyOverlay + `='{"nodes":{"` + r.Nodes[0] + `":{"options":["Port=22"]}}}'`,
	}
}
