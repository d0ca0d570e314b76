package fleet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
)

// machine is a host in memory that does what the scripts ask for, as far as the body of a
// deploy can see. A script that it doesn't know ends the test.
type machine struct {
	mu                   sync.Mutex // held by each call: several nodes may lead here
	runs, profile, boots string
	valid                map[string]bool
	calls                []string
	loaderFails          bool
	loginFails           bool
	reboots              int
	// booted is the system that it has booted, says are more lines of its probe, and built those about a system that it has built.
	booted, says, built string
	// crashes is whether the machine reboots during the activation, into the new system.
	crashes bool
	// crashesLater is whether it reboots before the login that follows, into what it boots.
	crashesLater bool
	// collects is how often the machine has lost a new system by the time it should start it.
	collects int
	// id is its machine id, and container its kind of container; empty for none.
	id, container string
	// open are the steps that it has noted as open.
	open []string
	// busy is how often it will still be seen while another deploy activates this system, with which that ends.
	busy     int
	busyWith string
	// secrets are the states of its secrets by name, "" for none; see secrets_test.go.
	secrets map[string]host.SecretState
	// keeps has the states before the last deploy that placed some; nil when it ended well.
	keeps map[string]host.SecretState
	// unproven is the system whose activation has not ended well; empty for none.
	unproven string
}

// connection is a connection to the machine.
func (m *machine) connection() *remotetest.Host {
	return &remotetest.Host{
		OnScript: m.script, OnCommand: m.command, OnLogin: m.login,
		OnClose: func() {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.calls = append(m.calls, "close")
		},
	}
}

func (m *machine) observation(toplevel string, asks bool) string {
	if m.busy--; m.busy == 0 {
		m.runs = m.busyWith
	}
	lines := []string{"uid 0", "machine x86_64", "hostname m", "boot-id " + m.bootID(), "nixos yes", "systemd yes",
		"running " + m.runs, "profile " + m.profile, "generation 7", "loader systemd-boot", "boot-entry " + m.boots,
		"tool-nix-store /x", "tool-nix-env /x", "tool-systemd-run /x"}
	if m.valid[toplevel] {
		lines = append(lines, "valid yes")
	}
	if m.booted != "" {
		lines = append(lines, "booted "+m.booted)
	}
	if m.says != "" {
		lines = append(lines, m.says)
	}
	if m.busy > 0 {
		lines = append(lines, "run run-1 test running - "+m.busyWith)
	}
	for _, name := range m.open {
		lines = append(lines, "open-step "+name)
	}
	if asks {
		for name, state := range m.secrets {
			lines = append(lines, "secret "+string(state)+" "+name)
		}
		if m.keeps != nil {
			lines = append(lines, "secrets-open yes")
		}
	}
	if m.unproven != "" {
		lines = append(lines, "baseline /old "+m.unproven)
	}
	if m.container != "" {
		lines = append(lines, "container "+m.container)
	}
	return strings.Join(lines, "\n") + "\n" + m.identity()
}

func (m *machine) bootID() string { return "b" + strings.Repeat("+", m.reboots) }

// identity is the end of an observation.
func (m *machine) identity() string {
	if m.id == "" {
		return "observed yes\n"
	}
	return "machine-id " + m.id + "\nobserved yes\n"
}

// observes stands in scripts that read a host and do nothing else.
const observes = "\nobserve \"$toplevel\"\n"

// wanted finds in a script which toplevel it is about.
func wanted(script string) string {
	_, rest, _ := strings.Cut(script, "toplevel='")
	path, _, _ := strings.Cut(rest, "'")
	return path
}

