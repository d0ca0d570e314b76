package tofu

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// These commands run in the folder infra of the flake's repository.
const (
	initialise = "tofu init -no-color -plugin-dir=/root/plugins"
	apply      = "tofu apply -auto-approve -no-color"
	plan       = "tofu plan -detailed-exitcode -no-color"
	commit     = "git add -A && git commit -qm edit"
)

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func (w *world) installProviders() {
	if err := w.rig.Deployer.CopyTree(w.t.Context(), os.DirFS(os.Getenv("TOFU_PLUGINS")), "/root/plugins"); err != nil {
		w.t.Fatalf("TOFU_PLUGINS must name the folder with the providers, see with-tofu.sh: %v", err)
	}
}

// newFlakeWorld lays out a repository as the guide does, with this configuration, which takes the module from a git URL.
func newFlakeWorld(t *testing.T, configuration string, hosts ...string) (*world, func(int, string, ...string) string) {
	w := startWorld(t, read(t, "tests/tofu/testdata/flake.nix"), hosts...)
	w.installProviders()
	for name, text := range map[string]string{
		"infra/main.tf": strings.ReplaceAll(configuration, "../../tofu/flake", "git::file://"+project+"//tofu/flake"),
		"shapes.nix":    read(t, "internal/cli/testdata/othertools/shapes.nix"),
		"versions/n1":   "one", "versions/n2": "one", "versions/n3": "one",
	} {
		if err := w.rig.Deployer.WriteFile(t.Context(), rigworld.Flake+"/"+name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	run := rigworld.Script(t, w.rig.Deployer, rigworld.Flake+"/infra")
	run(0, `git config --global user.name test; git config --global user.email test@example.org
		cd `+project+`; git init -q; `+commit)
	run(0, "cd ..; export TF_CLI_ARGS_init=-plugin-dir=/root/plugins\n"+setUpOfGuide(t))
	return w, run
}

// setUpOfGuide returns the guide's commands before its first tofu apply.
func setUpOfGuide(t *testing.T) string {
	block := regexp.MustCompile(`(?s)run by: TestFlake -->\n\S+(.*?)\$ tofu apply`).FindStringSubmatch(read(t, "docs/automation.md"))
	if block == nil {
		t.Fatal("the guide has no commands for TestFlake")
	}
	return strings.ReplaceAll(block[1], "\n$ ", "\n")
}

// deployed returns the nodes for which the output of tofu apply has a deploy.
func deployed(out string) (nodes []string) {
	for _, found := range regexp.MustCompile(`Executing: .*"--on=(\w+)"`).FindAllStringSubmatch(out, -1) {
		nodes = append(nodes, found[1])
	}
	slices.Sort(nodes)
	return nodes
}

func TestFlake(t *testing.T) {
	w, run := newFlakeWorld(t, read(t, "examples/opentofu/main.tf"), "n1", "n2", "n3")
	n1, n2 := rigworld.Script(t, w.rig.Host("n1"), "/root"), rigworld.Script(t, w.rig.Host("n2"), "/root")
	input := func(line string) string { return `echo 'module "node" { ` + line + ` }' >input_override.tf; ` }
	run(0, `echo '{"flake": "..", "hosts": {"n1": "n1", "n2": "n2", "n3": "n3"}}' >terraform.tfvars.json; `+commit)

	t.Log("a plan needs no machine, secret or build")
	run(0, `echo 'resource "terraform_data" "machine" { input = "n1" }' >machine.tf`)
	run(2, input("host = terraform_data.machine.output")+plan, "nixos-system-n1-one", "4 to add")
	run(0, "rm machine.tf input_override.tf; [ ! -e /root/.local/state/deploy-ssh/known_hosts ]; ! ls -d /nix/store/*-system-n?-one*/")

	t.Log("of three nodes at once, one fails its health check and rolls back")
	run(0, "umask 077; echo made-up-value >/root/token")
	run(1, "printf bad >../versions/n2; "+commit+"; "+apply, `module.node\["n2"\]`, "healthy", "retry +tofu apply", "flags go in the module")
	w.want("the hosts run", w.runs(), "n1-one first n3-one")
	n1(0, "cat /run/deploy-ssh-secrets/token", "made-up-value")
	run(0, "! ls -d /nix/store/*-system-n1-one*/") // its host has built it
	run(1, `grep -e made-up-value -e "$(sha256sum </root/token | cut -c1-16)" terraform.tfstate`)

	t.Log("only that one is tried again, and fails while it is offline")
	n2(0, "systemctl stop ssh")
	w.want("deploys", deployed(run(1, input(`wait = "0"`)+apply, "unreachable")), "[n2]")
	n2(0, "systemctl start ssh")
	w.want("deploys", deployed(run(0, "rm input_override.tf; printf two >../versions/n2; "+commit+"; "+apply)), "[n2]")

	t.Log("the README, a plain value and a colleague's checkout plan nothing")
	run(0, "echo text >../README; echo other-value >/root/token; "+commit+"; "+plan)
	run(0, "git clone -q .. /srv/colleague; cp terraform.tfstate /srv/colleague/infra; cd /srv/colleague/infra; "+initialise+"; HOME=$(mktemp -d) "+plan)
	run(2, input(`triggers = { token = 2 }`)+plan, "3 to add")

	t.Log("bad input fails the plan")
	run(1, input(`host = ""`)+plan, "The host is empty")
	run(1, input(`flags = ["--ask"]`)+plan, "Remove --ask")
	run(1, input(`flags = ["--skip-offline"]`)+plan, "never try again")
	run(1, "rm input_override.tf; git rm -q ../versions/n3; "+plan, `node\s+n3\s+does\s+not\s+evaluate`, "versions/n3")

	t.Log("a saved plan deploys only the nodes that are still as planned")
	run(2, "git reset -q --hard; printf two | tee ../versions/n1 >../versions/n3; "+plan+" -out=saved.tfplan")
	run(1, "printf kernel >../versions/n3; "+commit+"; "+apply+" saved.tfplan", "n3 has changed since the plan")
	w.want("the hosts run", w.runs(), "n1-two n2-two n3-one")

	t.Log("the advice for a new kernel works")
	out := run(0, apply)
	advice := regexp.MustCompile(`(?m)^(\S+) \(local-exec\): .*(--reboot=needed).*-replace`).FindStringSubmatch(out)
	if advice == nil {
		t.Fatalf("no advice:\n%s", out)
	}
	w.want("deploys", deployed(run(0, input(`flags = ["`+advice[2]+`"]`)+apply+" -replace='"+advice[1]+"'")), "[n3]")
	rigworld.Script(t, w.rig.Host("n3"), "/")(0, "readlink /run/booted-system", "n3-kernel")

	w.want("deploys", deployed(run(0, apply+" -destroy")), "[]")
	w.want("the hosts run", w.runs(), "n1-two n2-two n3-kernel")
}

func TestValuesAndOtherMaps(t *testing.T) {
	w, run := newFlakeWorld(t, read(t, "tests/tofu/testdata/values.tf"), "n1")
	host := rigworld.Script(t, w.rig.Host("n1"), "/run/current-system/etc")
	run(0, "echo '{}' >../tofu.json; git add ../tofu.json; umask 077; echo made-up-value >/root/token")

	t.Log("a value reaches the host in the apply that writes it")
	for _, address := range []string{"192.0.2.2", "192.0.2.1"} {
		run(0, apply+" -var address="+address, "will be read during apply")
		host(0, "cat tofu.json", address)
	}
	run(0, plan+"; "+commit+"; "+plan)

	t.Log("plain configurations, and a hive whose node has no address")
	for _, output := range []string{"nixosConfigurations", "otherHive"} {
		run(0, "export TF_VAR_flake=..#"+output+"; printf "+output+" >../versions/n1; "+apply+"; "+plan)
		w.want("the host runs", w.runs(), "n1-"+output)
	}
	host(0, "cat /run/keys/token", "made-up-value")
}

func TestModulesHaveTheSameInputs(t *testing.T) {
	inputs := func(module, own string) []string {
		all := regexp.MustCompile(`(?m)^variable "\w+"`).FindAllString(read(t, module+"/variables.tf"), -1)
		return slices.DeleteFunc(all, func(line string) bool { return line == `variable "`+own+`"` })
	}
	if paths, flakes := inputs("tofu", "toplevel"), inputs("tofu/flake", "flake"); len(paths) == 0 || !slices.Equal(paths, flakes) {
		t.Errorf("the inputs differ:\n%q\n%q", paths, flakes)
	}
}
