package activate

import (
	"context"
	_ "embed"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

var (
	//go:embed reboot.sh
	rebootText string
	//go:embed rebooted.sh
	rebootedText string
)

// RebootRequest reboots the host. Until [Rebooted], it then answers probes as after [Doubt] with the same arguments.
// The script has no limit on the host, because stopping units may take its time. Its answer comes before the connection
// goes, if at all.
func RebootRequest(r Run, failedBefore []string) remote.Script {
	return remote.Script{Doing: "rebooting the host", Text: noteValues(r, failedBefore) + rebootText, Timeout: time.Minute}
}

// Rebooted tells the host that this deploy judges its boot.
func Rebooted(ctx context.Context, conn Conn) error {
	return conn.Run(ctx, remote.Script{Doing: "noting on the host that its boot was seen", Text: rebootedText})
}
