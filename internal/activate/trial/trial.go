// Package trial has the scripts of a trial boot, in which a host boots a new system once while its default entry stays another one.
package trial

import (
	"bytes"
	"context"
	"embed"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

//go:embed *.sh
var scriptFiles embed.FS

// Scripts has this package's scripts. The one that reboots a host uses loader.sh.
var Scripts = shell.NewLibrary("activate/trial", scriptFiles, probe.Scripts)

// Conn runs scripts on the host.
type Conn interface {
	Run(context.Context, remote.Script) error
}

// Boot describes a trial boot.
type Boot struct {
	// ID names the deploy, Toplevel is the system to try, and Fallback the one that the host boots by default. Without
	// a Toplevel, the boot starts with Fallback.
	ID, Toplevel, Fallback string
	// LastResort is the system that the host boots if Fallback fails too; empty for none.
	LastResort string
	// Timer is how long the host waits for its initrd, and then for our login. With 0 it never reboots by itself, not even after a panic.
	Timer time.Duration
	// NoCheck skips the system's pre-switch checks.
	NoCheck bool
}

// seconds rounds up, because 0 means no timer.
func seconds(d time.Duration) int64 { return int64((d + time.Second - 1) / time.Second) }

func (b Boot) inputs() shell.Vars {
	return shell.Vars{
		"id": b.ID, "toplevel": b.Toplevel, "fallback": b.Fallback, "last_resort": b.LastResort,
		"seconds": seconds(b.Timer), "no_check": b.NoCheck,
		"in_profile": "", // only stage.sh calls the functions that read it, and asks the host first
	}
}

func stageScript(b Boot) string {
	vars := b.inputs()
	vars["watch"] = Scripts.Program("watch.sh", b.inputs())
	return Scripts.Program("stage.sh", vars).String()
}

func fallbacksScript(b Boot) string { return Scripts.Program("fallbacks.sh", b.inputs()).String() }

// StageFallbacks adds the entries by which the host goes on to its last resort. The default entry must be that of the first fallback by now.
func StageFallbacks(ctx context.Context, conn Conn, b Boot, limit time.Duration) error {
	return conn.Run(ctx, remote.Script{Doing: "preparing the fallbacks of the trial boot", Text: fallbacksScript(b), Timeout: limit})
}

// Stage copies the system's kernel and initrd to the boot partition. That changes nothing about the next boot.
func Stage(ctx context.Context, conn Conn, b Boot, limit time.Duration) error {
	const doing = "preparing the trial boot"
	var answer bytes.Buffer
	if err := conn.Run(ctx, remote.Script{Doing: doing, Text: stageScript(b), Output: &answer, Timeout: limit}); err != nil {
		return err
	}
	switch fact, value, _ := strings.Cut(strings.TrimSpace(answer.String()), " "); fact {
	case "staged":
		return nil
	case "obstacle":
		return fmt.Errorf("the host can't do a trial boot after all: %v", host.TrialObstacle(value))
	}
	return errors.New(doing + ": the host did not confirm it")
}

func extendScript(by time.Duration) string {
	return Scripts.Program("extend.sh", shell.Vars{"seconds": seconds(by)}).String()
}

// Extend restarts the timer of a host in its trial boot with a new time. It fails if the host has already begun to reboot.
func Extend(ctx context.Context, conn Conn, by time.Duration) error {
	return conn.Run(ctx, remote.Script{Doing: "extending the trial boot", Text: extendScript(by), Timeout: 3 * time.Minute})
}

func claimScript() string { return Scripts.Program("claim.sh", nil).String() }

// Claim stops the timer of a host in its trial boot for good. It fails if the host has already begun to reboot.
func Claim(ctx context.Context, conn Conn) error {
	return conn.Run(ctx, remote.Script{Doing: "stopping the timer of the trial boot", Text: claimScript(), Timeout: 2 * time.Minute})
}

func clearScript(own bool) string {
	return Scripts.Program("clear.sh", shell.Vars{"own": own}).String()
}

// Clear removes all that a trial boot has left, and stops its timer. own says that it is the trial of this deploy.
func Clear(ctx context.Context, conn Conn, own bool) error {
	return conn.Run(ctx, remote.Script{Doing: "cleaning up after the trial boot", Text: clearScript(own), Timeout: 2 * time.Minute})
}

func postmortemScript(id string) string {
	return Scripts.Program("postmortem.sh", shell.Vars{"id": id}).String()
}

// Postmortem asks a host that is back on its old system why the trial boot of a deploy failed. Part of an answer still helps, and
// no answer changes no verdict, so there is no error.
func Postmortem(ctx context.Context, conn Conn, id string) verdict.FailedBoot {
	var answer bytes.Buffer
	_ = conn.Run(ctx, remote.Script{Doing: "reading the journal of the failed boot", Text: postmortemScript(id), Output: &answer, Most: 8 << 10, Timeout: time.Minute})
	var failed verdict.FailedBoot
	for line := range strings.Lines(answer.String()) {
		fact, value, _ := strings.Cut(strings.TrimSpace(redact.Plain(strings.ToValidUTF8(line, "�"))), " ")
		switch fact {
		case "journal":
			failed.Journal = true
		case "emergency":
			failed.Emergency = true
		case "timer":
			failed.TimedOut = true
		case "ignored-by":
			failed.IgnoredBy = value
		case "previous-failed":
			failed.FallbackFailure = value
		case "own-switch":
			failed.OwnSwitch = true
		case "panic":
			failed.Panic = message.Quote(value)
		case "error":
			failed.Errors = append(failed.Errors, message.Quote(value))
		}
	}
	return failed
}
