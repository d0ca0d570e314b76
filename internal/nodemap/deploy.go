package nodemap

import (
	"cmp"
	"reflect"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
)

// The values of a [Deploy] that no layer sets.
const (
	DefaultConfirm = 2 * time.Minute
	DefaultSettle  = 3 * time.Second
)

// Deploy says how to deploy a node. Only nil inherits the layer below: false and 0 are values.
type Deploy struct {
	Overwrite     *bool      `json:"overwrite,omitzero"`
	GoBack        *bool      `json:"goBack,omitzero"`
	Confirm       *Duration  `json:"confirm,omitzero"`
	Reboot        *Reboot    `json:"reboot,omitzero"`
	TrialBoot     *TrialMode `json:"trialBoot,omitzero"`
	Settle        *Duration  `json:"settle,omitzero"`
	SwitchTimeout *Duration  `json:"switchTimeout,omitzero"`
	BuildOnTarget *bool      `json:"buildOnTarget,omitzero"`
	BuildHost     *string    `json:"buildHost,omitzero"`
	RemoteEval    *bool      `json:"remoteEval,omitzero"`
	Substitute    *bool      `json:"substitute,omitzero"`
	Delta         *Delta     `json:"delta,omitzero"`

	// UnlessUpgraded limits GoBack, and always comes from the same layer. It is a field of its own because goBack is a boolean
	// in saved plans and in JSON.
	UnlessUpgraded *bool `json:"unlessUpgraded,omitzero"`

	RestartStale *bool `json:"restartStale,omitzero"`

	RefuseDangers *bool     `json:"refuseDangers,omitzero"`
	AcceptDangers *[]string `json:"acceptDangers,omitzero"`

	// Specialisation is "" for the base system. Without any value a host keeps the one that it runs.
	Specialisation *string `json:"specialisation,omitzero"`
	Keep           *int    `json:"keep,omitzero"`
	KeepDays       *int    `json:"keepDays,omitzero"`

	// BackupExtension is what home-manager appends to the names of files that are in its way; "" lets it fail instead.
	BackupExtension *string `json:"backupExtension,omitzero"`
}

// Over returns d with the values of below where it has none.
func (d Deploy) Over(below Deploy) Deploy {
	d = d.Explicit()
	if d.GoBack != nil {
		below.UnlessUpgraded = nil
	}
	own := reflect.ValueOf(&d).Elem()
	for i := range own.NumField() {
		if own.Field(i).IsNil() {
			own.Field(i).Set(reflect.ValueOf(below).Field(i))
		}
	}
	return d
}

// ConfirmTime is how long the host waits for a fresh login before it goes back to its old system;
// 0 means that it never goes back.
func (d Deploy) ConfirmTime() time.Duration { return timeOr(d.Confirm, DefaultConfirm) }

// Overwrites reports whether the deploy may undo somebody else's.
func (d Deploy) Overwrites() bool { return d.Overwrite != nil && *d.Overwrite }

// GoesBack reports whether the host returns to its old system and secrets if the activation or units fail.
func (d Deploy) GoesBack() bool { return d.GoBack != nil && *d.GoBack }

// RestartsStale reports whether a deploy restarts any services that still use an old secret or file.
func (d Deploy) RestartsStale() bool { return d.RestartStale == nil || *d.RestartStale }

// SettleTime is how long a started service must run if it doesn't say itself that it is ready. The
// switch watches units for a quarter of a second only.
func (d Deploy) SettleTime() time.Duration { return timeOr(d.Settle, DefaultSettle) }

// SwitchLimit is how long the activation may run; 0 means that nobody has set a limit.
func (d Deploy) SwitchLimit() time.Duration { return timeOr(d.SwitchTimeout, 0) }

// OnTarget reports whether the host should build its own system.
func (d Deploy) OnTarget() bool { return d.BuildOnTarget != nil && *d.BuildOnTarget }

// Explicit returns a layer with what it implies: its build host also wins over buildOnTarget of the layers below.
func (d Deploy) Explicit() Deploy {
	if d.BuildOnTarget == nil && d.Builder() != "" {
		d.BuildOnTarget = new(false)
	}
	return d
}

// Builder is the build host; empty if there is none, or if the host builds its own system.
func (d Deploy) Builder() string {
	if d.BuildHost == nil || d.OnTarget() {
		return ""
	}
	return *d.BuildHost
}

// EvaluatesRemotely reports whether the machine that builds the system should also evaluate it.
func (d Deploy) EvaluatesRemotely() bool { return d.RemoteEval != nil && *d.RemoteEval }

// Substitutes reports whether the host should fetch what its own substituters have.
func (d Deploy) Substitutes() bool { return d.Substitute == nil || *d.Substitute }

// Backup is the extension for the backups of home-manager; empty if it makes none.
func (d Deploy) Backup() string { return *cmp.Or(d.BackupExtension, new("")) }

func timeOr(d *Duration, builtIn time.Duration) time.Duration {
	return time.Duration(*cmp.Or(d, new(Duration(builtIn))))
}

// KeptNewest is how many generations a host keeps; 0 means all.
func (d Deploy) KeptNewest() int { return *cmp.Or(d.Keep, new(int)) }

// KeptDays is for how many days it keeps further ones.
func (d Deploy) KeptDays() int { return *cmp.Or(d.KeepDays, new(int)) }

// BuildsOnHost reports whether the node's host builds the system, given the values of the flags. A
// node that names a bare store path has nothing to build.
func (n Node) BuildsOnHost(flags Deploy) bool {
	return flags.Over(n.Deploy).OnTarget() && n.Derived()
}

// BuildHost names the machine that builds the node's system, given the values of the flags; empty for none.
func (n Node) BuildHost(flags Deploy) string {
	if !n.Derived() {
		return ""
	}
	return flags.Over(n.Deploy).Builder()
}

// Rollout is a [rollout.Policy] as a map writes it.
type Rollout struct {
	Parallel    rollout.Width    `json:"parallel"`
	MaxFailures rollout.Limit    `json:"maxFailures"`
	Canary      int              `json:"canary"`
	Batch       int              `json:"batch"`
	Pause       Duration         `json:"pause"`
	Watch       Duration         `json:"watch,omitzero"`
	Strategy    rollout.Strategy `json:"strategy"`
	// MaxUnavailable is apart from the policy, because it is also about nodes that the run doesn't deploy.
	MaxUnavailable rollout.Budget `json:"maxUnavailable,omitzero"`
	// Selection is "all", "explicit" or empty; see [Rollout.Explicit].
	Selection string `json:"selection"`
	// Ask makes commands that change hosts ask for confirmation unless --yes is given.
	Ask bool `json:"ask,omitzero"`
}

// Explicit reports whether the operator must say which hosts to change.
func (r Rollout) Explicit() bool { return r.Selection == "explicit" }

// Policy is the policy of a run without flags.
func (r Rollout) Policy() rollout.Policy {
	return rollout.Policy{
		Parallel: int(r.Parallel), MaxFailures: r.MaxFailures, Canary: r.Canary, Batch: r.Batch, Pause: time.Duration(r.Pause), Strategy: r.Strategy,
		Watch: time.Duration(r.Watch),
	}
}
