package process

import "syscall"

func processTable() string {
	boot, _ := syscall.Sysctl("kern.bootsessionuuid")
	return boot
}
