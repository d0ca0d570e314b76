package guard

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// rescueFunctions returns the rollback timer's functions without its steps.
func rescueFunctions() string {
	vars := shell.Vars{"id": "d1", "dir": ourDir, "toplevel": oldSystem, "undone": newSystem, "no_reboot": "", "stuck_after": 120, "reading_interval": 5}
	return Scripts.Program("network.sh", vars).Then(Scripts.Program("lastresort.sh", vars)).String()
}

// withRescueFunctions runs a script after the functions of the rollback timer, in an empty tree. The script replaces those
// that read the host.
func withRescueFunctions(t *testing.T, script string) string {
	t.Helper()
	root := t.TempDir()
	for _, dir := range []string{"proc/7", "run/systemd", "run/deploy-ssh", "nix/var"} {
		if err := os.MkdirAll(filepath.Join(root, dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.CommandContext(t.Context(), "sh")
	cmd.Dir, cmd.Stdin = root, strings.NewReader(rescueFunctions()+"root=$PWD\n"+script)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return strings.TrimSpace(string(out))
}

func TestWhenARescueMayReboot(t *testing.T) {
	// The host has lost its static address on a link that works.
	const usual = `toplevel=/old undone=/new no_reboot= rescue_note=note had_uplinks=' eth0:physical:static' flags='<BROADCAST,UP,LOWER_UP>' default=/old
in_emergency_mode() { false; }
addresses() { :; }
ip() { echo "$flags"; }
boot_entry() { echo "boot-entry $default"; }
may_ask_for_passphrase() { false; }
switching() { false; }
switch_jobs() { :; }
`
	const outside = "outside the host"
	for _, tt := range []struct{ name, change, obstacle string }{
		{"a lost static address", "", ""},
		{"a link that was set down", "flags='<BROADCAST>' had_uplinks=' eth0:physical:dynamic'", ""},
		{"a deleted bridge", "flags= had_uplinks=' br0:virtual:static'", ""},
		{"only tunnels and containers have addresses", "addresses() { echo wg0 10.9.0.2; echo docker0 172.17.0.1; }", ""},
		{"emergency mode with a network", "in_emergency_mode() { :; }; addresses() { echo eth0 192.0.2.7; }", ""},
		{"a password prompt", "echo '7 (sulogin) S 1 7 7 1025 7' >proc/7/stat", ""},
		{"another link works", "addresses() { echo eth1 192.0.2.7; }", "serve others"},
		{"no carrier", "flags='<NO-CARRIER,BROADCAST,UP>'", outside},
		{"no lease", "had_uplinks=' eth0:physical:dynamic'", outside},
		{"a detached network card", "flags=", outside},
		{"an unknown network", "had_uplinks=", outside},
		{"the user forbids it", "no_reboot=never", "never"},
		{"a second time", "echo rebooted yes >note", "already"},
		{"a container", ": >run/systemd/container", "container"},
		{"the new system is the default", "default=/new", "boot entry"},
		{"a third system is the default", "default=/third", "boot entry"},
		{"an unknown loader", "boot_entry() { :; }", "boot entry"},
		{"the loader's last installation failed", ": >run/deploy-ssh/unmade-entry", "boot entry"},
		{"an encrypted disk", "may_ask_for_passphrase() { :; }", "passphrase"},
		{"a shell on the console", "echo '7 (bash) S 1 7 7 1025 7' >proc/7/stat", "logged in"},
		{"somebody's switch", "switching() { :; }", "another switch"},
		{"a file system check", "switch_jobs() { echo 4 start systemd-fsck@dev-sdb.service; }", "file system"},
	} {
		got := withRescueFunctions(t, usual+tt.change+"\nreboot_obstacle\n")
		if !strings.Contains(got, tt.obstacle) || (got == "") != (tt.obstacle == "") {
			t.Errorf("%s: expected the obstacle %q, got %q", tt.name, tt.obstacle, got)
		}
	}
}

func TestWhenASwitchIsStuck(t *testing.T) {
	tooltest.Slow(t)
	// Process 10 is the switch, 20 its job and 30 another service. Each reading is 30 seconds after the one before.
	const usual = `stuck_after=120 unit=app.service job=4 job_ticks=0 job_bytes=0 own_bytes=0
clock() { now=$((n * 30)); }
switch_jobs() { echo "4 start $unit"; }
process_table() {
	echo "10 1 5 $((n * own_bytes)) /test.service/"
	echo "20 1 $((n * job_ticks)) $((n * job_bytes)) /$unit/"
	echo "30 1 $((n * 3000)) $((n * 4096)) /other.service/"
}
ss() { echo 'u_str ESTAB 0 0 * 51 * 50 users:(("app",pid=20,fd=3))'; echo "u_str ESTAB 0 0 $server 50 * 51 users:((\"x\",pid=30,fd=9))"; echo "$tcp"; }
server=/run/systemd/journal/stdout tcp=
helper_units() { :; }
timeout() { case $* in *Timeout*) echo "Job=$job $timeouts" ;; *) echo "$requires" ;; esac; }
readlink() { echo net; }
`
	const measure = `
forget_idleness
for n in 1 2 3 4 5 6 7 8 9 10 11 12; do measure_idleness 10; [ $idle -lt $stuck_after ] || echo stuck; done
`
	for _, tt := range []struct {
		name, change string
		stuck        bool
	}{
		{"a job that sleeps", "", true},
		{"a loop around sleep", "job_ticks=30", true},
		{"an activation script that sleeps", "switch_jobs() { :; }", true},
		{"beside a crash loop", `switch_jobs() { echo "4 start $unit"; echo "1$n start other.service"; }`, true},
		{"beside a slow crash loop", `switch_jobs() { echo "4 start $unit"; echo "1$((n / 2)) start other.service"; }`, true},
		{"a busy firewall", "unit=firewall.service job_ticks=3000", true},
		{"a start without a timeout", "timeouts='SubState=start TimeoutStartUSec=infinity TimeoutStopUSec=1min JobTimeoutUSec=infinity'", true},
		{"a stop without a timeout", "timeouts='SubState=stop-sigterm TimeoutStartUSec=1min TimeoutStopUSec=infinity'", true},
		{"a timeout of more than ten minutes", "timeouts='SubState=start TimeoutStartUSec=1h'; clock() { now=$((n * 60)); }", true},
		{"a slow stop within its timeout", "timeouts='SubState=stop-sigterm TimeoutStartUSec=infinity TimeoutStopUSec=8min'", false},
		{"its timeout runs out during a reading", `timeout() { if [ $n -lt 12 ]; then echo Job=4 SubState=stop TimeoutStopUSec=6min; else echo Job= SubState=failed; fi; }`, false},
		{"no answer about its timeout", "timeout() { false; }", false},
		{"a slow start within its timeout", "timeouts='SubState=start TimeoutStartUSec=8min'", false},
		{"a slow mount within its timeout", "timeouts='SubState=mounting TimeoutUSec=8min'", false},
		{"a job that computes", "job_ticks=300", false},
		{"a job that writes", "job_bytes=4096", false},
		{"an activation script that writes", "own_bytes=4096", false},
		{"one job after another", `switch_jobs() { echo "$n start $n-$unit"; }`, false},
		{"a required service does the work", "requires=other.service", false},
		{"a helper unit does the work", "helper_units() { echo other.service; }", false},
		{"a job that waits for its database", "server=/run/postgresql/.s.PGSQL.5432", false},
		{"the same over TCP", `tcp='tcp ESTAB 0 0 [::1]:40000 [::1]:5432 users:(("app",pid=20,fd=4))'`, false},
		{"a file system check", "unit=systemd-fsck@dev-sdb.service", false},
		{"systemd doesn't answer", "switch_jobs() { false; }", false},
		{"sockets can't be read", "ss() { false; }", false},
	} {
		if got := withRescueFunctions(t, usual+tt.change+measure); strings.HasPrefix(got, "stuck") != tt.stuck {
			t.Errorf("%s: expected stuck to be %v, got %q", tt.name, tt.stuck, got)
		}
	}
}