// script runs a script and notes in calls what it is for.
func (m *machine) script(_ context.Context, text string, output io.Writer) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	toplevel := wanted(text)
	answer := ""
	ended := func(status string) string {
		return "unit u\nended yes\nservice-result success\nexit-code exited\nexit-status " + status + "\ntries 1\nobservation follows\n"
	}
	switch {
	case strings.Contains(text, "choose_generation"):
		m.calls = append(m.calls, "probe")
		m.valid[earlier] = true
		answer = "chosen 3 " + earlier + "\n" + m.observation(earlier, false)
	case strings.HasSuffix(text, probe.Secrets):
		m.calls = append(m.calls, "probe")
		answer = m.observation("", true)
	case text == probe.Identify:
		m.calls = append(m.calls, "identify")
		answer = "uid 0\n" + m.identity()
	case strings.Contains(text, "action='dry-activate'"):
		m.calls = append(m.calls, "dry")
		answer = ended("0") + m.observation(toplevel, strings.Contains(text, "salt='"))
	case strings.Contains(text, "results='"):
		m.calls = append(m.calls, "build")
	case strings.HasSuffix(text, "\nrm -f /nix/var/deploy-ssh-reboot\n"):
	case strings.HasSuffix(text, "\nsystemctl reboot\n"):
		m.calls = append(m.calls, "reboot")
		m.runs, m.booted = m.boots, m.boots
		m.reboots++
		m.losesSecrets()
	case strings.Contains(text, "action='test'"):
		m.calls = append(m.calls, "test")
		if m.collects > 0 {
			m.collects--
			delete(m.valid, toplevel)
			answer = "collected yes\nobservation follows\n" + m.observation(toplevel, strings.Contains(text, "salt='"))
			break
		}
		m.runs = toplevel
		if m.crashes {
			m.reboots++
			answer = "unit u\nobservation follows\n" + m.observation(toplevel, strings.Contains(text, "salt='"))
			break
		}
		answer = strings.Replace(ended("0"), "observation", "steady yes\nobservation", 1) + m.observation(toplevel, strings.Contains(text, "salt='"))
	case strings.Contains(text, `"$failed" >$note`):
		m.calls = append(m.calls, "doubt")
		m.unproven = toplevel
	case strings.HasSuffix(text, "\naccept\n"):
		m.unproven = ""
		m.calls = append(m.calls, "accept")
	case strings.Contains(text, "action='boot'"):
		call := "finalize"
		if strings.Contains(text, "accepts='1'") {
			call = "accept finalize"
		}
		m.calls = append(m.calls, call)
		m.profile = toplevel
		if m.loaderFails {
			answer = ended("1") + m.observation(toplevel, strings.Contains(text, "salt='"))
			break
		}
		m.boots = toplevel
		answer = ended("0") + m.observation(toplevel, strings.Contains(text, "salt='"))
	case strings.Contains(text, "systemctl --wait is-system-running"):
		m.calls = append(m.calls, "booted")
		answer = m.observation(toplevel, strings.Contains(text, "salt='"))
	case strings.Contains(text, observes), strings.Contains(text, "\nunits\nfailures\n"):
		m.calls = append(m.calls, "probe")
		answer = m.observation(toplevel, strings.Contains(text, "salt='"))
	case strings.Contains(text, "for file in nixos-version"):
		m.calls = append(m.calls, "inspect")
		answer = m.built
	case strings.Contains(text, "\nquestions='"):
		m.calls = append(m.calls, "ask")
		answer = strings.Repeat("none 0 0\n", strings.Count(text, `question '\''`))
	case strings.Contains(text, "preflight() ("):
		m.calls = append(m.calls, "survey")
		answer = "preflight complete\nsurveyed\n"
	case strings.HasPrefix(text, "dir='") && strings.Contains(text, "boot.early"): // no unit waits here
	case strings.Contains(text, "journalctl --sync"):
		m.calls = append(m.calls, "journal")
	case strings.Contains(text, diagnosis.RoomScript):
		m.calls = append(m.calls, "room")
	default:
		panic("the host in memory does not know this script:\n" + text)
	}
	_, err := io.WriteString(output, answer)
	return 0, err
}

