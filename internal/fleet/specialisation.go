package fleet

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// variant is what the host should run: the node's system, or a specialisation of it.
func (d *deployment) variant() verdict.Variant {
	if d.resumed != nil {
		return *d.resumed
	}
	base := d.node.Toplevel.String()
	wish := verdict.Wish{Base: base, Offered: d.wanted.Offered(), Asked: d.settings().Specialisation, Rollback: d.fleet.Rollback != nil}
	if wish.Offered == nil {
		wish.Offered = d.host.SpecialisationsOfWanted(base)
	}
	if wish.Rollback { // the map describes a newer system
		wish.Asked = d.fleet.Deploy.Specialisation
	}
	if d.fleet.Goal == GoalSecrets || !d.startsSystem() && wish.Asked == nil {
		return verdict.Variant{System: base}
	}
	return verdict.Choose(wish, d.host)
}

// startsSystem reports whether the deploy is about what the host runs.
func (d *deployment) startsSystem() bool { return d.makesRun() || d.dryActivates() }

// toRun is the toplevel that the host should run. It should always boot the node's own.
func (d *deployment) toRun() string { return d.variant().System }

// toRunNow is toRun, but the base between a reboot and the activation of the specialisation.
func (d *deployment) toRunNow() string {
	if d.reboots() && d.resumed == nil && d.after != nil && d.after.BootID != d.host.BootID {
		return d.node.Toplevel.String()
	}
	return d.toRun()
}

// toActivate is what toRun says about itself.
func (d *deployment) toActivate() closure.System {
	if name := d.variant().Name; name != "" {
		return d.wanted.Specialisations[name]
	}
	return d.wanted
}

func (d *deployment) variantNotes() []string {
	v := d.variant()
	if name := cmp.Or(v.Name, d.host.Specialisation); !d.startsSystem() && d.boots() && name != "" {
		return []string{fmt.Sprintf("the boot entry starts the base system, not the specialisation %q", name)}
	}
	if v.Note == "" || !d.startsSystem() {
		return nil
	}
	return []string{v.Note}
}

// activated is the detail of a good activation.
func (d *deployment) activated() string {
	if name := d.variant().Name; name != "" {
		return fmt.Sprintf("activated the specialisation %q; a reboot starts the base system", name)
	}
	return "activated"
}

// resumes reports whether a reboot leaves a specialisation to activate.
func (d *deployment) resumes() bool {
	return d.reboots() && d.variant().Name != ""
}

// unresumable says why a reboot can't lead to the specialisation; empty if it can.
func (d *deployment) unresumable() string {
	special := d.toActivate()
	why := verdict.Refusal(verdict.Compatibility{Interface: d.wanted.Interface, Inhibitors: d.wanted.Inhibitors},
		verdict.Compatibility{Interface: special.Interface, Inhibitors: special.Inhibitors}, d.fleet.NoCheck)
	if why == "" || !d.reboots() && (!d.activates() || d.refusal() == "") {
		return ""
	}
	return fmt.Sprintf("only the boot menu can start the specialisation %q: from its base, %s", d.variant().Name, why)
}

// startedByBoot reports whether the host was booted into the wanted system or a specialisation of it, and needs no
// further boot to run the right one of these.
func (d *deployment) startedByBoot() bool {
	h, wanted := d.host, d.node.Toplevel.String()
	is := func(system string) bool { return system == wanted || h.BaseOf(system) == wanted }
	return is(h.Booted) && is(h.Running) && (h.Running == d.toRun() && !verdict.Unproven(h) || d.mayActivate() && d.refusal() == "")
}

// resume activates the specialisation after a reboot, which has started the base. It is an activation like any
// other, of the host as it is now.
func (d *deployment) resume(ctx context.Context) outcome {
	variant, probed, id := d.variant(), d.host, d.runID
	defer func() { d.host, d.runID = probed, id }()
	d.resumed, d.host, d.runID = &variant, *d.after, activate.NewID(time.Now())
	s := d.activate(ctx)
	if s.end == nil {
		return s
	}
	if s.end.Verdict.Row().HostChanged == verdict.No { // the reboot has changed it
		s = end(verdict.ActivationFailed, fmt.Sprintf("the specialisation %q was not activated (%s): %s", variant.Name, s.end.Verdict, s.end.Reason))
	}
	s.notes = append(s.notes, "before that the host had rebooted into the new base system, which it still boots")
	return s
}

// wantedOf returns what the host of a status should run and boot. Without an evaluation any base will do.
func wantedOf(s *report.Status, asked *string) (runs, boots string) {
	if s.Wanted == "" {
		return s.Running, s.BaseOf(s.Running)
	}
	v := verdict.Choose(verdict.Wish{Base: s.Wanted, Offered: s.SpecialisationsOfWanted(s.Wanted), Asked: asked}, s.Host)
	if s.WantedSpecialisation = v.Name; v.Refusal != "" {
		s.Notes = append(s.Notes, v.Refusal)
	}
	return v.System, s.Wanted
}
