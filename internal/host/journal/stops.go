package journal

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// systemd's messages about these stops have no id; see service_dispatch_timer and unit_log_leftover_process_stop in its source.
var (
	// killedAtTimeout leaves out the SIGKILL that a unit asks for, with KillMode=mixed or KillSignal.
	killedAtTimeout = regexp.MustCompile(`(State '[a-z-]+'|Stopping) timed out\. Killing\.$`)
	leftProcess     = regexp.MustCompile(`Unit process (\d+) \(.*\) remains running after unit stopped\.$`)
)

// startsOthers matches the services whose purpose is to start sessions, jobs, containers or guests, and which spare them in a stop.
var startsOthers = regexp.MustCompile(`^(sshd|nix-daemon|docker|containerd|podman|crio|libvirtd|virt\w+d|incus|lxd|lxcfs|k3s|rke2-\w+|kubelet|` +
	`nomad|slurmd|f?cron|atd|monit|NetworkManager|eternal-terminal|amazon-ssm-agent|cachix-agent|[\w-]*runner[\w-]*)(@.*)?\.service$`)

// Killed names the services that took too long to stop, so that systemd has killed them.
func (r Reading) Killed() []string {
	return r.stopsWith(func(e entry) bool { return killedAtTimeout.MatchString(e.Message) })
}

// LeftRunning names the services whose stop has left processes that still run. Some services do that on purpose,
// and count only if the system no longer has them.
func (r Reading) LeftRunning() []string {
	return r.stopsWith(func(e entry) bool {
		m := leftProcess.FindStringSubmatch(e.Message)
		isOnPurpose := startsOthers.MatchString(e.About) && r.hasService(e.About)
		if m == nil || isOnPurpose || host.IsRoutineUnit(e.About) {
			return false
		}
		pid, _ := strconv.Atoi(m[1])
		return r.alive[pid]
	})
}

// hasService reports whether the system has a service, or its template.
func (r Reading) hasService(name string) bool {
	template, _, isInstance := strings.Cut(name, "@")
	return r.installed[name] || (isInstance && r.installed[template+"@.service"])
}

// stopsWith names the services about which systemd has logged something after it was asked to stop them in this deploy.
func (r Reading) stopsWith(matches func(entry) bool) []string {
	var services []string
	for _, e := range r.entries {
		if e.bySystemd() && serviceName.MatchString(e.About) && matches(e) && r.follows(e, e.About, r.began, "stop", "restart") {
			services = append(services, e.About)
		}
	}
	return lists.Union(services)
}
