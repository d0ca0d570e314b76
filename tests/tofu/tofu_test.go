// Package tofu tests the OpenTofu modules with the real program against real hosts.
//
// It is a Go module of its own, so that the project doesn't depend on OpenTofu, and is
// run by `make tofu`. The program is the one that the variable TOFU names.
package tofu

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// TestMain runs the tests in the project's folder, so that the program is built with the project's own dependencies.
func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		log.Fatal(err)
	}
	m.Run()
}

// project and infrastructure are the module and its example on the deployer, lying to
// each other as they do here.
const (
	project        = "/root/project"
	infrastructure = project + "/examples/opentofu/store-paths"
)

// flake has a system for each host in each generation. Generation "bad" fails on n1.
const flake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      host = name: generation: faults: {
        config.system.build.toplevel = toplevels.mkToplevel { name = "${name}-${generation}"; inherit faults; };
      };
      generation = g: { n1 = host "n1" g { }; n2 = host "n2" g { }; };
    in
    {
      first = toplevels.mkToplevel { name = "first"; };
      one.nixosConfigurations = generation "one";
      nixosConfigurations = generation "two";
      bad = host "n1" "bad" { activate = "fails"; };
      slow = host "n1" "slow" { activateSeconds = 10; };
    };
}
`

type world struct {
	t   *testing.T
	rig *rig.Rig
	// environment are the operator's own variables, as for `export`.
	environment string
}

func newWorld(t *testing.T) *world { return startWorld(t, flake, "n1", "n2") }

func startWorld(t *testing.T, flake string, hosts ...string) *world {
	t.Helper()
	ctx := t.Context()
	tofu, err := os.ReadFile(os.Getenv("TOFU"))
	if err != nil {
		t.Fatalf("the variable TOFU must name the tofu program, see with-tofu.sh: %v", err)
	}
	var config rig.Config
	for _, name := range hosts {
		config.Targets = append(config.Targets, rigworld.Target(name, 22))
	}
	r, _ := rigworld.Start(t, config, flake)
	w := &world{t: t, rig: r}
	if err := r.Deployer.WriteFile(ctx, "/usr/local/bin/tofu", tofu, 0o755); err != nil {
		t.Fatal(err)
	}
	for from, to := range map[string]string{"tofu": project + "/tofu", "examples/opentofu": project + "/examples/opentofu"} {
		if err := r.Deployer.CopyTree(ctx, os.DirFS(from), to); err != nil {
			t.Fatal(err)
		}
	}
	// The program's name in the PATH is one that writes down each call.
	if err := r.Deployer.WriteFile(ctx, "/root/bin/deploy-ssh", []byte("#!/bin/sh\necho \"$*\" >>/root/calls\nexec "+rigworld.Program+" \"$@\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	w.sh("chmod +x " + infrastructure + "/toplevels.sh")
	return w
}

func (w *world) sh(script string) string {
	w.t.Helper()
	out, err := w.rig.Deployer.Sh(w.t.Context(), script)
	if err != nil {
		w.t.Fatal(err)
	}
	return strings.TrimSpace(out)
}

// tofu runs the program in the example's folder.
func (w *world) tofu(args string) (output string, code int) {
	w.t.Helper()
	result, err := w.rig.Deployer.Run(w.t.Context(), rig.Cmd{Args: []string{"/bin/sh", "-c",
		"cd " + infrastructure + " && export PATH=/root/bin:$PATH TF_CLI_CONFIG_FILE=/dev/null " + w.environment + " && exec tofu " + args + " 2>&1"}})
	if err != nil {
		w.t.Fatal(err)
	}
	return result.Stdout, result.Code
}

// apply applies, and returns the nodes that deploy-ssh was called for.
func (w *world) apply(wantCode int, flags string) (output string, calls []string) {
	w.t.Helper()
	w.sh("rm -f /root/calls")
	output, code := w.tofu("apply -auto-approve -no-color " + flags)
	if code != wantCode {
		w.t.Fatalf("tofu apply %s: exit code %d, want %d\n%s", flags, code, wantCode, output)
	}
	for line := range strings.Lines(w.sh("cat /root/calls 2>/dev/null; true")) {
		_, rest, _ := strings.Cut(line, "--on ")
		name, _, _ := strings.Cut(rest, " ")
		calls = append(calls, name)
	}
	slices.Sort(calls)
	return output, calls
}

// runs are what the hosts run, by the systems' names.
func (w *world) runs() string {
	w.t.Helper()
	var all []string
	for _, h := range w.rig.Targets {
		out, err := h.Sh(w.t.Context(), "readlink /run/current-system")
		if err != nil {
			w.t.Fatal(err)
		}
		name := strings.TrimPrefix(strings.TrimSpace(out)[len("/nix/store/")+33:], "nixos-system-")
		name, _, _ = strings.Cut(name, "-25.11")
		all = append(all, name)
	}
	return strings.Join(all, " ")
}

// variables writes the file of variables of the example.
func (w *world) variables(nodes map[string]map[string]any, toplevels map[string]string) {
	w.t.Helper()
	values := map[string]any{"nodes": nodes}
	if toplevels != nil {
		values["toplevels"] = toplevels
	}
	text, err := json.Marshal(values)
	if err != nil {
		w.t.Fatal(err)
	}
	if err := w.rig.Deployer.WriteFile(w.t.Context(), infrastructure+"/zz.auto.tfvars.json", text, 0o644); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) want(what string, got, want any) {
	w.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		w.t.Errorf("%s: %v, want %v", what, got, want)
	}
}

// namesVariable reports whether an output names one of our variables, other than at the start of a command to paste,
// or in the hint about running deploy-ssh by hand.
func namesVariable(out string) bool {
	allowed := strings.NewReplacer("  DEPLOY_SSH_OVERLAY='", "", "  values in DEPLOY_SSH_OVERLAY.", "")
	return strings.Contains(allowed.Replace(out), "DEPLOY_SSH_")
}

func TestOpenTofu(t *testing.T) {
	w := newWorld(t)
	if out, code := w.tofu("fmt -check -recursive -diff " + project); code != 0 {
		t.Errorf("tofu fmt:\n%s", out)
	}
	if out, code := w.tofu("init -no-color"); code != 0 {
		t.Fatalf("tofu init:\n%s", out)
	}
	nodes := map[string]map[string]any{"n1": {"host": "n1"}, "n2": {"host": "n2"}}
	w.variables(nodes, nil)

	// Both hosts, at once: their first keys go to one file.
	w.sh("cd " + infrastructure + " && ./toplevels.sh " + rigworld.Flake)
	out, calls := w.apply(0, "")
	w.want("calls", calls, "[n1 n2]")
	w.want("the hosts run", w.runs(), "n1-two n2-two")
	if strings.Count(out, "switched") < 2 {
		t.Errorf("the output does not say that both were switched:\n%s", out)
	}
	for _, name := range []string{"n1", "n2"} {
		w.sh("ssh-keygen -F " + name + " -f /root/.local/state/deploy-ssh/known_hosts")
	}

	// Nothing has changed.
	out, calls = w.apply(0, "")
	w.want("calls", calls, "[]")
	if !strings.Contains(out, "No changes") {
		t.Errorf("not everything is as it was:\n%s", out)
	}

	// One system changes. A flag that would select no node, after a run without failures, doesn't keep it from its host.
	w.sh(`printf 'module "node" {\n  flags = ["--settle-time", "2s", "--retry-failed"]\n}\n' >` + infrastructure + "/flags_override.tf")
	var written struct{ Toplevels map[string]string }
	if err := json.Unmarshal([]byte(w.sh("cat "+infrastructure+"/toplevels.auto.tfvars.json")), &written); err != nil {
		t.Fatal(err)
	}
	toplevels := written.Toplevels
	built := func(attribute string) string {
		return w.sh("cd " + rigworld.Flake + " && nix build --print-out-paths --out-link /root/kept-" + attribute[:3] + " '.#" + attribute + ".config.system.build.toplevel'")
	}
	two := toplevels["n2"]
	toplevels["n2"] = built("one.nixosConfigurations.n2")
	w.variables(nodes, toplevels)
	_, calls = w.apply(0, "")
	w.want("calls", calls, "[n2]")
	w.want("the hosts run", w.runs(), "n1-two n2-one")
	w.sh("rm " + infrastructure + "/flags_override.tf")

	// A setting changes: a call, and a host that is as wanted already.
	nodes["n1"]["options"] = []string{"ConnectTimeout=9"}
	w.variables(nodes, toplevels)
	out, calls = w.apply(0, "")
	w.want("calls", calls, "[n1]")
	if !strings.Contains(out, "unchanged") {
		t.Errorf("the host was not found as wanted:\n%s", out)
	}

	// One fails, and the other is deployed all the same.
	good := toplevels["n1"]
	toplevels["n1"], toplevels["n2"] = built("bad"), two
	w.variables(nodes, toplevels)
	out, calls = w.apply(1, "")
	w.want("calls", calls, "[n1 n2]")
	w.want("n2 runs", strings.Fields(w.runs())[1], "n2-two")
	for _, words := range []string{`module.node["n1"]`, "activation-failed", "Failed to run activate script", "The activation failed.", "failed: n1", "  tofu apply\n"} {
		if !strings.Contains(out, words) {
			t.Errorf("the output of the failure lacks %q:\n%s", words, out)
		}
	}
	if namesVariable(out) || strings.Contains(out, "deploy-ssh apply --") {
		t.Errorf("the failure names a variable or a call of the module:\n%s", out)
	}
	// What failed is tried again although nothing changes, what went well is not.
	_, calls = w.apply(1, "")
	w.want("calls", calls, "[n1]")
	toplevels["n1"] = good
	w.variables(nodes, toplevels)
	_, calls = w.apply(0, "")
	w.want("calls", calls, "[n1]")
	w.want("the hosts run", w.runs(), "n1-two n2-two")

	// A host that shows another key than the pinned one gets no login.
	nodes["n1"]["host_key"] = w.rig.Host("n2").HostKey
	w.variables(nodes, toplevels)
	out, _ = w.apply(1, "")
	if !strings.Contains(out, "host-key-refused") || namesVariable(out) {
		t.Errorf("a foreign key:\n%s", out)
	}
	nodes["n1"]["host_key"] = w.rig.Host("n1").HostKey
	w.variables(nodes, toplevels)
	w.apply(0, "")

	// So does one that the operator's own map pins, where the module says nothing of keys.
	delete(nodes["n1"], "host_key")
	w.variables(nodes, toplevels)
	operators, err := json.Marshal(map[string]any{"nodes": map[string]any{"n1": map[string]string{"hostKey": w.rig.Host("n2").HostKey}}})
	if err != nil {
		t.Fatal(err)
	}
	w.environment = "DEPLOY_SSH_NODES='" + string(operators) + "'"
	out, _ = w.apply(1, "")
	if !strings.Contains(out, "host-key-refused") {
		t.Errorf("a key other than the one that the operator's map pins:\n%s", out)
	}
	w.environment = ""
	w.apply(0, "")

	// What makes no sense is refused while planning, or before any host.
	w.variables(nodes, map[string]string{"n1": "/etc/passwd", "n2": two})
	out, calls = w.apply(1, "")
	w.want("calls", calls, "[]")
	if !strings.Contains(out, "Wanted the store path of a built system") {
		t.Errorf("no store path:\n%s", out)
	}
	w.variables(nodes, map[string]string{"n1": "/nix/store/11111111111111111111111111111111-nixos-system-x", "n2": two})
	out, _ = w.apply(1, "")
	if !strings.Contains(out, "this machine's store does not have it") {
		t.Errorf("a path that isn't there:\n%s", out)
	}

	// An interrupt, as from a terminal, in the middle of a switch: that goes on, and the
	// next apply finds it or its result.
	w.variables(nodes, map[string]string{"n1": built("slow"), "n2": two})
	cut := w.sh(`cd ` + infrastructure + ` && export PATH=/root/bin:$PATH TF_CLI_CONFIG_FILE=/dev/null
