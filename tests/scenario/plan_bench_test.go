package scenario_test

import (
	"flag"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

var otherProgram = flag.String("other", "", "another binary of the program, with which BenchmarkPlan compares")

// Each system has 200 units with a script and 200 files in /etc. An edit changes one of each, and an update the hashes in all.
const planBenchFlake = `{ outputs = { self }:
  let
    toplevels = import ./toplevels { };
    many = make: builtins.listToAttrs (builtins.genList (i: make (toString i)) 200);
    system = version: word: let tool = builtins.toFile "tool-${version}" "tool\n"; in toplevels.mkToplevel {
      name = "bench";
      units = many (i: { name = "u${i}.service"; value.text = "[Service]\nExecStart=/bin/sh ${builtins.toFile "start${i}.sh" "cat ${tool} ${if i == "0" then word else i}\n"}\n"; });
      etc = many (i: { name = "f${i}.conf"; value.source = builtins.toFile "f${i}.conf" (builtins.concatStringsSep "" (builtins.genList (_: "path ${tool}\n") 20) + (if i == "0" then word else i)); });
    };
    nodes = toplevel: map (name: { inherit name toplevel; host = name; }) [ "web1" "web2" ];
  in { first = system "1.0" "one"; edit = nodes (system "1.0" "two"); update = nodes (system "1.1" "two"); };
}`

// BenchmarkPlan measures plans with diffs. With -other BINARY, both take turns, and it reports the ratio of their times.
func BenchmarkPlan(b *testing.B) {
	r := rigworld.StartDeployer(b, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22), rigworld.Target("web2", 22)}}, planBenchFlake)
	must := func(err error) {
		if b.Helper(); err != nil {
			b.Fatal(err)
		}
	}
	first, err := rigworld.BuildToplevel(b.Context(), r, ".#first")
	must(err)
	must(rigworld.Install(b.Context(), r, first, r.Targets...))
	if *otherProgram != "" {
		binary, err := os.ReadFile(*otherProgram)
		must(err)
		must(r.Deployer.WriteFile(b.Context(), "/usr/local/bin/other", binary, 0o755))
	}
	for _, change := range []string{"edit", "update"} {
		b.Run(change, func(b *testing.B) {
			plan := func(command, want string) time.Duration {
				began := time.Now()
				out, err := r.Deployer.Sh(b.Context(), "cd "+rigworld.Flake+" && "+command+" .#"+change)
				if err != nil || !strings.Contains(out, want) {
					b.Fatalf("%s: %v\n%s", command, err, out)
				}
				return time.Since(began)
			}
			turn := func() (ours, theirs time.Duration) {
				if ours = plan("deploy-ssh plan --diff", "+two"); *otherProgram != "" {
					theirs = plan("other plan --diff", "+two")
				}
				return ours, theirs
			}
			turn() // builds, and keeps the evaluations
			var ours, theirs time.Duration
			for b.Loop() {
				a, other := turn()
				ours, theirs = ours+a, theirs+other
			}
			if b.ReportMetric(float64(ours)/float64(b.N), "ns/op"); theirs > 0 {
				b.ReportMetric(float64(theirs)/float64(b.N), "other-ns/op")
				b.ReportMetric(float64(ours)/float64(theirs), "ratio")
			}
		})
	}
}
