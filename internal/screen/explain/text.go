package explain

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/trust"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

// Text is the screen of the verb explain for one node.
func (e Node) Text() string {
	var b strings.Builder
	report.PrintLine(&b, "%s", e.Name)
	e.printSettings(&b)
	elevate, _ := e.Settings["elevate"].Value.(nodemap.Elevation)
	for i, stage := range elevate {
		if source := stage.Password.String(); source != "" {
			report.PrintLine(&b, "  %s gets the password of %s from %s", stage.Program, elevate.Account(i, e.User), source)
		}
	}
	printItems(&b, "profile", e.Profiles)
	printItems(&b, "step", e.Steps)
	printItems(&b, "fact", e.Facts)
	printItems(&b, "secret", e.Secrets)
	printItems(&b, "module", e.Modules)
	for _, use := range e.Uses {
		b.WriteString(UseLines(use, ", on this machine,"))
	}
	if e.Here {
		report.PrintLine(&b, "  the host is this machine: commands run as %s, without ssh", e.User)
		return b.String()
	}
	report.PrintLine(&b, "  ssh connects to %s", e.Destination())
	for _, next := range e.Fallbacks {
		report.PrintLine(&b, "  or, as a fallback with the same host key, to %s", next)
	}
	report.PrintLine(&b, "  host key: %s", e.HostKey)
	if len(e.KnownHosts) > 0 {
		report.PrintLine(&b, "  known hosts: %s", strings.Join(e.KnownHosts, ", "))
	}
	if e.SavedKeys != "" {
		report.PrintLine(&b, "  saves new host keys, including those of jump hosts, in %s", e.SavedKeys)
	}
	for _, why := range e.Refusals {
		report.PrintLine(&b, "  refused: %s", why)
	}
	for _, note := range e.Notes {
		report.PrintLine(&b, "  note: %s", note)
	}
	b.WriteString("\n")
	for line := range strings.SplitSeq(strings.TrimRight(e.Config, "\n"), "\n") {
		report.PrintLine(&b, "  %s", line)
	}
	return b.String()
}

func (e Node) printSettings(w io.Writer) {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	row := func(name string, value any, origin string) {
		report.PrintLine(table, "  %s\t%s\t%s", name, text(value), origin)
	}
	for _, name := range []string{"host", "ssh.user", "ssh.key", "ssh.hostKey", "ssh.options", "elevate"} {
		s := e.Settings[strings.TrimPrefix(name, "ssh.")]
		list, _ := s.Value.([]string)
		if len(list) == 0 {
			row(name, s.Value, s.Origin)
		}
		for i, item := range list {
			if name == "ssh.hostKey" {
				item = hostkeys.Fingerprint(item)
			}
			row(fmt.Sprintf("%s[%d]", name, i), item, s.Origin)
		}
	}
	rows := func(prefix string, all Settings, names []string) {
		for _, name := range names {
			row(prefix+name, all[name].Value, all[name].Origin+rescueNote(all[name]))
		}
	}
	rows("", e.Settings, unlayered)
	rows("deploy.", e.Deploy, slices.Sorted(maps.Keys(e.Deploy)))
	rows("rollout.", e.Rollout, slices.Sorted(maps.Keys(e.Rollout)))
	if e.ClientConfig.Value != "" {
		row("client configuration", e.ClientConfig.Value, e.ClientConfig.Origin)
	}
	_ = table.Flush() // w is in memory
}

// rescueNote tells a written reboot = "never" from the built-in value, which lets a host that is cut off reboot.
func rescueNote(s Setting) string {
	switch {
	case s.Value != nodemap.RebootNever:
		return ""
	case s.Origin == nodemap.OriginBuiltIn:
		return "; allows a rescue's reboot"
	}
	return "; also forbids a rescue's reboot"
}

// printItems shows each item with its fields. The later lines of a value are behind a bar, so that none can pass for ours.
func printItems(w io.Writer, kind string, items []Item) {
	for _, item := range items {
		switch item.Part {
		case "":
			report.PrintLine(w, "  %s %s", kind, item.Name)
		case steps.DuringReboot:
			report.PrintLine(w, "  %s during a reboot: %s", kind, item.Name)
		default:
			report.PrintLine(w, "  %s %s the activation: %s", kind, item.Part, item.Name)
		}
		for _, f := range slices.Concat(item.Fields, []Field{{Name: "from", Value: item.Origin}}) {
			if f.Value != "" {
				value := report.PrintableLines(strings.TrimSpace(text(f.Value)))
				fmt.Fprintf(w, "    %-13s %s\n", report.Printable(f.Name), strings.ReplaceAll(value, "\n", "\n                | "))
			}
		}
	}
}

// Destination says where ssh connects to.
func (c Connection) Destination() string {
	text := fmt.Sprintf("%s port %s as %s", c.Address, c.Port, c.User)
	switch {
	case len(c.Jumps) > 0:
		return text + " via " + strings.Join(c.Jumps, ", then ")
	case c.ProxyCommand != "" && c.ProxyCommand != "none":
		return text + " through the command " + c.ProxyCommand
	}
	return text
}

// UseLines quotes the map's text behind a bar, so that none of its lines can pass for ours.
func UseLines(use trust.Use, where string) string {
	const bar = "\n    | "
	return report.Printable(fmt.Sprintf("  %s%s %s", use.Place, where, use.Kind)) +
		bar + strings.ReplaceAll(report.PrintableLines(strings.TrimSpace(use.What)), "\n", bar) + "\n"
}
