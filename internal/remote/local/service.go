package local

import (
	"os"
	"strings"
)

// Service returns the system service that this process belongs to; empty if there is none, as in a login session.
func Service() string {
	cgroups, _ := os.ReadFile("/proc/self/cgroup")
	return serviceIn(string(cgroups))
}

// serviceIn reads /proc/PID/cgroup. A process's unit is the first part of its path that is no slice; see cg_path_get_unit in systemd.
func serviceIn(cgroups string) string {
	for line := range strings.Lines(cgroups) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) < 3 || (fields[1] != "" && fields[1] != "name=systemd") {
			continue
		}
		for unit := range strings.SplitSeq(strings.TrimPrefix(fields[2], "/"), "/") {
			if strings.HasSuffix(unit, ".service") && !strings.HasPrefix(unit, "user@") {
				return strings.TrimPrefix(unit, "_") // systemd escapes names that the kernel might use
			}
			if !strings.HasSuffix(unit, ".slice") {
				break
			}
		}
	}
	return ""
}

// RunsOn reports whether a reboot of a host would end this process. That includes a job in one of the host's
// containers, which has the host's boot id and a machine id of its own.
func (m Machine) RunsOn(id, bootID string, hostIsContainer bool) bool {
	return bootID != "" && bootID == m.BootID && (id == m.ID || !hostIsContainer)
}
