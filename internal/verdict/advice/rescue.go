package advice

import (
	"maps"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the advice for a switch that hangs or has cut its host off.

func init() {
	maps.Copy(byCause, map[cause.Kind]row{
		cause.RescuedFromEmergency: {"",
			"Correct the mount in the new system, then run again. If the host can run without it, add nofail to its options.",
			[]command{logs("-b", "-p", "warning"), again}},
		cause.RescuedFromIsolation: {"",
			"Find what starts rescue.target or emergency.target in the new system, then run again.",
			[]command{logs("-b"), again}},
		cause.GatewayDown: {"",
			"Check the host's gateway. Unless the new system changes the network, the fault was outside the host, and you can run again.",
			[]command{again}},
		cause.RescuedFromHang: {"",
			"Fix what hangs in the new system, then run again. It may be waiting for something that the switch had stopped, such as the network.",
			[]command{logs("-b"), again}},
		cause.RescueRebooted: {"",
			"Fix what cut the host off, then run again. If that change needs a reboot, deploy it with --reboot --trial-boot.",
			[]command{logs("-b", "-1", "-p", "warning"), again}},
		cause.RescueFailed: {"",
			"Use the host's console. Something has changed that a rollback doesn't undo. A power cycle clears packet filter rules and routes, but not changes to files.", nil},
		cause.OwnSwitchRuns: {"",
			"If that switch is at work, wait for it and run again. If it hangs, stop it and roll back with rollback --force-unlock.",
			[]command{ForceRollback}},
	})
	meanings[cause.RescueRebooted] = "{runs}. It rebooted by itself, because switching back did not make it reachable."
	meanings[cause.OwnSwitchRuns] = "An earlier deploy's switch is still running; this run activated nothing."
}

// ForceRollback is the command that stops a hung switch of deploy-ssh on the node's host, and rolls back.
func ForceRollback(c Case) report.Command {
	if !c.Rollback {
		return c.other("go back", "rollback", loginFlags, "--force-unlock")
	}
	c.Call = c.Call.without("force-unlock")
	c.Call.Retries = false // the switches of other hosts may be at work
	return c.repeat("go back", "--force-unlock")
}
