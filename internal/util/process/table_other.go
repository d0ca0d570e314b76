//go:build !darwin

package process

import "os"

// processTable names this boot and pid namespace. A later namespace can get the number of one whose processes have all ended.
func processTable() string {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	namespace, err2 := os.Readlink("/proc/self/ns/pid")
	if err != nil || err2 != nil {
		return ""
	}
	return string(boot) + namespace
}
