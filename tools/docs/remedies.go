package docs

import (
	"cmp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// remedies replace the next steps that only make sense below an error, which the manual's reader may not have.
var remedies = map[verdict.Verdict]string{
	verdict.EvalFailed:       "Run `deploy-ssh check NODE` to see Nix's error, and fix the configuration.",
	verdict.BuildFailed:      "Read the build's log with the command below its error, and fix the derivation.",
	verdict.HostKeyRefused:   "Compare the key's fingerprint on the host's console. If it is right, [trust the new key](../fleets.md#reinstall-rename-or-retire-a-host).",
	verdict.ElevationRefused: "Pass `--ask-password`, or fix the host's rule for [becoming root](../becoming-root.md).",
	verdict.Unusable:         "Run `deploy-ssh plan NODE` to see what is missing. The host must run NixOS, and the user must [become root](../becoming-root.md).",
	verdict.Refused:          "Read the reason in the report. Common ones are a [danger](../protections.md#dangers), a [colleague's deploy](../fleets.md#colleagues) and a change that needs `--reboot`.",
	verdict.Unmet:            "Run `deploy-ssh plan NODE` to see which [step](../steps.md) it is, and fix that. `--no-steps` deploys without any steps.",
	verdict.CopyFailed:       "Fix the error in the result. If the host's disk is full, `deploy-ssh gc NODE` frees space, and with `--keep-generations 3` also in `/boot`. Then run again, which resumes the copy.",
	verdict.BeforeFailed:     "Fix the step that the report names, then run again; the steps start over.",
	verdict.Unscheduled:      "Look for errors of systemd or D-Bus with `deploy-ssh logs NODE`, fix them, then run again.",
	verdict.Locked:           "`deploy-ssh status NODE` shows who is deploying. Wait, then run again. If that deploy hangs, use `deploy-ssh rollback NODE --force-unlock`.",
	verdict.ActivationFailed: "Fix the error in the report's log and run again, or use `deploy-ssh rollback NODE`.",
	verdict.Rebooted:         "Find out why with `deploy-ssh logs NODE -b -1`, then run again.",
	verdict.Degraded:         "`deploy-ssh status NODE` names the units. Fix them and run again, or use `deploy-ssh rollback NODE`.",
	verdict.NoLogin:          "[Get back in](../emergency.md), through the console if need be, and fix what blocks SSH.",
	verdict.RolledBack:       "Fix what blocks SSH in the new system, or what stops its [trial boot](../reboots.md#roll-back-a-failed-boot). Change an address, port, key or password [in two deploys](../rollbacks.md#change-an-address-port-or-key-on-purpose).",
	verdict.AfterFailed:      "Fix the step and run again, or use `deploy-ssh rollback NODE`. A failed check of an up-to-date host has changed nothing.",
	verdict.Unfinalized:      "Fix the boot loader's error, and run again before you reboot. If `/boot` is full, [delete old generations](../reboots.md#remove-old-generations).",
	verdict.NotRebooted:      "Fix the cause in the report, then run again. If the host is the deployer itself, reboot it by hand.",
}

// meaning leaves out the sentences about what a host runs and boots, which differ from one result to the next.
func meaning(r verdict.Row) string {
	text := strings.TrimPrefix(r.Meaning, "The host runs the new system. ")
	return strings.TrimSuffix(text, " The result says which system a reboot starts.")
}

// remedy says, in Markdown, what to do after a verdict.
func remedy(r verdict.Row) string { return cmp.Or(remedies[r.Verdict], plain(r.Next)) }
