package scenario_test

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
	"github.com/deploy-ssh/deploy-ssh/tests/screenshot"
)

var updatePictures = flag.Bool("update-pictures", false, "rewrite docs/pictures")

// The new version of billing can't reach its database, and web2's shop gets a new folder without its data.
const picturesFlake = `{
  outputs = _:
    let
      toplevels = import ./toplevels { };
      build = import ./toplevels/build { inherit (toplevels.mkToplevel { name = "any"; }) system; };
      package = name: megabytes: start: build.run name (builtins.toFile "build.sh" ''
        mkdir -p $out/bin $out/lib
        echo "$start" >$out/bin/start
        seq 9999999 | head -c "$megabytes"MB >$out/lib/data
      '') { inherit megabytes start; };
      service = command: {
        wantedBy = [ "multi-user.target" ];
        text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh ${command}\n";
      };
      system = { billing, workers, data ? "/var/lib/shop" }: toplevels.mkToplevel {
        name = "web";
        label = "26.05";
        etc."billing.conf" = "workers = ${workers}\n";
        etc."shop.conf" = "data_dir = ${data}\n";
        units."billing.service" = service "${billing}/bin/start";
        units."shop.service" = service "${package "shop-2.3" 1 "true"}/bin/start --config /etc/shop.conf";
      };
      old = { billing = package "billing-1.4" 12 "true"; workers = "4"; };
      new = {
        billing = package "billing-1.5" 14 "echo could not connect to server: Connection refused; journalctl --sync; exit 1";
        workers = "8";
      };
    in {
      first = system old;
      nodes = { web1.toplevel = system new; web2.toplevel = system (old // { data = "/srv/shop"; }); };
    };
}`

// The README's pictures show what a terminal really shows after a plan and after a failed deploy.
func TestPictures(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22), rigworld.Target("web2", 22)}}, picturesFlake)
	deployer := rigworld.Script(t, r.Deployer, rigworld.Flake)
	// The notes about a first contact don't belong to an everyday deploy.
	deployer(0, "deploy-ssh exec -- true")
	deployer(0, "deploy-ssh exec web2 -- sh -c 'mkdir -p /var/lib/shop && echo 1 >/var/lib/shop/orders.db'")

	checkPicture(t, deployer, "plan", "deploy-ssh plan", verdict.ExitFailed)
	checkPicture(t, deployer, "failed-deploy", "deploy-ssh apply web1", verdict.ExitDegraded)
}

// Three nodes get a new setting, and db is already up to date.
const healthyFleetFlake = `{
  outputs = _:
    let
      system = workers: (import ./toplevels { }).mkToplevel { name = "shop"; label = "26.05"; etc."shop.conf" = "workers = ${workers}\n"; };
    in {
      first = system "4";
      nodes = { db.toplevel = system "4"; web1.toplevel = system "8"; web2.toplevel = system "8"; web3.toplevel = system "8"; };
    };
}`

func TestPicturesOfAHealthyFleet(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	var targets []rig.Target
	for _, name := range []string{"db", "web1", "web2", "web3"} {
		targets = append(targets, rigworld.Target(name, 22))
	}
	r, _ := rigworld.Start(t, rig.Config{Targets: targets}, healthyFleetFlake)
	deployer := rigworld.Script(t, r.Deployer, rigworld.Flake)
	deployer(0, "deploy-ssh exec -- true")
	checkPicture(t, deployer, "fleet", "deploy-ssh apply --all -p 10", 0)
}

// checkPicture runs a command in a terminal, and compares the final screen with the picture of that name.
func checkPicture(t *testing.T, deployer runner, name, command string, exitCode int) {
	t.Helper()
	const columns = 88
	output := deployer(exitCode, fmt.Sprintf("TERM=xterm LANG=C.UTF-8 script -qec 'stty cols %d rows 50; %s' /dev/null", columns, command))
	drawn, err := screenshot.SVG("$ \x1b[1m"+command+"\x1b[0m\r\n"+output, columns)
	if err != nil {
		t.Fatal(err)
	}
	path := "../../docs/pictures/" + name + ".svg"
	if *updatePictures {
		if err := os.WriteFile(path, []byte(drawn), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	committed, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(comparableLines(string(committed)), comparableLines(drawn)); diff != "" {
		t.Errorf("%s is out of date (-picture +program); make pictures draws it again:\n%s", path, diff)
	}
}

// measured matches durations and sizes.
var measured = regexp.MustCompile(`\b(\d+m ?)?[\d.]+(s|m| [kMG]?B)\b`)

// comparableLines are the lines of a picture without what differs from run to run, such as times and the widths of their columns.
func comparableLines(picture string) []string {
	picture = measured.ReplaceAllString(steady(picture), "N")
	return strings.Split(regexp.MustCompile(` +`).ReplaceAllString(picture, " "), "\n")
}
