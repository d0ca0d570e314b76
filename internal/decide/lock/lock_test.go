package lock

import (
	"cmp"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

type change = func(*Input)

func planFor(changes ...change) Plan {
	in := Input{Job: Job{ChangesHost: true, CanLock: true, StartsSystem: true, SystemDue: true, Patience: time.Minute}}
	for _, c := range changes {
		c(&in)
	}
	return Decide(in)
}

func locked(in *Input)        { in.Host.Lock = &host.Hold{Run: "b"} }
func lockedByGuard(in *Input) { in.Host.Lock = &host.Hold{Run: "a-guard"} }
func orphaned(in *Input)      { in.Orphaned = true }
func nested(in *Input)        { in.Nested = true }
func holds(in *Input)         { in.Holds = true }
func forces(in *Input)        { in.Job.ForcesUnlock = true }
func switches(in *Input)      { in.Job.Switches = true }
func hasSteps(in *Input)      { in.Job.HasSteps = true }
func activating(in *Input) {
	in.Host.Activation, in.Host.IsSwitching, in.Host.HasOwnSwitch = &host.Run{ID: "b", System: "/new"}, true, true
}

func guardedBy(guard host.Guard) change {
	return func(in *Input) { in.Host.Guards = []host.Guard{guard} }
}

func endsAs(v verdict.Verdict, why cause.Kind) change {
	return func(in *Input) { in.Job.End = &verdict.Decision{Verdict: v, Cause: cause.Cause{Kind: why}} }
}

var refused = endsAs(verdict.Refused, 0)

func TestWhoHasTheHost(t *testing.T) {
	for name, tt := range map[string]struct {
		plan                     Plan
		takesOver, besideAnother bool
	}{
		"nobody":                          {planFor(forces), false, false},
		"a live deploy":                   {planFor(locked), false, true},
		"a dead one of ours":              {planFor(locked, orphaned), true, false},
		"--force-unlock takes it":         {planFor(locked, forces), true, false},
		"never from the one that runs us": {planFor(locked, forces, nested), false, true},
		"an activation that was left":     {planFor(activating), false, true},
		"we do, by now":                   {planFor(locked, activating, holds), false, false},
	} {
		if tt.plan.TakesOver != tt.takesOver || tt.plan.BesideAnother != tt.besideAnother {
			t.Errorf("%s: %+v", name, tt.plan)
		}
	}
}

func TestWhichSwitchARollbackStops(t *testing.T) {
	for name, tt := range map[string]struct {
		plan            Plan
		isBehind, stops bool
	}{
		"our activation":            {planFor(activating, forces), true, true},
		"not without the flag":      {planFor(activating), true, false},
		"not for a profile":         {planFor(activating, forces, func(in *Input) { in.Job.SystemDue = false }), true, false},
		"not another tool's":        {planFor(forces, func(in *Input) { in.Host.IsSwitching = true }), false, false},
		"not for a boot entry":      {planFor(activating, forces, func(in *Input) { in.Job.StartsSystem = false }), false, false},
		"not in that deploy's step": {planFor(activating, forces, nested), false, false},
	} {
		if tt.plan.BehindOwnSwitch != tt.isBehind || tt.plan.StopsSwitch != tt.stops {
			t.Errorf("%s: %+v", name, tt.plan)
		}
	}
}

func TestWhichGuardsAJobClears(t *testing.T) {
	ofSteps, ofSystem := guardedBy(host.Guard{ID: "a"}), guardedBy(host.Guard{ID: "a", OfSystem: true})
	acting := guardedBy(host.Guard{ID: "a", OfSystem: true, Acts: true})
	rotates := func(in *Input) { in.Job.RestartsForSecrets = true }
	keepsSecrets := func(in *Input) { in.Host.RotationGuards = []string{"a"} }
	for name, tt := range map[string]struct {
		plan   Plan
		clears bool
	}{
		"one of steps, with nothing to do":      {planFor(ofSteps, endsAs(verdict.Unchanged, 0)), true},
		"and before a switch":                   {planFor(ofSteps, switches), true},
		"one of a switch, with nothing to do":   {planFor(ofSystem, keepsSecrets), true},
		"not before a switch":                   {planFor(ofSystem, switches), false},
		"unless a step or profile comes first":  {planFor(ofSystem, switches, func(in *Input) { in.Job.ActsEarly = true }), true},
		"not before it finishes a rotation":     {planFor(ofSystem, rotates, keepsSecrets), false},
		"but one that guards another system":    {planFor(ofSystem, rotates), true},
		"one that acts":                         {planFor(acting, switches), true},
		"also before a refusal counts":          {planFor(acting, refused), true},
		"a refusal leaves one that waits":       {planFor(ofSteps, refused), false},
		"never that of a live deploy":           {planFor(ofSteps, locked), false},
		"but that of one whose process is gone": {planFor(ofSteps, locked, orphaned), true},
		"nor that of the deploy that runs us":   {planFor(ofSteps, nested), false},
		"one that has taken the lock":           {planFor(acting, lockedByGuard), true},
		"nor its own":                           {planFor(ofSteps, holds), false},
		"--force-unlock stops that of steps":    {planFor(ofSteps, locked, forces), true},
		"and stops a switch in its own way":     {planFor(acting, forces), false},
		"not without root":                      {planFor(ofSteps, func(in *Input) { in.Job.CanLock = false }), false},
	} {
		if got := len(tt.plan.AbandonedGuards) > 0; got != tt.clears {
			t.Errorf("%s: it clears the guard: %t", name, got)
		}
	}
}

func TestWhatAJobWaitsFor(t *testing.T) {
	deploy, guard := (&host.Hold{Run: "b"}).String(), (&host.Hold{Run: "a-guard"}).String()
	const activation = "run b, which activates /new"
	limit := func(d time.Duration) change { return func(in *Input) { in.Job.SwitchLimit = d } }
	for name, tt := range map[string]struct {
		plan Plan
		want Wait
	}{
		"a free host":                  {planFor(hasSteps), Wait{}},
		"a live deploy":                {planFor(locked), Wait{deploy, time.Minute}},
		"which may lift our refusal":   {planFor(locked, refused), Wait{deploy, time.Minute}},
		"but not a freeze":             {planFor(locked, endsAs(verdict.Refused, cause.Frozen)), Wait{}},
		"nor an unusable host":         {planFor(locked, endsAs(verdict.Unusable, 0)), Wait{}},
		"nor a stale plan":             {planFor(locked, endsAs(verdict.Stale, 0)), Wait{}},
		"not a dead one":               {planFor(locked, orphaned), Wait{}},
		"not the one that runs us":     {planFor(locked, nested), Wait{}},
		"not once we have the lock":    {planFor(locked, holds), Wait{}},
		"not in a copy":                {planFor(locked, func(in *Input) { in.Job.ChangesHost = false }), Wait{}},
		"one that was faster":          {planFor(func(in *Input) { in.Preceded = true }), Wait{"another deploy", time.Minute}},
		"a guard with the lock":        {planFor(lockedByGuard), Wait{guard, guardWait}},
		"for longer, if we are asked":  {planFor(lockedByGuard, func(in *Input) { in.Job.Patience = time.Hour }), Wait{guard, time.Hour}},
		"a guard without it":           {planFor(guardedBy(host.Guard{})), Wait{"the guard of an earlier deploy", guardWait}},
		"an activation, before steps":  {planFor(activating, hasSteps), Wait{activation, activationWait}},
		"no longer than ours may take": {planFor(activating, hasSteps, limit(time.Minute)), Wait{activation, time.Minute}},
		"and never for hours":          {planFor(activating, hasSteps, limit(time.Hour)), Wait{activation, activationWait}},
		"not without steps":            {planFor(activating), Wait{}},
		"not if we stop it":            {planFor(activating, hasSteps, forces), Wait{}},
		"not if we are refused":        {planFor(activating, hasSteps, refused), Wait{}},
	} {
		if got := *cmp.Or(tt.plan.Wait, &Wait{}); got != tt.want {
			t.Errorf("%s: got %+v, want %+v", name, got, tt.want)
		}
	}
}
