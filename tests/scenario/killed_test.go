package scenario_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// kills is how many moments a deploy is killed at; KILLS changes it.
func kills(t *testing.T) int {
	if text := os.Getenv("KILLS"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil {
			t.Fatalf("KILLS=%s: a number is wanted", text)
		}
		return n
	}
	return 6
}

// start runs a deploy in the background of the deployer and returns its pid there.
// A shell starts what is in its background with SIGINT ignored, and who runs the
// tests may have had SIGHUP ignored; a person's terminal does neither.
func start(ctx context.Context, r *rig.Rig, attribute string) (string, error) {
	return startWith(ctx, r, "", attribute)
}

// startWith is start with a program in front, such as nohup.
func startWith(ctx context.Context, r *rig.Rig, wrapper, attribute string) (string, error) {
	out, err := r.Deployer.Sh(ctx, "cd "+rigworld.Flake+" && rm -f /root/run.*; setsid sh -c 'echo $$ >/root/run.pid; exec env --default-signal=INT,HUP,TERM "+wrapper+" deploy-ssh .#"+attribute+
		" --settle-time 0s' >/root/run.log 2>&1 </dev/null & await '[ -s /root/run.pid ]' && cat /root/run.pid")
	return strings.TrimSpace(out), err
}

// nothingLeft checks that status and another deploy agree with a deploy that has ended well.
func nothingLeft(ctx context.Context, w scenario.World, attribute string) error {
	status, err := w.Deployer.Run(ctx, "cd "+w.Flake+" && deploy-ssh status .#"+attribute)
	if err != nil {
		return err
	}
	next, err := w.Result(ctx, attribute, "", "web1", "--settle-time 0s")
	if err == nil && (status.Code != 0 || next.Verdict != verdict.Unchanged) {
		err = fmt.Errorf("the next deploy is %s, and status before it exits with %d:\n%s%s", next.Verdict, status.Code, status.Stdout, status.Stderr)
	}
	return err
}

// The deployer is killed at random moments of a deploy. After each, the host has
// a boot entry that boots, and the next deploy ends as wanted and leaves nothing to do.
func TestDeployerKilled(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w, r := faultsWorld(t)
	web1 := r.Host("web1")
	ctx := t.Context()
	seed := uint64(time.Now().UnixNano())
	random := rand.New(rand.NewPCG(seed, 0))
	t.Logf("seed %d", seed)
	wanted := []string{"other", "good"}
	// The moments are spread over a deploy, in any order.
	n := kills(t)
	timed := time.Now()
	if got, err := w.Result(ctx, "good", "", "web1", "--settle-time 0s"); err != nil || !got.Verdict.Good() {
		t.Fatalf("without a kill: %v, %+v", err, got)
	}
	usual, seen := time.Since(timed), map[string]int{}
	defer func() { t.Logf("%d kills within %v: %v", n, usual.Round(100*time.Millisecond), seen) }()
	for i, part := range random.Perm(n) {
		attribute := wanted[i%2]
		pid, err := start(ctx, r, attribute)
		if err != nil {
			t.Fatal(err)
		}
		moment := time.Duration((float64(part) + random.Float64()) / float64(n) * float64(usual))
		time.Sleep(moment)
		hit, err := r.Deployer.Sh(ctx, "if kill -KILL "+pid+"; then printf killed; else printf 'had ended'; fi")
		if err != nil {
			t.Fatal(err)
		}
		if out, err := web1.Sh(ctx, `boots=$(`+scenario.BootEntry+`) && [ -x "$boots/init" ] && [ -e "$boots/nixos-version" ]`); err != nil {
			t.Fatalf("killed after %v: no entry that boots: %s%v", moment, out, err)
		}
		got, err := w.Result(ctx, attribute, "", "web1", "--settle-time 0s")
		if err != nil {
			t.Fatalf("killed after %v: %v", moment, err)
		}
		seen[hit+", then "+string(got.Verdict)]++
		after := running(t, ctx, web1)
		if !got.Verdict.Good() || after != fmt.Sprintf("runs %s, boots %[1]s, lists []", got.Toplevel) {
			t.Errorf("killed after %v: the next run is %s (%s), and the host %s\n%s", moment, got.Verdict, got.Reason.Whole(), after, got.Stderr)
		} else if err := nothingLeft(ctx, w, attribute); err != nil {
			t.Errorf("killed after %v, then %s: %v", moment, got.Verdict, err)
		}
	}
}

