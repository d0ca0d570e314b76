package closure

import (
	"net"
	"os"
	"os/exec"
	"testing"
)

// The scenario TestCopyWays has a listener of another user.
func TestOwnPort(t *testing.T) {
	for _, tt := range []struct {
		network, address string
		want             int
	}{
		{"tcp4", "127.0.0.1:0", 0},
		{"tcp4", "127.0.0.2:0", foreignStatus},
		{"tcp6", "[::1]:0", foreignStatus},
	} {
		listener, err := (&net.ListenConfig{}).Listen(t.Context(), tt.network, tt.address)
		if err != nil {
			t.Log(err) // a machine without IPv6
			continue
		}
		script := exec.CommandContext(t.Context(), "sh", "-c", ownPortText(listener.Addr().(*net.TCPAddr).Port, "nobody-has-this-name"))
		script.Stderr = os.Stderr
		_ = script.Run()
		if got := script.ProcessState.ExitCode(); got != tt.want {
			t.Errorf("%s: status %d, want %d", listener.Addr(), got, tt.want)
		}
		_ = listener.Close()
	}
}
