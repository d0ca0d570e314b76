package scenario_test

import (
	_ "embed"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

//go:embed testdata/homes.nix
var homesFlake string

// home-manager moves and deletes profile links itself, and a home can run a specialisation.
func TestHomeManagerLinksAndSpecialisations(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r := rigworld.StartDeployer(t, rig.Config{Targets: []rig.Target{{Name: "debian"}}}, homesFlake)
	if err := r.Host("debian").PoseAsDebian(t.Context(), false); err != nil {
		t.Fatal(err)
	}
	run, host := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("debian"), "/home/alice")
	const (
		profiles = "/home/alice/.local/state/nix/profiles/"
		dark     = profiles + "home-manager/specialisation/dark/activate"
		asAlice  = "runuser -u alice -- env USER=alice HOME=/home/alice "
		settled  = "deploy-ssh status; deploy-ssh apply"
	)
	host(0, asAlice+"mkdir -p "+profiles+"; install -d -o alice /nix/var/nix/profiles/per-user/alice")

	t.Log("profilePath names a link that home-manager deletes")
	run(0, `printf one >version; echo '$PROFILE/activate' >script; deploy-ssh apply`, `debian.home +\S+ +none → 1`)

	t.Log("a specialisation is up to date, whether or not its activation has moved the link")
	host(0, asAlice+dark+" --driver-version 1")
	run(0, settled, "specialisation dark", "debian +unchanged")
	host(0, asAlice+profiles+"home-manager/activate; "+asAlice+dark+"; readlink "+profiles+"home-manager", "^home-manager-2-link\n$")
	run(0, settled, "specialisation dark", "debian +unchanged")
	host(0, "cat active", "^one-dark\n$")

	t.Log("an update and its rollback keep the specialisation")
	run(0, "printf two >version; deploy-ssh apply", `keeps\s+its\s+specialisation`)
	host(0, "cat active", "^two-dark\n$")
	run(1, "printf fails >version; deploy-ssh apply", `debian +(returned|rolled.back)`)
	host(0, "cat active", "^two-dark\n$")

	t.Log("with a custom activation the link stays at deploy-rs's wrapper")
	run(0, `printf three >version; echo 'BACKUP=old $PROFILE/activate' >script; deploy-ssh apply`, `3 → 4`)
	run(0, settled, "debian +unchanged")
	run(1, "printf fails >version; deploy-ssh apply", `debian +(returned|rolled.back)`)
	host(0, "cat active; ls "+profiles+" | tail -n 1", "^three-dark\nhome-manager-4-link\n$")
	run(0, "deploy-ssh rollback --to 2")
	run(0, "printf plain >version; deploy-ssh apply", `no\s+longer\s+runs\s+the\s+specialisation`)
	host(0, "cat active", "^plain\n$")

	t.Log("records that a power cut has emptied prove nothing")
	for _, file := range []string{"result", "run"} {
		host(0, "truncate -s 0 "+profiles+".deploy-ssh/home-manager/*."+file)
		run(7, "deploy-ssh status", "debian +broken")
		run(0, "deploy-ssh apply; deploy-ssh status")
	}

	t.Log("a failed activation is followed by a test login too")
	run(1, "printf locks >version; deploy-ssh apply --json", `"verdict":"no-login"`, "exit status 3")
}