setsid env --default-signal=INT tofu apply -auto-approve -no-color >/root/cut 2>&1 & tofu=$!
await 'grep "takes its time: 2" /root/cut'
kill -INT -$tofu; wait $tofu; echo "exit code $?"; cat /root/cut`)
	if strings.HasPrefix(cut, "exit code 0") || !strings.Contains(cut, "takes its time: 2") || strings.Contains(cut, "switched") {
		t.Errorf("not interrupted in the middle:\n%s", cut)
	}
	out, calls = w.apply(0, "")
	if !strings.Contains(out, "switched") && !strings.Contains(out, "unchanged") {
		t.Errorf("after the interrupt:\n%s", out)
	}
	w.want("calls", calls, "[n1]")
	w.want("the hosts run", w.runs(), "n1-slow n2-two")

	// Many at once, all on one host under names of their own: each key is saved whole.
	many, same := map[string]map[string]any{}, map[string]string{}
	for i := range 8 {
		name := fmt.Sprint("k", i)
		many[name] = map[string]any{"host": "n2", "options": []string{"HostKeyAlias=" + name}}
		same[name] = two
	}
	w.variables(many, same)
	out, calls = w.apply(0, "-parallelism=8")
	w.want("calls", len(calls), 8)
	for name := range many {
		w.sh("ssh-keygen -F " + name + " -f /root/.local/state/deploy-ssh/known_hosts")
	}
	if strings.Count(out, "unchanged") < 8 {
		t.Errorf("not all were unchanged:\n%s", out)
	}

	// The end of the management is not the end of the host's system.
	w.sh("rm -f /root/calls")
	if out, code := w.tofu("destroy -auto-approve -no-color"); code != 0 {
		t.Errorf("tofu destroy:\n%s", out)
	}
	w.want("calls", w.sh("cat /root/calls 2>/dev/null; true"), "")
	w.want("the hosts run", w.runs(), "n1-slow n2-two")
	if left := w.sh("ls -d /tmp/deploy-ssh.* 2>/dev/null; true"); left != "" {
		t.Errorf("left on the deployer: %s", left)
	}
}

// A cloud provider returns an address before sshd listens there, and cloud-init may install the login key later still.
func TestNewMachine(t *testing.T) {
	w := newWorld(t)
	run, host := rigworld.Script(t, w.rig.Deployer, infrastructure), rigworld.Script(t, w.rig.Host("n1"), "/root")
	wait := func(value string) {
		run(0, `printf 'module "node" {\n  wait = "`+value+`"\n}\n' >wait_override.tf`)
	}
	if out, code := w.tofu("init -no-color"); code != 0 {
		t.Fatalf("tofu init:\n%s", out)
	}
	w.variables(map[string]map[string]any{"n1": {"host": "n1", "host_key": w.rig.Host("n1").HostKey}}, nil)
	run(0, "./toplevels.sh "+rigworld.Flake)
	host(0, "systemctl stop ssh; mv .ssh/authorized_keys .ssh/later")

	for value, words := range map[string]string{"soon": "Expected a duration", "0": "unreachable", "1s": "gave up after waiting 1s"} {
		wait(value)
		if out, _ := w.apply(1, ""); !strings.Contains(out, words) {
			t.Errorf("wait = %q: the output lacks %q:\n%s", value, words, out)
		}
	}

	run(0, `rm wait_override.tf; export PATH=/root/bin:$PATH TF_CLI_CONFIG_FILE=/dev/null
setsid sh -c 'tofu apply -auto-approve -no-color; echo $? >/root/code' >/root/log 2>&1 </dev/null &
await 'grep -q "be reached yet" /root/log'`)
	host(0, "systemctl start ssh")
	run(0, `await 'grep -q "install the login key" /root/log'`)
	host(0, "mv .ssh/later .ssh/authorized_keys")
	t.Log(run(0, "await '[ -s /root/code ]'; cat /root/log; exit $(cat /root/code)", "switched"))
	w.want("the hosts run", w.runs(), "n1-two first")

	// The time to wait is no reason to deploy.
	wait("10m")
	_, calls := w.apply(0, "")
	w.want("calls", calls, "[]")
}