// losesSecrets is what a reboot does.
func (m *machine) losesSecrets() {
	for name, state := range m.secrets {
		if m.secrets[name] = host.SecretMissing; state == host.SecretExtra {
			delete(m.secrets, name)
		}
	}
	m.keeps = nil
}

func (m *machine) command(_ context.Context, _ string, stdout, _ io.Writer) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.calls = append(m.calls, "exec")
	_, err := io.WriteString(stdout, "on "+m.runs)
	return 0, err
}

func (m *machine) login(context.Context) (remote.Connection, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.calls = append(m.calls, "login")
	if m.crashesLater {
		m.crashesLater, m.runs = false, m.boots
		m.reboots++
	}
	if m.loginFails {
		return nil, &remote.Error{Kind: remote.Unreachable, Doing: "connecting", Words: "nobody answers"}
	}
	return &remotetest.Host{OnScript: func(_ context.Context, text string, output io.Writer) (int, error) {
		if !strings.Contains(text, "answer=confirmed") {
			panic("a fresh login does not expect this script:\n" + text)
		}
		if !strings.Contains(text, "boot_id='"+m.bootID()+"'") {
			return 1, nil
		}
		_, err := io.WriteString(output, "confirmed\n")
		return 0, err
	}}, nil
}

// copy brings a closure to the machine.
func (m *machine) copy(_ context.Context, _ string, _ closure.Host, job closure.Job) (closure.Sent, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.calls = append(m.calls, "copy")
	m.valid[job.Toplevel] = true
	return closure.Sent{}, nil
}

// Systems that are nowhere on disk.
const (
	newSystem = "/nix/store/00000000000000000000000000000001-new"
	earlier   = "/nix/store/00000000000000000000000000000002-earlier"
)

// system makes a toplevel on disk, as the deployer has it in its store.
func system(t *testing.T, name string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "00000000000000000000000000000000-"+name)
	for file, text := range map[string]string{"nixos-version": "x", "bin/switch-to-configuration": "", "system": "x86_64-linux"} {
		path := filepath.Join(dir, file)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestDeployment(t *testing.T) {
	wanted := system(t, "new")
	fresh := func() *machine {
		return &machine{runs: "/old", profile: "/old", boots: "/old", valid: map[string]bool{}}
	}
	for _, tt := range []struct {
		name    string
		machine *machine
		change  func(*Fleet)
		want    verdict.Verdict
		calls   string
		next    string
	}{
		{"switch", fresh(), nil, verdict.Switched, "probe copy test login accept finalize close", ""},
		{"already there", &machine{runs: wanted, profile: wanted, boots: wanted, valid: map[string]bool{wanted: true}}, nil, verdict.Unchanged, "probe close", ""},
		{"runs new, boots old", &machine{runs: wanted, profile: "/old", boots: "/old", valid: map[string]bool{wanted: true}}, nil, verdict.Switched, "probe finalize close", ""},
		{"push", fresh(), func(f *Fleet) { f.Goal = GoalPush }, verdict.Staged, "probe copy close", ""},
		{"boot", fresh(), func(f *Fleet) { f.Goal = GoalBoot }, verdict.Staged, "probe copy finalize close", ""},
		{"test", fresh(), func(f *Fleet) { f.Goal = GoalTest }, verdict.Staged, "probe copy test login accept close", ""},
		{"build", fresh(), func(f *Fleet) { f.Goal = GoalBuild }, verdict.Staged, "", ""},
		{"loader fails", &machine{runs: "/old", profile: "/old", boots: "/old", valid: map[string]bool{}, loaderFails: true, container: "incus"}, nil, verdict.Unfinalized, "probe copy test login accept finalize close",
			"This host is a container (incus), whose boot its manager decides. Deploy a container of Incus with tf-incus; in others, fix what the reason names, then run again."},
		{"nobody can log in", &machine{runs: "/old", profile: "/old", boots: "/old", valid: map[string]bool{}, loginFails: true}, nil, verdict.NoLogin, "probe copy test login login close", ""},
		{"collects garbage", &machine{runs: "/old", profile: "/old", boots: "/old", valid: map[string]bool{wanted: true}, collects: 1}, nil, verdict.Switched, "probe test copy test login accept finalize close", ""},
		{"collects garbage again and again", &machine{runs: "/old", profile: "/old", boots: "/old", valid: map[string]bool{wanted: true}, collects: 9}, nil, verdict.Unscheduled, "probe test copy test close", ""},
		{"reboots during the switch", &machine{runs: "/old", profile: "/old", boots: "/old", valid: map[string]bool{}, crashes: true}, nil, verdict.Unknown, "probe copy test close", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var records []report.Record
			f := &Fleet{
				Limits: DefaultLimits(), Deploy: noWayBack, Emit: func(r report.Record) { records = append(records, r) },
				Open: func(context.Context, nodemap.Node) (remote.Connection, error) { return tt.machine.connection(), nil }, copy: tt.machine.copy,
			}
			if tt.change != nil {
				tt.change(f)
			}
			got := f.Run(t.Context(), []nodemap.Node{{Name: "m", Toplevel: storepath.MustParse(wanted)}}, nil)[0]
			if got.Verdict != tt.want {
				t.Errorf("%s (%s), want %s", got.Verdict, got.Reason, tt.want)
			}
			if diff := cmp.Diff(tt.calls, strings.Join(tt.machine.calls, " ")); diff != "" {
				t.Errorf("calls (-want +got):\n%s", diff)
			}
			if tt.next != "" && got.Next != tt.next {
				t.Errorf("next is %q, want %q", got.Next, tt.next)
			}
		})
	}
}

