package activate

import (
	"context"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// BootBaseline is what a host's note keeps of the time before a reboot: the failed units, and the units that were down.
// The line about init.scope marks it as such a note for unit_changes, also if no unit was down.
func BootBaseline(b verdict.Baseline) []string {
	return slices.Concat(b.Failed, []string{"init.scope ActiveState=active"}, b.Down.Lines())
}

// RebootRequest reboots the host. Until [Rebooted], it then answers probes as after [Reject] with the same arguments.
// The script has no limit on the host, because stopping units may take its time. Its answer comes before the connection
// goes, if at all. With armsTrial, the host boots the staged trial; see package trial.
func RebootRequest(r Run, baseline []string, armsTrial bool) remote.Script {
	vars := noteInputs(r, baseline)
	vars["trial"] = armsTrial
	return remote.Script{Doing: "rebooting the host", Text: Scripts.Program("reboot.sh", vars).String(), Timeout: time.Minute}
}

// Rebooted tells the host that its boot has ended well.
func Rebooted(ctx context.Context, conn Conn) error {
	return conn.Run(ctx, remote.Script{Doing: "noting on the host that its boot was seen", Text: Scripts.Program("rebooted.sh", nil).String()})
}
