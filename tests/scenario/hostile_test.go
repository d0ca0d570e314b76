package scenario_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// mostMemory is what the program may take, in kB, whatever a host sends. With the race
// detector it takes several times what it does without.
const mostMemory = 600_000

// A host that sends without end does not fill the deployer's memory, and its verdict differs
// from that of a host that is down.
func hostSendsWithoutEnd(t *testing.T, w *identities) {
	// Its login runs this instead of the given command. It knows how an answer begins.
	port := w.ownSSHD(t, w.web1, "ForceCommand /root/hostile\n")
	const begins = "marker=$(grep -o -m 1 'deploy-ssh-[0-9a-f]\\{32\\}'); printf '\\n%s begin\\n' $marker; printf '\\n%s begin\\n' $marker >&2\n"
	for _, tt := range []struct {
		name, text, call string
		want             verdict.Verdict
		reason           string
	}{
		{"lines in an answer", begins + "exec yes 'failed a.service'", "", verdict.Unusable, "reading the host's state: the host sends more than 4.2 MB"},
		{"one line in an answer", begins + "exec tr '\\0' x </dev/zero", "", verdict.Unusable, "reading the host's state: the host sends more than 4.2 MB"},
		{"a login that prints", "exec yes", "", verdict.Unusable, "keeps printing to standard output"},
		{"errors", "exec yes >&2", "--command-timeout 5s", verdict.Unreachable, "no answer within 5s"},
		{"errors beside an answer", begins + "exec yes >&2", "--command-timeout 5s", verdict.Unreachable, "no answer within 5s"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w.write(t, w.web1, "/root/hostile", "#!/bin/bash\n"+tt.text+"\n", 0o755)
			w.write(t, w.rig.Deployer, "/root/settings.json", options("web1", fmt.Sprint("Port=", port)), 0o644)
			call := `DEPLOY_SSH_NODES="$(cat /root/settings.json)" deploy-ssh .#good --json ` + tt.call
			// A program that takes far too much is ended before this machine is out of memory.
			out, err := w.rig.Deployer.Run(t.Context(), rig.Cmd{Dir: rigworld.Flake, Args: []string{"/bin/bash", "-c", call + ` >/root/out 2>/root/errors & pid=$!
most=0
while now=$(sed -n 's/^VmHWM:[^0-9]*\([0-9]*\).*/\1/p' /proc/$pid/status 2>/dev/null) && [ -n "$now" ]; do
    most=$now
    [ $now -lt ` + fmt.Sprint(2*mostMemory) + ` ] || kill -KILL $pid
    sleep 0.05
done
wait $pid
echo $most
grep '"result"' /root/out | head -c 10000`}})
			if err != nil {
				t.Fatal(err)
			}
			most, result, _ := strings.Cut(out.Stdout, "\n")
			var kilobytes int
			if _, err := fmt.Sscan(most, &kilobytes); err != nil || kilobytes > mostMemory {
				t.Errorf("the program took %s kB, want at most %d (%v)", most, mostMemory, err)
			}
			t.Logf("%s kB", most)
			if !strings.Contains(result, fmt.Sprintf("%q", tt.want)) && tt.want != "" || !strings.Contains(result, tt.reason) {
				t.Errorf("the result is %s, want %s because of %q\n%s", result, tt.want, tt.reason, w.sh(t, w.rig.Deployer, "tail -c 2000 /root/errors"))
			}
		})
	}
}
