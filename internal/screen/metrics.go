package screen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// gauges describes the metrics of status --prometheus, in the order of the output.
var gauges = []struct{ Name, Help string }{
	{"deploy_ssh_node_up", "Whether the host answered."},
	{"deploy_ssh_node_state", "The host's state, or why it could not be read; always 1."},
	{"deploy_ssh_node_outdated", "Whether the host differs from the flake by more than a reboot."},
	{"deploy_ssh_node_reboot_required", "Whether a system or a kernel waits for the next boot."},
	{"deploy_ssh_node_frozen", "Whether the host is frozen."},
	{"deploy_ssh_node_freeze_info", "Who has frozen the host, and why; always 1."},
	{"deploy_ssh_node_failed_units", "How many units have failed, apart from ignored ones."},
	{"deploy_ssh_node_unit_failed", "A unit that has failed; always 1."},
	{"deploy_ssh_node_last_deploy_timestamp_seconds", "When the running system was deployed or rolled back to."},
	{"deploy_ssh_node_system_info", "The git revision and the NixOS version of the running system; always 1."},
	{"deploy_ssh_status_timestamp_seconds", "When the hosts were read."},
}

// Metrics shows statuses in Prometheus's text format. What isn't known has no sample, because 0 would be good news.
func Metrics(all []report.Status, read time.Time) string {
	m := samples{}
	for _, st := range all {
		m.addNode(st)
	}
	m.add("deploy_ssh_status_timestamp_seconds", read.Unix())
	var b strings.Builder
	for _, g := range gauges {
		if lines := m[g.Name]; len(lines) > 0 {
			fmt.Fprintf(&b, "# HELP %s %s\n# TYPE %[1]s gauge\n%[3]s", g.Name, g.Help, strings.Join(lists.Union(lines), ""))
		}
	}
	return b.String()
}

// CacheMetric says whether the statuses compare the hosts with a cached commit.
func CacheMetric(cached bool) string {
	const help = "Whether the flake came from Nix's cache, and may have a newer commit."
	return fmt.Sprintf("# HELP %s %s\n# TYPE %[1]s gauge\n%[1]s %[3]d\n", "deploy_ssh_status_cached_commit", help, oneIf(cached))
}

// samples has the lines of each metric.
type samples map[string][]string

func (m samples) addNode(st report.Status) {
	node := metricLabel("node", st.Node)
	m.add("deploy_ssh_node_state", 1, node, metricLabel("state", cmp.Or(string(st.Verdict), string(st.Condition))))
	wasNotAsked := slices.Contains([]verdict.Verdict{verdict.EvalFailed, verdict.BuildFailed, verdict.Refused}, st.Verdict)
	if !wasNotAsked {
		m.add("deploy_ssh_node_up", oneIf(st.Verdict == ""), node)
	}
	if st.Verdict != "" {
		return
	}
	if st.Behind() || (wasCompared(st) && !st.SecretsUnread) {
		m.add("deploy_ssh_node_outdated", oneIf(st.Behind()), node)
	}
	m.add("deploy_ssh_node_reboot_required", oneIf(st.NeedsReboot()), node)
	m.add("deploy_ssh_node_frozen", oneIf(st.Freeze != nil), node)
	if f := st.Freeze; f != nil {
		m.add("deploy_ssh_node_freeze_info", 1, node, metricLabel("by", f.By.Person()), metricLabel("reason", f.Reason))
	}
	if st.UnitsUnread == "" {
		m.add("deploy_ssh_node_failed_units", int64(len(st.FailedUnits)), node)
	}
	for _, unit := range st.FailedUnits {
		m.add("deploy_ssh_node_unit_failed", 1, node, metricLabel("unit", unit))
	}
	deployed, revision := lastDeploy(st)
	if !deployed.IsZero() {
		m.add("deploy_ssh_node_last_deploy_timestamp_seconds", deployed.Unix(), node)
	}
	m.add("deploy_ssh_node_system_info", 1, node, metricLabel("revision", revision), metricLabel("version", st.Label))
}

// lastDeploy returns what the host remembers about its running system.
func lastDeploy(st report.Status) (at time.Time, revision string) {
	for _, o := range st.Origins {
		switch {
		case o.System != st.Running:
		case o.RolledBack != nil:
			return o.RolledBack.Time, o.Deployed.RevisionName()
		case o.Deployed != nil:
			return o.Deployed.Time, o.Deployed.RevisionName()
		case o.Foreign != nil:
			return *o.Foreign, ""
		}
	}
	return time.Time{}, ""
}

func (m samples) add(name string, value int64, labels ...string) {
	series := name
	if len(labels) > 0 {
		series += "{" + strings.Join(labels, ",") + "}"
	}
	m[name] = append(m[name], fmt.Sprintf("%s %d\n", series, value))
}

var labelEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

func metricLabel(name, value string) string {
	return name + `="` + labelEscapes.Replace(report.Printable(strings.ToValidUTF8(value, "?"))) + `"`
}

func oneIf(condition bool) int64 {
	if condition {
		return 1
	}
	return 0
}
