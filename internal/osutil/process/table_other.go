//go:build !darwin

package process

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

// processTable names this boot and pid namespace. A later namespace can get the number of one whose processes have all ended.
func processTable() string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	namespace, err2 := os.Readlink("/proc/self/ns/pid")
	if err != nil || err2 != nil {
		return ""
	}
	return string(boot) + namespace
}

// parentOf returns the id of a process's parent, or 0 if that can't be read.
func parentOf(pid int) int {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(status), "\nPPid:")
	line, _, _ := strings.Cut(rest, "\n")
	parent, _ := strconv.Atoi(strings.TrimSpace(line))
	return parent
}
