package plan

import (
	"cmp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// alerts say what can cut a host off or shows a wrong one, each once with its nodes. No short form leaves them out.
func alerts(all []report.Planned) []string {
	var keys, texts []string
	nodes := map[string][]string{}
	for _, n := range all {
		for _, text := range append(alertsOf(n), uncheckedAlerts(n)...) {
			key := text
			if text == n.Renaming { // hosts that are new from one image share a line
				if rest, ok := strings.CutSuffix(text, " "+n.Node); ok {
					key = rest + " " + anyNode
				}
			}
			if nodes[key] == nil {
				keys, texts = append(keys, key), append(texts, text)
			}
			nodes[key] = append(nodes[key], n.Node)
		}
	}
	for i, key := range keys {
		if len(nodes[key]) > 1 {
			texts[i] = key
		}
		texts[i] = report.Printable(screen.NodeSpans(nodes[key]) + ": " + texts[i])
	}
	return texts
}

func alertsOf(n report.Planned) (all []string) {
	if n.Verdict != "" && n.Verdict != verdict.Updated {
		return nil
	}
	if n.Renaming != "" && !hasDanger(n, "host-name") {
		all = append(all, n.Renaming)
	}
	all = append(all, n.Alerts...)
	all = append(all, upgradeAlerts(n)...)
	parts := "new " + bootParts(n.NeedsReboot)
	if slices.Contains(n.NeedsReboot, "kernel") {
		parts = "new kernel" + kernelVersions(n)
	}
	switch {
	case n.Reboot != "" && len(n.NeedsReboot) > 0:
		all = append(all, "would reboot for the "+parts+trialAlert(n.TrialBoot))
	case n.Reboot != "":
		all = append(all, "would reboot"+trialAlert(n.TrialBoot))
	case len(n.NeedsReboot) > 0 && !n.SameBootParts:
		all = append(all, "needs a reboot for the "+parts)
	}
	if n.Predicted != nil {
		for _, socket := range n.Predicted.Moved {
			if socket.Blocked {
				all = append(all, "the deploy would fail, because "+socket.Unit+" can't open its new addresses while "+socket.Service+" runs")
			}
		}
	}
	if n.Files == nil || !slices.Contains(n.Actions, verdict.ActActivate) {
		return all
	}
	for _, action := range []files.Action{files.Stop, files.Restart, files.Reload} {
		var what, network []string
		for _, d := range n.Files.Disrupted {
			switch name := strings.TrimSuffix(d.Unit, ".service"); {
			case d.Action != action, hasDanger(n, dangersAbout(d)...):
			case isFirewall(d) && action == files.Reload && onlyOpensPorts(n, d.Unit):
			case d.Role == files.SSHD:
				what = append(what, name)
			case isFirewall(d):
				what = append(what, "the firewall")
			default:
				network = append(network, name)
			}
		}
		if len(network) > 0 {
			what = append(what, "the network ("+report.Some(network)+")")
		}
		if len(what) > 0 {
			all = append(all, "would "+string(action)+" "+strings.Join(what, " and "))
		}
	}
	return all
}

func isFirewall(d files.Disruption) bool {
	return d.Unit == "firewall.service" || d.Unit == "firewalld.service" || d.Unit == "nftables.service"
}

// dangersAbout names the dangers that say more about a unit than an alert would.
func dangersAbout(d files.Disruption) []string {
	switch {
	case d.Role == files.SSHD:
		return []string{"sshd", "ssh-port", "ssh-settings", "host-key"}
	case isFirewall(d):
		return []string{"firewall"}
	}
	return []string{"address", "route", "vpn"}
}

func hasDanger(n report.Planned, names ...string) bool {
	return slices.ContainsFunc(n.Dangers, func(d danger.Danger) bool { return slices.Contains(names, d.Name) })
}

// dangerMark follows a node's plan in a table, if the node has a danger that nobody has accepted.
func dangerMark(n report.Planned, colours screen.Colours) string {
	if slices.ContainsFunc(n.Dangers, func(d danger.Danger) bool { return !d.Accepted }) {
		return ", " + colours.Bad("DANGER")
	}
	return ""
}

// kernelVersions is " 6.12.1 → 6.12.2", if the packages tell.
func kernelVersions(n report.Planned) string {
	if n.Packages == nil {
		return ""
	}
	// Beside the kernel, its modules have a path such as linux-6.12.1-modules-shrunk.
	shortest := func(versions []string) string {
		return slices.MinFunc(versions, func(a, b string) int { return cmp.Compare(len(a), len(b)) })
	}
	for _, c := range n.Packages.Changed {
		if c.Name == "linux" && len(c.Before) > 0 && len(c.After) > 0 && shortest(c.Before) != shortest(c.After) {
			return " " + shortest(c.Before) + " → " + shortest(c.After)
		}
	}
	return ""
}
