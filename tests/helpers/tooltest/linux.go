package tooltest

import (
	"fmt"
	"runtime"
	"testing"
)

// Linux skips the test on other platforms, and says why it needs Linux.
func Linux(t testing.TB, why string) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux: " + why)
	}
}

// SkipHostScripts is all of TestMain, on other platforms than Linux, for a package whose tests take this machine for a host.
func SkipHostScripts() {
	fmt.Println("SKIP: needs Linux: these tests run the scripts for hosts here, which use /proc and GNU's programs")
}
