package main

import (
	"context"
	_ "embed"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed lasting.sh
var lastingScript string

// fault is something that goes wrong in a deploy.
type fault struct {
	name string
	// A fault has one of these: strike happens to the host at a random moment, and signal to the program.
	// set is a script that breaks the host before the deploy, until the script repair runs.
	strike      func(context.Context, *target) error
	signal, set string
	// blinds says that the program may not learn how the deploy ended; fails, that no deploy can end well.
	blinds, fails bool
	// reboots says that the host boots anew by the fault.
	reboots bool
	// inProfile says that it hits only a profile; rollsBack, that a deploy must undo its system as well as its profiles.
	inProfile, rollsBack bool
	// cutsOff says that the host must rescue itself, if the deploy switches it to another system.
	cutsOff bool
	// outlastsRollback says that only a reboot ends the fault.
	outlastsRollback bool
}

// fits reports whether the fault can hit a deploy of this way.
func (f fault) fits(w way) bool {
	if f.name == diesLate {
		return w == waves
	}
	if f.outlastsRollback {
		return w == plain
	}
	if f.inProfile {
		return w.hasProfiles()
	}
	return w != profiles || f.set == ""
}

const repair = `[ ! -e /var/soak/loop ] || { rm /var/soak/loop; systemctl stop worker; systemctl reset-failed worker || :; }
[ ! -e /root/.ssh/away ] || mv /root/.ssh/away /root/.ssh/authorized_keys
rm -rf /var/soak; while umount -l /boot 2>/dev/null; do :; done`

var faults = []fault{
	{name: "connection reset", strike: func(_ context.Context, t *target) error { t.relay.Cut(false); return nil }},
	{name: "connection frozen", strike: func(_ context.Context, t *target) error { t.relay.Freeze(); return nil }},
	{name: "network down briefly", strike: outage(3 * time.Second)},
	{name: "network down past --confirm-timeout", strike: outage(confirm + 8*time.Second), blinds: true},
	// A login that has stalled is in sshd-auth, which has no time limit once its sshd-session is gone.
	// A killed session can't remove the socket of its forwarded agent, which the census would take for our leak.
	{name: "sshd's sessions killed", strike: script(`set -- /tmp/ssh-*; pkill -KILL -x 'sshd-session|sshd-auth' && rm -rf "$@"`)},
	{name: "power cut", strike: powerCut, blinds: true, reboots: true},
	{name: "switch killed", strike: script("systemctl kill -s KILL 'deploy-ssh-*-test.service' 'deploy-ssh-*-boot.service'")},
	{name: "lock held", strike: script("mkdir -p /run/nixos; flock -w 10 /run/nixos/switch-to-configuration.lock sleep 4")},
	{name: "garbage collection", strike: script("nix-store --gc")},
	{name: "deployer killed", signal: "KILL", blinds: true},
	{name: "Ctrl-C", signal: "INT", blinds: true},
	{name: "step fails", set: "mkdir -p /var/soak; touch /var/soak/step", fails: true},
	{name: "service fails", set: "mkdir -p /var/soak; touch /var/soak/service", fails: true},
	{name: "crash loop", set: "mkdir -p /var/soak; touch /var/soak/loop", fails: true},
	{name: diesLate, set: "mkdir -p /var/soak; touch /var/soak/late"},
	{name: "health check fails", set: "mkdir -p /var/soak; touch /var/soak/check", fails: true, rollsBack: true},
	{name: "emergency mode", set: "mkdir -p /var/soak; touch /var/soak/emergency", cutsOff: true},
	{name: "emergency mode until a reboot", set: "mkdir -p /var/soak; printf %s " + shell.Quote(lastingScript) + " >/var/soak/lasting",
		outlastsRollback: true, reboots: true, blinds: true},
	{name: "switch hangs without sshd", set: "mkdir -p /var/soak; touch /var/soak/hang", cutsOff: true},
	{name: "profile's activation killed", strike: script(killProfileRuns), inProfile: true},
	{name: "profile fails", set: breakProfile("/home/alice/active", "home"), fails: true, inProfile: true},
	{name: "profile locks out", set: breakProfile("/root/active", "login"), fails: true, inProfile: true},
	{name: swappedAddress}, // see swap.go
	{name: "/boot is read-only", set: "mount --bind -o ro /boot /boot", fails: true},
}

func outage(d time.Duration) func(context.Context, *target) error {
	return func(ctx context.Context, t *target) error {
		t.relay.Cut(true)
		pause(ctx, d)
		return t.relay.Restore(ctx)
	}
}

// script runs on the host. It may find nothing to hit, but it must find its programs.
func script(text string) func(context.Context, *target) error {
	return func(ctx context.Context, t *target) error {
		return whenUp(ctx, func(ctx context.Context) error {
			_, err := t.Sh(ctx, "[ -w /nix/var/nix/db ] || export NIX_REMOTE=daemon\n"+text+"\n[ $? != 127 ]")
			return err
		})
	}
}

func powerCut(ctx context.Context, t *target) error {
	err := whenUp(ctx, func(ctx context.Context) error {
		// A host that reboots just then survives the signal.
		ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
		defer cancel()
		return t.Kill(ctx)
	})
	if err != nil {
		return err
	}
	return t.Boot(ctx)
}

// whenUp tries something on a host for up to a minute, because the host may be between two boots.
func whenUp(ctx context.Context, try func(context.Context) error) error {
	for began := time.Now(); ; {
		if err := try(ctx); err == nil || time.Since(began) > time.Minute || !pause(ctx, 200*time.Millisecond) {
			return err
		}
	}
}
