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
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
	"github.com/deploy-ssh/deploy-ssh/tests/screenshot"
)

var updatePictures = flag.Bool("update-pictures", false, "rewrite docs/pictures")

// The new version of billing can't reach its database, and web2's new firewall lacks the port of SSH.
const picturesFlake = `{
  outputs = _:
    let
      toplevels = import ./toplevels { };
      system = { version, workers, start, ports ? [ 22 443 ] }: toplevels.mkToplevel {
        name = "web";
        label = "26.05";
        etc."billing.conf" = "workers = ${workers}\n";
        units."firewall.service" = (` + standInFirewall + `) ports;
        units."billing.service" = {
          wantedBy = [ "multi-user.target" ];
          text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh ${builtins.toFile "billing-${version}" start}\n";
        };
      };
      new = { version = "1.5"; workers = "8"; start = "echo could not connect to server: Connection refused; journalctl --sync; exit 1"; };
    in {
      first = system { version = "1.4"; workers = "4"; start = "true"; };
      nodes = { web1.toplevel = system new; web2.toplevel = system (new // { ports = [ 443 ]; }); };
    };
}`

// The README's pictures show what a terminal really shows after a plan and after a failed deploy.
//
//test:slow
func TestPictures(t *testing.T) {
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22), rigworld.Target("web2", 22)}}, picturesFlake)
	deployer := rigworld.Script(t, r.Deployer, rigworld.Flake)
	// The notes about a first contact don't belong to an everyday deploy.
	deployer(0, "deploy-ssh exec -- true")

	const columns = 88
	for _, picture := range []struct {
		name, command string
		code          int
	}{
		{"plan", "deploy-ssh plan", 0},
		{"failed-deploy", "deploy-ssh apply web1", verdict.ExitDegraded},
	} {
		output := deployer(picture.code, fmt.Sprintf("TERM=xterm LANG=C.UTF-8 script -qec 'stty cols %d rows 50; %s' /dev/null", columns, picture.command))
		drawn, err := screenshot.SVG("$ \x1b[1m"+picture.command+"\x1b[0m\r\n"+output, columns)
		if err != nil {
			t.Fatal(err)
		}
		path := "../../docs/pictures/" + picture.name + ".svg"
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
}

// measured matches durations and sizes.
var measured = regexp.MustCompile(`\b(\d+m ?)?[\d.]+(s|m| [kMG]?B)\b`)

// comparableLines are the lines of a picture without what differs from run to run, such as times and the widths of their columns.
func comparableLines(picture string) []string {
	picture = measured.ReplaceAllString(steady(picture), "N")
	return strings.Split(regexp.MustCompile(` +`).ReplaceAllString(picture, " "), "\n")
}