// A signal before the switch stops everything of ours; during it, the switch is
// left running and the result says so. Exit code 130, and no other node starts.
func TestInterrupted(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	_, r := faultsWorld(t)
	web1 := r.Host("web1")
	ctx := t.Context()
	// A slow link, so that there is a middle of the copy.
	relay, err := r.Relay(ctx, web1, 2201, rig.LinkSpec{BytesPerSecond: 1_000_000})
	if err != nil {
		t.Fatal(err)
	}
	defer relay.Close()
	if err := r.Deployer.WriteFile(ctx, "/root/settings.json", []byte(relayed(relay)), 0o644); err != nil {
		t.Fatal(err)
	}
	const slowly = `env DEPLOY_SSH_NODES="$(cat /root/settings.json)"`
	for _, tt := range []struct {
		name, signal, wrapper, attribute string
		// until is what is waited for, on the deployer's output, before the signal.
		until string
		want  []string
		goes  bool // the switch goes on
	}{
		{"while evaluating", "INT", "", "good -v", "evaluating", []string{"interrupted"}, false},
		{"before the switch", "TERM", slowly, "bulky", "of [0-9]* paths", []string{"web1: not-started: interrupted during the copy"}, false},
		{"during the switch", "INT", "", "slow", "takes its time: 2", []string{"web1: unknown: interrupted; deploy-ssh left the switch running", "set to roll back to its old system 2m0s after the activation", "deploy-ssh status"}, true},
		{"during the switch, twice", "INT", "", "slower", "takes its time: 2", []string{"if locked out, rolls back in 2m0s"}, true},
		{"during the switch, hung up", "HUP", "", "slow", "takes its time: 2", []string{"web1: unknown: interrupted; deploy-ssh left the switch running"}, true},
		// The program keeps ignoring a signal that it was started to ignore, and ends what the others left.
		{"under nohup, hung up", "HUP", "nohup", "slower", "takes its time: 2", []string{"1 node succeeded"}, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			before := running(t, ctx, web1)
			// Nobody has read the record of a deploy that was interrupted, so it stays.
			if _, err := web1.Sh(ctx, "rm -rf /run/deploy-ssh/*-*"); err != nil {
				t.Fatal(err)
			}
			pid, err := startWith(ctx, r, tt.wrapper, tt.attribute)
			if err != nil {
				t.Fatal(err)
			}
			twice := ""
			if strings.HasSuffix(tt.name, "twice") {
				twice = "sleep 0.03; kill -" + tt.signal + " " + pid + ";"
			}
			out, err := r.Deployer.Sh(ctx, fmt.Sprintf(`await "grep -q '%s' /root/run.log" || exit
kill -%s %s; %s await '! kill -0 %[3]s'; cat /root/run.log; ls -d /tmp/deploy-ssh.* 2>/dev/null; pgrep -a ssh | grep -v sshd; true`, tt.until, tt.signal, pid, twice))
			if err != nil {
				t.Fatal(err)
			}
			for _, words := range tt.want {
				if !strings.Contains(out, words) {
					t.Errorf("the output lacks %q:\n%s", words, out)
				}
			}
			if strings.Contains(out, "/tmp/deploy-ssh.") || strings.Contains(out, "ssh -F") {
				t.Errorf("something was left behind:\n%s", out)
			}
			if !tt.goes {
				if after := running(t, ctx, web1); after != before {
					t.Errorf("the host was changed: %s, before: %s", after, before)
				}
				return
			}
			if _, err := web1.Sh(ctx, "await '[ -e /run/deploy-ssh/*-*/test.result ]' && grep -q 'exit-status 0' /run/deploy-ssh/*-*/test.result"); err != nil {
				t.Errorf("the switch did not go on to its end: %v", err)
			}
		})
	}
	if after := running(t, ctx, web1); !regexp.MustCompile(`^runs \S+test-slower, boots \S+test-slower, lists \[\]$`).MatchString(after) {
		t.Errorf("in the end the host %s", after)
	}
}
