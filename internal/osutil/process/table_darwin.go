package process

import (
	"syscall"

	"golang.org/x/sys/unix"
)

func processTable() string {
	boot, _ := syscall.Sysctl("kern.bootsessionuuid")
	return boot
}

func parentOf(pid int) int {
	info, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	if err != nil {
		return 0
	}
	return int(info.Eproc.Ppid)
}
