package probe

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// A service is steady by its own word, or when it has stayed as it is for a while. All times are those of
// a host that is up for 100 s, and a service that says nothing gets 5 s.
func TestUnsteady(t *testing.T) {
	note := filepath.Join(t.TempDir(), "note")
	if err := os.WriteFile(note, []byte("/old /new\nknown.service\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const active = "ActiveState=active StateChangeTimestampMonotonic=98000000 ExecMainStartTimestampMonotonic=98000000"
	const ready = "ActiveState=active ActiveEnterTimestampMonotonic=88000000"
	const lives = "lives='a.service short 14000\na.service long 90000 60000' exits='worker.service worker\nonce.service exited\ndaemon.service exiting'"
	const pauses = "Type=simple ActiveState=activating SubState=auto-restart StateChangeTimestampMonotonic=98000000"
	for _, tt := range []struct{ name, states, want string }{
		{"silent", "a.service Type=simple " + active, "3000 a.service silent\n"},
		{"silent, by another name", "a.service Type=exec " + active, "3000 a.service silent\n"},
		{"silent and old", "a.service Type=simple ActiveState=active StateChangeTimestampMonotonic=95000000 ExecMainStartTimestampMonotonic=95000000", ""},
		{"reloaded", "a.service Type=simple ActiveState=active StateChangeTimestampMonotonic=99000000 ExecMainStartTimestampMonotonic=9", "4000 a.service silent\n"},
		{"says that it is ready", "a.service Type=notify " + active + "\nb.service Type=dbus " + active, ""},
		{"has only forked", "a.service Type=forking " + active, "3000 a.service silent\n"},
		{"podman says so for its container", "a.service Type=notify NotifyAccess=all " + active + "\nb.service Type=notify NotifyAccess=main " + active, "3000 a.service silent\n"},
		{"a NixOS container", "container@a.service Type=notify " + active, "3000 container@a.service silent\n"},
		{"has done its work", "a.service Type=oneshot RemainAfterExit=yes " + active, ""},
		{"ended or failed", "a.service Type=simple ActiveState=inactive StateChangeTimestampMonotonic=99000000\nb.service Type=simple ActiveState=failed StateChangeTimestampMonotonic=99000000", ""},
		{"still starting", "a.service Type=notify ActiveState=activating StateChangeTimestampMonotonic=96000000", "1000 a.service activating\n"},
		{"starting for long", "a.service Type=oneshot ActiveState=activating StateChangeTimestampMonotonic=90000000", ""},
		{"cleans up after a crash", "a.service Type=simple ActiveState=deactivating Result=exit-code StateChangeTimestampMonotonic=9", "1000 a.service crashed\n"},
		{"stops slowly", "a.service Type=simple ActiveState=deactivating StateChangeTimestampMonotonic=9", ""},
		{"restarted by systemd", "a.service Type=notify NRestarts=1 " + active, "8000 a.service restarted\n"},
		{"restarted, and in its preStart", "a.service Type=simple NRestarts=9 ActiveState=activating SubState=start-pre", "10000 a.service restarted\n"},
		{"restarted, and never ready", "a.service Type=notify NRestarts=9 ActiveState=activating SubState=start ExecMainStartTimestampMonotonic=9", "10000 a.service restarted\n"},
		{"the second try of a long job", "a.service Type=oneshot NRestarts=1 ActiveState=activating SubState=start ExecMainStartTimestampMonotonic=9", ""},
		{"restarts soon", "a.service Result=exit-code RestartUSec=30s " + pauses, "29000 a.service due\n"},
		{"restarts within a minute", "a.service Result=exit-code RestartUSec=1min 500ms " + pauses, "59500 a.service due\n"},
		{"restarts late", "a.service Result=exit-code RestartUSec=1min 5s " + pauses, "10000 a.service waits\n"},
		{"backs off", "a.service Result=exit-code RestartUSec=1s RestartUSecNext=2h " + pauses, "10000 a.service waits\n"},
		{"was restarting before the activation", "known.service Result=exit-code RestartUSec=30s " + pauses, ""},
		{"a worker", "worker.service Type=simple NRestarts=3 " + active, ""},
		{"a worker that has failed", "worker.service Result=signal RestartUSec=5s " + pauses, "4000 worker.service due\n"},
		{"a daemon that has exited once", "once.service Type=notify NRestarts=1 " + active, "8000 once.service exited\n"},
		{"a daemon that keeps exiting", "daemon.service RestartUSec=5s " + pauses, "4000 daemon.service due\n"},
		{"transient", "a.service Type=simple Transient=yes NRestarts=3 " + active, ""},
		{"lived for 14 s", "a.service Type=notify InvocationID=short NRestarts=1 " + ready, "7000 a.service restarted\n"},
		{"the same, and a switch has reset the count", "a.service Type=notify InvocationID=short " + ready, "7000 a.service restarted\n"},
		{"started anew since", "a.service Type=notify InvocationID=new " + ready, ""},
		{"one crash after long", "a.service Type=notify InvocationID=long NRestarts=1 " + ready, ""},
		{"two crashes, long apart", "a.service Type=notify InvocationID=long NRestarts=2 " + ready, "53000 a.service restarted\n"},
		{"restarted before, reloaded now", "a.service Type=notify NRestarts=1 ActiveState=active StateChangeTimestampMonotonic=99000000 ExecMainStartTimestampMonotonic=9", ""},
		{"restarted before the activation, too", "known.service Type=notify NRestarts=7 " + active, ""},
		{"ready before the network has changed", "net.service Type=notify Before=shutdown.target network.target " + active, "3000 net.service silent\n"},
		{"has set up the network", "net.service Type=oneshot Before=network-pre.target " + active, ""},
		{"needs what was away", "db.service Type=notify WantedBy=multi-user.target app.service RequiredBy=web.service " + active +
			"\napp.service Type=simple ActiveState=active StateChangeTimestampMonotonic=9\nweb.service Type=notify ActiveState=active StateChangeTimestampMonotonic=9", "3000 app.service silent\n"},
		{"an instance with its own socket", "web@a.service Type=simple TriggeredBy=web@a.socket " + active, "3000 web@a.service silent\n"},
		{"named like a connection's", "web@1.service Type=simple TriggeredBy=web@1.socket WantedBy=a.target " + active, "3000 web@1.service silent\n"},
		{"named like ours", "deploy-ssh-mail.service Type=simple WantedBy=a.target " + active, "3000 deploy-ssh-mail.service silent\n"},
		{"ours, a user's, a connection's", "deploy-ssh-x-back.service Type=exec " + active + "\nuser@0.service Type=simple " + active +
			"\nsshd@1-a:22.service Type=simple TriggeredBy=sshd.socket " + active, ""},
		{"a daemon behind a socket", "a.service Type=simple TriggeredBy=a.socket " + active, "3000 a.service silent\n"},
		{"no services", "a.socket " + active + "\nb.timer " + active, ""},
	} {
		for _, sh := range tooltest.Shells(t) {
			out, err := exec.Command(sh, "-c", unitFunctions+"\nlooked_at=100000\n"+lives+"\nstates='"+tt.states+"'\nexec_unsteady 5000 "+note).CombinedOutput()
			if diff := cmp.Diff(tt.want, string(out)); diff != "" || err != nil {
				t.Errorf("%s in %s: %v (-want +got):\n%s", tt.name, sh, err, diff)
			}
		}
	}
}

// systemd's timestamps stand still while a host sleeps, and its uptime doesn't.
func TestUnitClock(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"uptime": "7205.07 99.0\n", "ahead": "7200000\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	script := strings.NewReplacer("/proc/uptime", dir+"/uptime", "/run/deploy-ssh/ahead", dir+"/ahead").Replace(unitFunctions)
	for _, sh := range tooltest.Shells(t) {
		if out, err := exec.Command(sh, "-c", script+"\nunit_clock; echo $at").CombinedOutput(); err != nil || string(out) != "5070\n" {
			t.Errorf("%s: %q, %v; want 5070", sh, out, err)
		}
	}
}

// The last look goes to services that the activation has started, and that had not failed by then.
func TestStartedServices(t *testing.T) {
	note := filepath.Join(t.TempDir(), "failed-before")
	if err := os.WriteFile(note, []byte("/old /new\nfailed.service\nold.service ActiveState=active InvocationID=1\nnew.service ActiveState=active InvocationID=2 Type=notify\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	const states = `old.service ActiveState=active InvocationID=1
new.service ActiveState=active InvocationID=3 Type=notify
known.service NRestarts=1 ActiveState=active InvocationID=4
ended.service ActiveState=inactive InvocationID=5
a.socket ActiveState=active InvocationID=6`
	for _, sh := range tooltest.Shells(t) {
		script := strings.ReplaceAll(unitFunctions, "/run/deploy-ssh/failed-before", note) + "\nstates='" + states + "'\nstarted_services"
		if out, err := exec.Command(sh, "-c", script).CombinedOutput(); err != nil || string(out) != "new.service\nknown.service=1\n" {
			t.Errorf("%s: %q, %v; want new.service, and known.service with its count", sh, out, err)
		}
	}
}

// What systemctl says when it fails is no unit.
func TestRestarted(t *testing.T) {
	for shown, want := range map[string]string{
		"Id=a.service\nNRestarts=0\n\nNRestarts=10\nId=b.service\n\nId=c.service\nNRestarts=1\n": "b.service\nc.service\n",
		"Id=d.service\nNRestarts=2\n\nNRestarts=3\nId=e.service\n":                               "e.service\n",
		"Failed to connect to system scope bus: Connection refused\n":                            "",
		"": "",
	} {
		for _, sh := range tooltest.Shells(t) {
			out, err := exec.Command(sh, "-c", unitFunctions+"\ntimeout() { printf '%s' '"+shown+"'; }\nfind_restarted a b c d.service=2 e.service=2; for unit in $restarted; do echo $unit; done").CombinedOutput()
			if string(out) != want || err != nil {
				t.Errorf("%q in %s: %q, %v; want %q", shown, sh, out, err, want)
			}
		}
	}
}
