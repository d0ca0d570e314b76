package boot

import "github.com/deploy-ssh/deploy-ssh/internal/host"

// Obstacle is why a reboot has no trial, or one with less protection. The zero value is none.
type Obstacle struct {
	Kind ObstacleKind
	// Reported is the host's word, for [ReportedByHost].
	Reported host.TrialObstacle
	// Secret is the missing initrd secret, for [FallbackLacksSecret] and [LastResortLacksSecret].
	Secret string
}

// ObstacleKind names an obstacle. Each has its sentence in sentences.go.
type ObstacleKind int

const (
	NoObstacle ObstacleKind = iota

	// These rule out a trial boot.
	NoTestLogin
	LoaderReinstalled
	Container
	ReportedByHost
	LoaderReplaced
	Passphrase
	BootedUnknown
	NoRoomForKernel
	FallbackLacksSecret
	NoRoomForFallback

	// This one leaves a trial boot without its timer.
	NeedsRebootSteps

	// These leave it without its last resort.
	FallbackCannotWatch
	LastResortLacksSecret
	NoRoomForLastResort
)

// Exists reports whether there is an obstacle.
func (o Obstacle) Exists() bool { return o.Kind != NoObstacle }

func (o Obstacle) costsOnlyLastResort() bool {
	switch o.Kind {
	case FallbackCannotWatch, LastResortLacksSecret, NoRoomForLastResort:
		return true
	}
	return false
}
