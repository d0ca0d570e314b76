package main

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// profile is one of a host's profiles as state.sh reads it.
type profile struct {
	// Link is the package that the link points to. Active is the one whose activation has run to its end, and is empty while
	// the profile is half activated.
	Link, Active string
}

func (s state) profile(name string) profile {
	if name == "home" {
		return s.Home
	}
	return s.App
}

// Scripts for the hosts.
const (
	homeLink = "/home/alice/.local/state/nix/profiles/home-manager"
	appLink  = "/nix/var/nix/profiles/per-user/root/app"
	// addHomeUser adds the user of the home-manager profile, who needs Nix's daemon in every boot.
	addHomeUser = `set -e; useradd --create-home alice
[ ! -S /nix/var/nix/daemon-socket/socket ] || exit 0 # its kind has one
printf '[Unit]\nRequiresMountsFor=/nix\n[Service]\nExecStart=%s\n' "$(command -v nix-daemon)" >/usr/lib/systemd/system/soak-nix.service
mkdir -p /usr/lib/systemd/system/multi-user.target.wants
ln -s ../soak-nix.service /usr/lib/systemd/system/multi-user.target.wants/
systemctl daemon-reload; systemctl start soak-nix`
	// dropOldProfiles is needed because --keep-generations removes only generations of the system.
	dropOldProfiles = "for link in " + homeLink + " " + appLink + "; do nix-env -p $link --delete-generations old; done"
	// killProfileRuns kills the supervisors of activations, with all that they have started.
	killProfileRuns = `for pid in $(grep -lszx supervise /proc/[0-9]*/cmdline | cut -d / -f 3); do pkill -KILL -s "$pid"; done`
)

// breakProfile makes the activation of each package misbehave, except that of the one that is active now.
func breakProfile(activeFile, flaw string) string {
	return "mkdir -p /var/soak; cat " + activeFile + " >/var/soak/" + flaw
}

// has reports whether the profile is linked to the package of this deploy, and has activated it.
func (d *deploy) has(p profile) bool { return d.wanted(p.Link) && p.Active == p.Link }

// endedAtProfile reports whether a deploy has failed at a profile behind its new system, and says that the host runs that.
func (d *deploy) endedAtProfile() bool {
	to := d.result.To
	return d.way == beside && !d.good() && !d.fault.rollsBack && to != nil && d.wanted(to.Running) && (d.wanted(d.after.Runs) || d.cut())
}

// judgeProfiles returns the promises about the profiles that the deploy has broken.
func (d *deploy) judgeProfiles() (broken findings) {
	must := broken.unless
	before, after := d.before, d.after
	if !d.way.hasProfiles() {
		must(before.Busy || (after.Home == before.Home && after.App == before.App), "a deploy without profiles has changed one")
		return broken
	}
	if d.result == nil {
		return broken
	}
	v := d.result.Verdict
	must(!v.Good() || (d.has(after.Home) && d.has(after.App)), "a profile is not linked and active")
	must(!v.Good() || len(d.result.Profiles) == 2, "the result leaves out a profile")
	must(after.LetsIn || (!v.Good() && v != verdict.WentBack), "nobody can log in")
	for _, p := range d.result.Profiles {
		was, is := before.profile(p.Name), after.profile(p.Name)
		switch p.Verdict {
		case verdict.Switched:
			must(d.has(is), "the profile "+p.Name+" is reported as switched, and is not linked and active")
		case verdict.Unchanged:
			must(d.has(is) && (is == was || before.Busy), "the profile "+p.Name+" is reported as unchanged, and was not up to date")
		case verdict.WentBack:
			must(is.Link == is.Active && !d.wanted(is.Link), "the profile "+p.Name+" is reported as rolled back, and has no working old package")
		case verdict.NotStarted:
			must(is == was || before.Busy, "the profile "+p.Name+" is reported as not started, and has changed")
		}
		if p.To != nil && p.To.Unread == "" && d.definite() && !before.Busy {
			must(p.To.Package == is.Link, "the profile "+p.Name+" is not as the result shows it")
		}
	}
	if d.result.HostChanged == verdict.No && !before.Busy {
		must(after.Home == before.Home && after.App == before.App, "a profile has changed, and the result denies it")
	}
	return broken
}

// judgeWithoutSystem is [deploy.judge] for a deploy of the profiles alone.
func (d *deploy) judgeWithoutSystem() findings {
	broken := d.judgeProfiles()
	must := broken.unless
	before, after := d.before, d.after
	after.Home, after.App, after.LetsIn, after.Busy = before.Home, before.App, before.LetsIn, before.Busy
	must(after == before || before.Busy || d.cut(), "a deploy of profiles has changed something else")
	must(d.good() || d.hit(), "the deploy failed without a fault")
	if d.result == nil {
		must(d.fault.signal == "KILL" || (d.fault.signal != "" && (before.Busy || d.after == before)), "the result is lost")
		return broken
	}
	must(d.result.Verdict != verdict.Unknown || d.fault.blinds, "the result is unknown, although the host could be asked")
	must(!d.good() || !d.fault.fails || !d.activatedProfiles(), "a deploy that must fail ended well")
	return broken
}

// activatedProfiles reports whether the deploy has activated every profile, and so has met one that a fault has broken.
func (d *deploy) activatedProfiles() bool {
	return !slices.ContainsFunc(d.result.Profiles, func(p report.ProfileResult) bool { return d.has(d.before.profile(p.Name)) })
}
