package verdict

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Finalization judges how the boot entry was made. before is the host after the activation: it
// must still run the same system. profileError is why the profile could not be set, if it could not.
func Finalization(wanted string, before host.Host, profileError string, s Switch, after host.Host, seen bool) Decision {
	d := finalization(wanted, before, profileError, s, after, seen)
	// A loader can fail after it has written the entry. Nobody must reboot in the hope of the old system.
	if d.Verdict == Unfinalized && seen && after.BootEntry == wanted {
		d.Notes = append(d.Notes, "the default boot entry already points to the new system, but the boot loader's files may be incomplete")
	}
	if d.Verdict == Unfinalized && seen && hasBrokenDefault(after) {
		d.Reason = message.Of(d.Reason, "\n"+brokenDefault)
	}
	return d
}

const brokenDefault = "the default boot entry is incomplete or starts no NixOS system; don't reboot the host until a deploy has succeeded"

func hasBrokenDefault(h host.Host) bool {
	return h.Container == "" && h.Loader != "" && h.BootEntry == ""
}

// Deletion judges the run in which gc deletes generations; nil if it has succeeded.
func Deletion(before host.Host, s Switch, after host.Host, seen bool) *Decision {
	const doing = "deleting the old generations: "
	var why string
	switch {
	case s.NotScheduled != "":
		return &Decision{Verdict: Refused, Reason: message.Of(doing + s.NotScheduled)}
	case !seen || !s.Ended:
		return &Decision{Verdict: Unknown, Reason: message.Of(doing + "deploy-ssh has not seen the boot loader's installer end, so the default boot entry is unknown")}
	case s.LockHeld:
		return &Decision{Verdict: Locked, Reason: message.Of(doing + lockReason(s))}
	case s.ExitStatus == "0":
		return nil
	case hasBrokenDefault(after):
		why = brokenDefault
	case after.BootEntry == before.BootEntry:
		why = "the default boot entry has not changed"
	default:
		why = "the default boot entry is now " + cmp.Or(after.BootEntry, "unknown")
	}
	return &Decision{Verdict: Refused, Reason: message.Of(doing, s.loader(), s.ending(), "\n"+why)}
}

func finalization(wanted string, before host.Host, profileError string, s Switch, after host.Host, seen bool) Decision {
	boots, proven := after.Boots(wanted)
	switch {
	case profileError != "":
		return Unfinalized.Because(message.Quoting("setting the system profile", profileError))
	case s.CopyOutdated:
		return BeforeFailed.Because(outdatedCopy + s.NotScheduled)
	case s.NotScheduled != "":
		return Unfinalized.Because(s.NotScheduled)
	case !seen && s.Unit == "":
		return Unknown.Because("deploy-ssh could not read whether the host boots the new system")
	case !seen:
		return Unknown.Because("deploy-ssh could not read whether the host boots the new system; the unit is " + s.Unit)
	case after.BootID != before.BootID && after.Running == wanted && boots && proven:
		// The host has booted from the entry, which proves it.
		return Decision{Verdict: Switched, Notes: []string{"the host rebooted into the new system while its boot entry was being made"}}
	case after.BootID != before.BootID:
		return Rebooted.Because("the host rebooted while its boot entry was being made, and runs " + show(after.Running))
	case after.Running != before.Running:
		return Superseded.Because(fmt.Sprintf("the host ran %s, but now runs %s", show(before.Running), show(after.Running)))
	case s.Superseded:
		return Superseded.Because("another deploy has meanwhile set the system profile to " + show(after.Profile))
	case s.StillRunning:
		return Unfinalized.Because(fmt.Sprintf("the boot loader's installation (unit %s) still runs after its limit; deploy-ssh left it alone", s.Unit))
	case !s.Ended:
		return Unfinalized.Because("the boot loader's installation left no result; its unit was " + s.Unit)
	case s.LockHeld:
		return Unfinalized.Because(lockReason(s))
	case s.Messages.Check != "" && s.ExitStatus != "0":
		return Unfinalized.Because(s.Messages.failedCheck())
	}
	if code, exited := s.code(); !exited || code != 0 {
		return Unfinalized.Because(s.loader(), s.ending())
	}
	notes := since(s)
	switch {
	case !boots && after.Profile != wanted:
		// The run had set the profile.
		return Superseded.Because("another deploy has meanwhile set the system profile to " + show(after.Profile))
	case !boots && clearing[after.BootVariable] != "":
		return Decision{Verdict: Unfinalized, Cause: cause.Cause{Kind: cause.BootVariable, Subject: clearing[after.BootVariable]},
			Reason: message.Of(fmt.Sprintf("the variable %s overrides the default entry of %s\nso the host boots %s", after.BootVariable, after.Loader, show(after.BootEntry)) + whereToFind(after.BootVariable))}
	case !boots:
		return Unfinalized.Because("the boot loader still starts another system", quoted(s.LastLines),
			"\nswitch-to-configuration ended with exit code 0, but the default entry of "+after.Loader+" boots "+show(after.BootEntry)+spent(after.SpentEntry))
	case !proven:
		notes = append(notes, "the system profile is set, but deploy-ssh can't tell this boot loader's default entry and could not verify it")
	}
	return Decision{Verdict: Switched, Notes: notes}
}

// whereToFind is a line about the program that clears a variable. With device = "nodev", NixOS has no GRUB in the PATH.
func whereToFind(variable string) string {
	if !strings.HasPrefix(clearing[variable], "grub-editenv") {
		return ""
	}
	return "\nif the host lacks grub-editenv, get it with nix-shell -p grub2"
}

// BootOverride says which variable keeps a host from booting its system profile, and how to clear it; empty if none does.
// An entry for one boot is left out, because it may be that of a trial boot.
func BootOverride(h host.Host) string {
	if clearing[h.BootVariable] == "" || h.BootsOnce || cmp.Or(h.BootEntry, h.Profile) == h.Profile {
		return ""
	}
	return "the variable " + h.BootVariable + " overrides the default boot entry; to clear it, run this on the host: " + clearing[h.BootVariable]
}

// clearing has the command that clears each EFI variable of systemd-boot, and each variable of GRUB, that overrides the default entry.
var clearing = map[string]string{
	"LoaderEntryDefault":   "bootctl set-default ''",
	"LoaderEntryPreferred": "bootctl set-preferred ''",
	"LoaderEntryOneShot":   "bootctl set-oneshot ''",
	"saved_entry":          "grub-editenv /boot/grub/grubenv unset saved_entry",
	"next_entry":           "grub-editenv /boot/grub/grubenv unset next_entry",
}

// spent explains an entry that systemd-boot skips because its boots failed. Its file name keeps
// the counter, so another deploy of the same system doesn't help.
func spent(entry string) string {
	if entry == "" {
		return ""
	}
	return "; it skips " + entry + ", because every boot of it failed. Deploy a system that boots, or remove the boot counter from that file's name"
}

// since says what another deploy changed after the end of this one, whose result stands.
func since(s Switch) []string {
	var notes []string
	for _, change := range s.Since {
		what, system, _ := strings.Cut(change, " ")
		notes = append(notes, map[string]string{
			"running": "after this deploy another one switched the host to ",
			"profile": "after this deploy another one set the system profile to ",
		}[what]+system)
	}
	return notes
}
