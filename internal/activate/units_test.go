package activate

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// Only a socket whose addresses have changed, and that has not started since, is restarted or noted. The lists are
// those of systemd 257.
func TestMovedSockets(t *testing.T) {
	const others = "kobject-uevent 1         Netlink      systemd-udevd-kernel.socket systemd-udevd.service\n"
	functions := Scripts.Program("switching/units.sh", runInputs(Run{}, "test")).String()
	for _, tt := range []struct {
		name, before, after string
		entered             string // when the socket became active
		triggers            string
		want                string
	}{
		{"the same", "[::]:22 Stream ssh.socket ssh.service", "[::]:22 Stream ssh.socket ssh.service", "3000000", "ssh.service", ""},
		{"connections have come and gone", "[::]:22 Stream ssh.socket ssh@0-a:22-b:5.service\n                        ssh@1-a:22-b:6.service",
			"[::]:22 Stream ssh.socket ssh@2-a:22-b:7.service", "3000000", "ssh@2-a:22-b:7.service", ""},
		{"moved, without a service that runs", "[::]:22 Stream ssh.socket -", "[::]:23 Stream ssh.socket -", "3000000", "", "restart ssh.socket"},
		{"moved, and its service runs and must not restart", "[::]:22 Stream ssh.socket ssh.service", "[::]:23 Stream ssh.socket ssh.service", "3000000", "ssh.service", "deaf ssh.socket run1"},
		{"moved, with one connection", "[::]:22 Stream ssh.socket -", "[::]:23 Stream ssh.socket -", "3000000", "ssh@0-a.service", "restart ssh.socket"},
		{"moved, with two", "[::]:22 Stream ssh.socket -", "[::]:23 Stream ssh.socket -", "3000000", "ssh@0-a.service ssh@1-b.service", "restart ssh.socket"},
		{"one more address", "[::]:22 Stream ssh.socket -", "[::]:22 Stream ssh.socket -\n[::]:23 Stream ssh.socket -", "3000000", "", "restart ssh.socket"},
		{"moved and started anew", "[::]:22 Stream ssh.socket -", "[::]:23 Stream ssh.socket -", "6000000", "", ""},
		{"new", "", "[::]:23 Stream ssh.socket -", "3000000", "", ""},
		{"gone", "[::]:22 Stream ssh.socket -", "", "3000000", "", ""},
	} {
		for _, sh := range tooltest.Shells(t) {
			dir := t.TempDir()
			fake := "#!/bin/sh\n" + shell.Assign(shell.Vars{"dir": dir, "before": others + tt.before, "after": others + tt.after, "entered": tt.entered, "triggers": tt.triggers}) + `
case "$*" in
*list-sockets) if mkdir "$dir/listed" 2>/dev/null; then echo "$before"; else echo "$after"; fi ;;
'-P ActiveEnterTimestampMonotonic show ssh.socket') echo "$entered" ;;
'-P Triggers show ssh.socket') echo "$triggers" ;;
'-P InvocationID show ssh.socket') echo run1 ;;
'-P Accept show -- ssh.socket') echo yes ;;
'-q is-active '*) true ;;
'-q is-active') false ;;
'restart ssh.socket') echo "$*" >>"$dir/did" ;;
*) echo "unexpected: $*" >>"$dir/did" ;;
esac
`
			if err := os.WriteFile(filepath.Join(dir, "systemctl"), []byte(fake), 0o700); err != nil {
				t.Fatal(err)
			}
			cmd := exec.Command(sh, "-c", strings.ReplaceAll(functions, "/run/deploy-ssh/deaf", dir+"/deaf")+
				"\ndefinition() { echo X-RestartIfChanged=false; }\nsockets=$(exec_list_sockets)\nrestart_moved_sockets \"$sockets\" 5000\ncd "+dir+"; [ ! -e did ] || cat did; [ ! -e deaf ] || sed 's/^/deaf /' deaf")
			cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
			out, err := cmd.Output()
			var did []string
			for line := range strings.Lines(string(out)) {
				if !strings.HasPrefix(line, "deploy-ssh: ") {
					did = append(did, strings.TrimSpace(line))
				}
			}
			if got := strings.Join(did, "; "); got != tt.want || err != nil {
				t.Errorf("%s in %s: %q, %v; want %q", tt.name, sh, got, err, tt.want)
			}
		}
	}
}
