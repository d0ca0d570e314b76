package verdict

import (
	"cmp"
	"fmt"
	"strings"

	"errors"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// ProfileDifference is how a profile differs from one that has activated a package. With the zero value, it doesn't.
type ProfileDifference struct {
	kind    profileDifference
	profile *host.Profile
}

type profileDifference int

const (
	profileUnread profileDifference = iota + 1
	profileMissing
	profileOutdated
	profileBusy
	profileFailed
	profileBroken
	profileUnproven
	profileHasOtherScript
	profileInactive
	profileForced
)

// ForcedProfile is the difference of a profile that is activated again although it has none.
func ForcedProfile() ProfileDifference { return ProfileDifference{kind: profileForced} }

// CompareProfile compares a profile with one that has activated this package.
func CompareProfile(kind nodemap.ProfileKind, pkg string, p host.Profile) ProfileDifference {
	differs := func(how profileDifference) ProfileDifference { return ProfileDifference{how, &p} }
	switch {
	case p.Unread != "":
		return differs(profileUnread)
	case p.Package == "":
		return differs(profileMissing)
	case !p.Has(pkg):
		return differs(profileOutdated)
	case p.Run.Busy():
		return differs(profileBusy)
	case p.Unproven() && p.Run.State == "ended" && p.Run.Status != "0":
		return differs(profileFailed)
	case p.Unproven() && len(p.Run.Broken) > 0:
		return differs(profileBroken)
	case p.Unproven():
		return differs(profileUnproven)
	case p.OtherScript:
		return differs(profileHasOtherScript)
	case !runsItsLink(kind, p):
		return differs(profileInactive)
	}
	return ProfileDifference{}
}

// Exists reports whether the profile differs.
func (d ProfileDifference) Exists() bool { return d.kind != 0 }

// String continues "the profile NAME"; it is empty without a difference.
func (d ProfileDifference) String() string {
	switch d.kind {
	case profileUnread:
		return "can't be read: " + d.profile.Unread
	case profileMissing:
		return "is not installed"
	case profileOutdated:
		return fmt.Sprintf("is outdated (generation %d)", d.profile.Generation)
	case profileBusy:
		return "is being activated"
	case profileFailed:
		return "may be partly activated, because its last activation failed"
	case profileBroken:
		return named("has services that failed in its last deploy: ", d.profile.Run.Broken)
	case profileUnproven:
		return "was last activated by a deploy that failed or did not finish"
	case profileHasOtherScript:
		return "has a new activation script"
	case profileInactive:
		return "points to a generation that is not the active one"
	case profileForced:
		return "is activated again for --force"
	}
	return ""
}

// runsItsLink is true where no link shows what runs.
func runsItsLink(kind nodemap.ProfileKind, p host.Profile) bool {
	return kind == nodemap.ProfileCustom || p.RunsItsLink()
}

// ProfileObstacle says why the host can't have this profile; nil if it can, as far as we know. It compares no platforms, because a
// derivation names that of its builder.
func ProfileObstacle(want nodemap.Profile, h host.Host) error {
	switch p := h.ProfileNamed(want.Name); {
	case want.Kind == nodemap.ProfileDarwin && !h.Darwin:
		return errors.New("is a nix-darwin system, but the host is not a Mac")
	case h.NixOS && p.Link == "/nix/var/nix/profiles/system":
		return errors.New("would replace the host's NixOS system; give it a different name or link")
	case p.Unread != "" && h.NoSystem && h.UID != 0:
		return errors.New("can't be read: " + p.Unread)
	}
	return nil
}

// ProfileActivation judges a run by the reading after its end. log has the last lines of the activation.
func ProfileActivation(kind nodemap.ProfileKind, before, after host.Profile, log []string) Decision {
	r, name := after.Run, "the profile "+after.Name
	failed := func(v Verdict, kind cause.Kind, reason string) Decision {
		return Decision{Verdict: v, Reason: message.Of(reason, quoted(log)), Cause: cause.Cause{Kind: kind, Subject: after.Name}}
	}
	switch {
	case r.State != "ended":
		return failed(ActivationFailed, cause.ProfileFailed, "the activation of "+name+" was cut off, for example by a reboot or a signal")
	case r.Generation != after.Generation:
		return Superseded.Because(fmt.Sprintf("someone else switched %s to generation %d during the deploy", name, after.Generation))
	case r.Status == "0" && after.Package != r.Package:
		return failed(ActivationFailed, cause.ProfileFailed, "the activation of "+name+" exited successfully, but the profile points to "+show(after.Package))
	case r.Status == "0" && !runsItsLink(kind, after):
		return failed(ActivationFailed, cause.ProfileFailed, fmt.Sprintf("the activation of %s exited successfully, but the active generation of %s is %s", name, kind, show(after.Running)))
	case r.Status == "0":
		return Decision{Verdict: Switched}
	}
	what, v, why := "the activation of "+name+" "+endedWith(r.Status), ActivationFailed, cmp.Or(collision(log), cause.ProfileFailed)
	if r.Status == host.Late {
		v, why = TimedOut, cause.ProfileLate
	}
	switch {
	case r.Back == "":
		return failed(v, why, what+"; the profile still points to the same generation")
	case r.Back == host.Removed:
		return failed(v, why, what+"; it had no earlier generation, so the profile was removed")
	case r.Back != "0":
		return failed(v, why, fmt.Sprintf("%s, and the rollback to generation %d %s", what, before.Generation, endedWith(r.Back)))
	case after.Package != before.Package || !runsItsLink(kind, after):
		return failed(v, why, fmt.Sprintf("%s, and generation %d is not active after the rollback", what, before.Generation))
	}
	return failed(WentBack, cmp.Or(collision(log), cause.ProfileReturned), fmt.Sprintf("%s, so it was rolled back to generation %d", what, after.Generation))
}

// collision recognises home-manager's refusal to overwrite files (modules/files/check-link-targets.sh); 0 for any other log.
// Older versions end with their advice, and newer ones with the files.
func collision(log []string) cause.Kind {
	switch text := strings.Join(log, "\n"); {
	case strings.Contains(text, "' would be clobbered by backing up '"):
		return cause.BackupInTheWay
	case strings.Contains(text, "' would be clobbered"), strings.Contains(text, "'home-manager switch -b backup'"):
		return cause.FilesInTheWay
	}
	return 0
}

func endedWith(status string) string {
	if status == host.Late {
		return "took longer than --switch-timeout and was stopped"
	}
	return "failed with exit status " + status
}

// ProfileProof says what shows that a profile of this kind is as wanted, and so what doesn't.
func ProfileProof(p nodemap.Profile, activated bool) string {
	switch {
	case p.Kind != nodemap.ProfileCustom:
		return "link and running generation"
	case activated && p.Activate != "":
		return "link and exit status"
	}
	return "link"
}
