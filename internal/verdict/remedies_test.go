package verdict

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestAReasonNamesWhatTheHostShows(t *testing.T) {
	told := func(d Decision) string {
		return fmt.Sprint(d.Verdict, ": ", d.Reason.Whole(), d.Notes, d.Cause.Subject)
	}
	overriddenBy := func(variable string) string {
		after := host.Host{Loader: "grub", BootVariable: variable}
		after.Running, after.Profile, after.BootEntry = "/new", "/new", "/old"
		return told(finalization("/new", after, "", ended("0"), after, true))
	}
	rebooted := func(booted, running string) string {
		a := Activated{Wanted: "/new"}
		a.After.Booted, a.After.Running = booted, running
		return told(Reboot(a))
	}
	returned := func(r Returned, sshdFault string) string {
		r.Old, r.Seen, r.Switch = "/old", true, ended("0")
		r.After.Running, r.After.SSHD.Fault = "/old", sshdFault
		return told(Return(r))
	}
	var appFails host.Host
	appFails.FailedUnits = []string{"app.service"}
	for _, tt := range []struct{ name, got, has, lacks string }{
		{"a variable of GRUB", overriddenBy("saved_entry"), "nix-shell -p grub2", "still starts"},
		{"one of systemd-boot", overriddenBy("LoaderEntryDefault"), "bootctl set-default", "grub-editenv"},
		{"a switch after the boot", rebooted("/new", "/other"), "superseded: the host booted the new system", "rebooted into"},
		{"an unread system after the boot", rebooted("/new", ""), "rebooted: ", "switched"},
		{"another system, and then a switch", rebooted("/old", "/other"), "into /old, and now runs /other", "new system"},
		{"another system alone", rebooted("/old", "/old"), "rebooted into /old", "now runs"},
		{"an unread boot", rebooted("", "/old"), "rebooted into /old", "now runs"},
		{"a unit fails after a rollback's restarts", returned(Returned{Later: &appFails}, ""), "app.service", "sshd"},
		{"sshd is still broken after it", returned(Returned{}, "no host key"), "sshd still can't start properly: no host key", "failed"},
		{"a running job keeps its secret", told(Renewal(Renewed{Busy: []string{"backup.service"}})), "next run reads the changed secret: backup.service", "degraded"},
		{"stale units may have changed files", told(Renewal(Renewed{OnlyStale: true, Wanted: "/new"})), "changed secrets or files", "new secrets"},
	} {
		if !strings.Contains(tt.got, tt.has) || strings.Contains(tt.got, tt.lacks) {
			t.Errorf("%s: expected %q and not %q, got %q", tt.name, tt.has, tt.lacks, tt.got)
		}
	}
}

func TestTheSwitchIsTheCauseOnlyIfNoUnitIs(t *testing.T) {
	const newSystem = "/new"
	for name, tt := range map[string]struct {
		after host.Host
		want  cause.Kind
	}{
		"nothing explains its exit code": {aHost(newSystem), cause.SwitchReported},
		"a unit has failed":              {aHost(newSystem, failed("app.service")), 0},
	} {
		d := Activation(Activated{Wanted: newSystem, Before: oldSystem, Baseline: Since(aHost(oldSystem)), Switch: ended("4"), After: tt.after, Seen: true})
		if d.Verdict != Degraded || d.Cause.Kind != tt.want {
			t.Errorf("%s: expected degraded with the cause %d, got %+v", name, tt.want, d)
		}
	}
}
