package scenario_test

import (
	_ "embed"
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

//go:embed testdata/hold.nix
var holdFlake string

// operators deploy one host from several terminals. Each terminal has a name, and its output in /root/NAME.log.
type operators struct {
	deployer, web func(code int, script string, patterns ...string) string
}

func newOperators(t *testing.T) operators {
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, holdFlake)
	return operators{rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")}
}

// eventually is a script that waits for a condition, and shows the terminals if that never holds.
func eventually(condition string) string {
	return "timeout 240 sh -c 'until " + condition + "; do sleep 0.2; done' || { tail -n 50 /root/*.log; false; }; "
}

// begin starts the program in a terminal, and returns when the condition holds.
func (o operators) begin(name, arguments, condition string) {
	o.deployer(0, fmt.Sprintf(`: >/root/%[1]s.log; (sh -c 'echo $$ >/root/%[1]s.pid; exec deploy-ssh %[2]s' && echo exit 0 || echo exit $?) >/root/%[1]s.log 2>&1 </dev/null & `,
		name, arguments)+eventually(condition))
}

// behind starts a deploy that waits for another one.
func (o operators) behind(name, arguments string) {
	o.begin(name, arguments+" --lock-attempts 240", "grep -q -e waiting.for.the.deploy -e ^exit /root/"+name+".log")
}

// ends waits for the end of the program in a terminal.
func (o operators) ends(name string, patterns ...string) {
	o.deployer(0, eventually("grep -q ^exit /root/"+name+".log")+"cat /root/"+name+".log", patterns...)
}

func (o operators) signal(name, signal string) {
	o.deployer(0, "kill -"+signal+" $(cat /root/"+name+".pid)")
}

// took compares the steps since the last call.
func (o operators) took(steps string) {
	o.deployer(0, "touch /root/steps; paste -sd, /root/steps; rm /root/steps", "^"+steps+"\n$")
}

// renewed waits until the hold lasts longer than it does now.
func (o operators) renewed() {
	o.web(0, "cp /nix/var/deploy-ssh-hold /run/seen; "+eventually("! cmp -s /nix/var/deploy-ssh-hold /run/seen"))
}

const (
	heldBy = `the\s+deploy\s+by\s+root@`
	// takenElsewhere is a script that gives the host to a deploy from another machine.
	takenElsewhere = `read -r boot </proc/sys/kernel/random/boot_id
echo "other $boot 999999999 0" '{"user":"root","machine":"elsewhere"}' >/nix/var/deploy-ssh-hold; `
	switched = `(?s)web +switched.*exit 0`
)

func TestOneDeployAtATime(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	o := newOperators(t)

	t.Log("the second one waits, and nobody else does")
	o.deployer(0, "touch /root/gate-a-enable")
	o.begin("a", ".#a", "grep -qs enable /root/steps")
	o.behind("b", ".#b")
	o.deployer(0, "touch /root/gate-b-enable; rm /root/gate-a-enable")
	o.ends("a", switched)
	o.deployer(0, eventually("grep -q b.enable /root/steps"))
	o.deployer(5, "deploy-ssh status .#b", `web +deploying .*`+heldBy+`.* is under way`)
	o.deployer(0, "deploy-ssh plan .#a || :", heldBy)
	o.deployer(0, "deploy-ssh exec .#a -- echo hello; deploy-ssh .#plain --goal push", "hello")
	o.deployer(1, "deploy-ssh .#plain --lock-attempts 1", `locked \(host not changed\)`, heldBy)
	o.behind("same", ".#b")
	o.deployer(0, "rm /root/gate-b-enable")
	o.ends("b", switched, heldBy)
	o.ends("same", `web +unchanged`)
	o.took("a drain,a enable,b drain,b enable")

	t.Log("the same command takes over from a killed one at once")
	o.deployer(0, "touch /root/gate-a-drain")
	o.begin("a", ".#a", "grep -qs drain /root/steps")
	o.signal("a", "KILL")
	o.ends("a")
	o.deployer(0, "rm /root/gate-a-drain; deploy-ssh .#a --lock-attempts 1", `web +switched`, "took over the lock")
	o.took("a drain,a drain,a enable")

	t.Log("a rollback takes over from a living one if it is told to")
	o.deployer(0, "touch /root/gate-b-enable")
	o.begin("b", ".#b", "grep -qs enable /root/steps")
	o.deployer(1, "deploy-ssh rollback .#b --lock-attempts 1", "locked", "--force-unlock")
	o.deployer(0, "deploy-ssh rollback .#b --force-unlock --no-steps --lock-attempts 1; rm /root/gate-b-enable")
	o.ends("b", "superseded", "has taken over the host's lock")
	o.took("b drain,b enable")
	o.web(0, "readlink -f /run/current-system /nix/var/nix/profiles/system", "-a\n.*-a\n")
	if !tooltest.IsWeekly(t) {
		return
	}

	t.Log("a deploy that comes between the probe and the switch has the host")
	o.web(0, `touch /run/gate; flock /run/deploy-ssh/holding sh -c 'touch /run/locked; while [ -e /run/gate ]; do sleep 0.1; done' >/dev/null 2>&1 & `+eventually("[ -e /run/locked ]"))
	o.begin("plain", ".#plain --lock-attempts 240", "true")
	o.web(0, eventually("pgrep -x flock -c | grep -q 2")+takenElsewhere+"rm /run/gate")
	o.deployer(0, eventually("grep -q root@elsewhere /root/plain.log"))
	o.web(0, "readlink -f /run/current-system; echo damaged >/nix/var/deploy-ssh-hold", "-a\n")
	o.ends("plain", switched)
	o.deployer(0, "deploy-ssh status .#plain --json | grep -c '\"hold\"' || :", "^0\n")

	t.Log("one that has lost the host starts no activation, and undoes nothing")
	o.deployer(0, "touch /root/gate-a-drain")
	o.begin("a", ".#a", "grep -qs drain /root/steps")
	o.web(0, takenElsewhere)
	o.deployer(0, "rm /root/gate-a-drain")
	o.ends("a", "superseded", "root@elsewhere")
	o.took("a drain")
	o.web(0, "readlink -f /run/current-system; rm /nix/var/deploy-ssh-hold; touch /run/gate-a", "-plain\n")

	t.Log("nor does it take a step")
	o.begin("a", ".#a", "true")
	o.web(0, eventually("[ -e /run/began ]")+takenElsewhere+"rm /run/gate-a /run/began")
	o.ends("a", "superseded", "root@elsewhere")
	o.took("a drain")

	t.Log("a host that can't note a hold gets its deploy")
	o.web(0, "rm /nix/var/deploy-ssh-hold; mkdir /nix/var/deploy-ssh-hold")
	o.deployer(0, "deploy-ssh .#b", `web +switched`)
}

func TestHoldLastsAndEnds(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	o := newOperators(t)

	t.Log("it lasts through a reboot")
	o.deployer(0, "touch /root/gate-a-drain")
	o.begin("a", ".#a --reboot", "grep -qs drain /root/steps")
	o.behind("b", ".#b")
	o.renewed() // by the deployer, which sends nothing else
	o.deployer(0, "rm /root/gate-a-drain")
	o.ends("a", switched)
	o.ends("b", switched)
	o.took("a drain,a enable,b drain,b enable")

	t.Log("it lasts through the activation of a deployer that hangs, and then ends")
	o.web(0, "touch /run/gate-a")
	o.begin("a", ".#a --confirm-timeout 0", "true")
	o.web(0, eventually("[ -e /run/began ]"))
	o.signal("a", "STOP")
	o.web(0, "pkill -KILL -x sshd-session; "+eventually("! pgrep -f [u]nset.size.script")) // and with them the script that follows the run
	o.renewed()
	o.behind("b", ".#b")
	o.web(0, "rm /run/gate-a")
	o.ends("b", switched, heldBy)

	t.Log("its deployer then writes nothing more")
	o.signal("a", "CONT")
	o.ends("a", "superseded")
	o.took("a drain,b drain,b enable")
	o.deployer(0, "deploy-ssh status .#b")

	t.Log("the host goes back whoever holds it")
	o.web(0, "rm /run/began; touch /run/gate-plain")
	o.begin("plain", ".#plain --confirm-timeout 2s", "true")
	o.web(0, eventually("[ -e /run/began ]"))
	o.signal("plain", "KILL")
	o.web(0, takenElsewhere+"readlink -f /run/current-system; rm /run/gate-plain; "+eventually("readlink -f /run/current-system | grep -q test-b$"), "-plain\n")
}