// Nodes that can't be deployed don't keep the others from it, and an interrupt does.
func TestFleetOrder(t *testing.T) {
	wanted := system(t, "new")
	var order []string
	good := &machine{runs: "/old", profile: "/old", boots: "/old", valid: map[string]bool{}}
	ctx, cancel := context.WithCancel(t.Context())
	f := &Fleet{Limits: DefaultLimits(), Deploy: noWayBack, Emit: func(r report.Record) {
		if r.Announce != nil {
			order = append(order, fmt.Sprintf("%d/%d %s", r.Announce.Index, r.Announce.Total, r.Announce.Node))
		}
		if r.Result != nil && r.Result.Node == "good" {
			cancel()
		}
	}, copy: good.copy, Open: func(_ context.Context, n nodemap.Node) (remote.Connection, error) {
		if n.Name == "down" {
			return nil, &remote.Error{Kind: remote.Unreachable, Doing: "connecting", Words: "refused"}
		}
		return good.connection(), nil
	}}
	results := f.Run(ctx, []nodemap.Node{
		{Name: "broken", EvalError: "error: no"}, {Name: "unbuilt", Toplevel: storepath.MustParse(wanted)}, {Name: "down", Toplevel: storepath.MustParse(wanted)},
		{Name: "good", Toplevel: storepath.MustParse(wanted)}, {Name: "late", Toplevel: storepath.MustParse(wanted)},
	}, map[string]error{"unbuilt": errors.New("builder failed")})
	var verdicts []verdict.Verdict
	for _, r := range results {
		verdicts = append(verdicts, r.Verdict)
	}
	if diff := cmp.Diff([]verdict.Verdict{verdict.EvalFailed, verdict.BuildFailed, verdict.Unreachable, verdict.Switched, verdict.NotStarted}, verdicts); diff != "" {
		t.Errorf("verdicts (-want +got):\n%s", diff)
	}
	if diff := cmp.Diff([]string{"1/5 broken", "2/5 unbuilt", "3/5 down", "4/5 good"}, order); diff != "" {
		t.Errorf("announcements (-want +got):\n%s", diff)
	}
}
