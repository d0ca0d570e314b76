package tofu

import (
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// failingFlake knows neither the host's address nor its login. The file version names the system, and "bad" has a unit that fails.
const failingFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      version = builtins.readFile ./version;
    in
    {
      first = toplevels.mkToplevel { name = "first"; };
      bad = toplevels.mkToplevel { name = "worse"; faults.unit = "fails"; };
      nodes.web = {
        host = "not-yet.invalid";
        toplevel = toplevels.mkToplevel { name = version; faults = if version == "bad" then { unit = "fails"; } else { }; };
      };
    };
}
`

// offered returns the command with this label in the output of tofu apply.
func offered(t *testing.T, out, label string) string {
	t.Helper()
	found := regexp.MustCompile(`(?m)\(local-exec\): +` + label + `  +(.*)$`).FindStringSubmatch(out)
	if found == nil {
		t.Fatalf("no command has the label %q:\n%s", label, out)
	}
	return found[1]
}

func TestAfterAFailure(t *testing.T) {
	w := startWorld(t, failingFlake, "n1")
	w.installProviders()
	host := rigworld.Script(t, w.rig.Host("n1"), "/root")
	host(0, `useradd -m ann; echo "ann ALL=(ALL) NOPASSWD: ALL" >/etc/sudoers.d/ann; mv .ssh ~ann; chown -R ann ~ann/.ssh`)
	inputs := `
  name     = "web"
  host     = "n1"
  user     = "ann"
  elevate  = "sudo"
  host_key = "` + strings.TrimSpace(w.rig.Host("n1").HostKey) + `\n"
  program  = "/root/bin/deploy-ssh"
`
	configure := func(folder, source, input string) func(int, string, ...string) string {
		text := "module \"web\" {\n  source = \"" + source + "\"\n  " + input + inputs + "}\n"
		if err := w.rig.Deployer.WriteFile(t.Context(), folder+"/main.tf", []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		run := rigworld.Script(t, w.rig.Deployer, folder)
		run(0, initialise)
		return run
	}
	pasteCommands := func(run func(int, string, ...string) string) {
		out := run(1, apply, "degraded", "retry +tofu apply")
		run(0, offered(t, out, "inspect"), `\.service`)
		back := offered(t, out, "roll back")
		run(1, strings.Replace(back, strings.Fields(w.rig.Host("n1").HostKey)[1], otherHostKey, 1), "host-key-refused")
		run(0, "rm /root/calls; "+back+"; cat /root/calls", "(?m)^rollback")
		w.want("the host runs", w.runs(), "good")
	}

	w.sh("cd " + rigworld.Flake + "; printf good >version; git init -q; git add .")
	run := configure(rigworld.Flake+"/infra", "../../.."+project+"/tofu/flake", `flake = "..#web"`)
	run(0, "tofu fmt -check -recursive -diff "+project+"/tofu; "+apply)

	t.Log("a change of the resource that names the node plans no deploy")
	run(0, `echo 'resource "terraform_data" "machine" { input = { name = "web", size = 1 } }' >machine.tf
		echo 'module "web" { name = terraform_data.machine.input.name }' >name_override.tf; `+apply)
	run(2, "sed -i s/1/2/ machine.tf; "+plan, "0 to add, 1 to change, 0 to destroy")
	run(0, "rm machine.tf name_override.tf; "+apply)

	t.Log("the offered commands work in OpenTofu's folder, with the pinned key")
	run(0, "printf bad >../version")
	pasteCommands(run)

	t.Log("so do those of the module for store paths")
	worse := w.sh("nix build --print-out-paths --out-link /root/worse " + rigworld.Flake + "#bad")
	pasteCommands(configure("/root/paths", "../project/tofu", `toplevel = "`+worse+`"`))

	t.Log("without its node or its flake, a plan fails and a destroy works")
	run(0, "cp terraform.tfstate saved; sed -i s/nodes.web/nodes.db/ ../flake.nix")
	t.Log(run(1, plan, `can't\s+plan\s+the\s+node\s+web`, `selects\s+no\s+node`))
	run(1, apply, `selects\s+no\s+node`)
	run(0, apply+" -destroy", "1 destroyed")
	run(1, "cp saved terraform.tfstate; mv ../flake.nix ../gone.nix; "+plan)
	run(0, apply+" -destroy", "1 destroyed")
	w.want("the host runs", w.runs(), "good")
}

// otherHostKey is the key of no host.
const otherHostKey = "AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
