package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

const twoConfigurations = `nixosConfigurations = let of = name: { options = { }; config.system.build.toplevel = system name { }; }; in
	{ web = of "web"; db = of "db"; };`

// says runs a command line that must contact no host, and checks its exit code and output.
func (f fleetOnPaper) says(t *testing.T, line string, wantCode int, patterns ...string) {
	t.Helper()
	code, stdout, stderr, contacted := f.run(t, nil, line)
	if code != wantCode || contacted {
		t.Errorf("%s: exit code %d, want %d; contacted a host: %v\n%s%s", line, code, wantCode, contacted, stdout, stderr)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(stdout + stderr) {
			t.Errorf("%s: %s is not in:\n%s%s", line, pattern, stdout, stderr)
		}
	}
}

func TestMapWithOnlyDefaults(t *testing.T) {
	f := newFleetOnPaper(t, `{ `+twoConfigurations+`
		nodes = { defaults = { ssh.user = "ops"; elevate = "doas"; after = [ { name = "answers"; check.run = "true"; } ]; }; rollout.canary = 1; };
		asks.rollout.ask = true;
		typo.defaults.ssh.usr = "ops";
		filtered = { defaults.ssh.user = "ops"; nodes = { }; };
	}`)
	f.env = append(f.env, "XDG_CACHE_HOME="+t.TempDir())
	for range 2 { // the second time from the cache
		f.says(t, "explain web", 0, `user +ops +\S+ defaults`, `doas`, `answers`, `canary`)
		f.says(t, "apply", 2, `name the nodes that you want, or pass --all`, `--all means: db, web`)
	}
	f.says(t, "apply --exclude db", 2, `pass --all`)
	f.says(t, "build --all", 0, `db +/`, `web +/`)
	f.says(t, "list .#typo", 2, `did you mean "user"`)
	f.says(t, "list .#asks", 0, `web`)
	f.says(t, "apply .#asks --yes", 2, `lists no nodes`, `--all`)
	f.says(t, "list .#filtered", 2, `there are no nodes`)
	newFleetOnPaper(t, `{ nodes.defaults.ssh.user = "ops"; }`).says(t, "list", 2, `there are no nodes`)
}

func TestDeploySettingsInTheEnvironment(t *testing.T) {
	f := newFleetOnPaper(t, `{ nodes = { defaults.deploy.settleTime = "1s"; web = node "web" // { deploy.confirmTimeout = "7m"; }; db = node "db"; }; }`)
	const nodes = `DEPLOY_SSH_NODES={"defaults":{"deploy":{"settleTime":"9s","confirmTimeout":"5m"}},"nodes":{"db":{"local":true,"deploy":{"autoRollback":true}}}} `
	f.says(t, nodes+"explain web", 0, `settleTime +9s +DEPLOY_SSH_NODES defaults.deploy`, `confirmTimeout +7m0s`, `autoRollback +false`)
	f.says(t, nodes+"explain db", 0, `confirmTimeout +5m0s +DEPLOY_SSH_NODES`, `autoRollback +true +DEPLOY_SSH_NODES nodes.db.deploy`)
	f.says(t, nodes+"list", 0, `db .*local`)
	f.says(t, `DEPLOY_SSH_NODES={"defaults":{"deploy":{"reboot":"soon"}}} list`, 2, `DEPLOY_SSH_NODES defaults.deploy.reboot`)
	f.says(t, `DEPLOY_SSH_NODES={"defaults":{"deploy":{"buildHost":"a/b"}}} list`, 2, `DEPLOY_SSH_NODES defaults.deploy.buildHost`)
}

func TestElevateFlag(t *testing.T) {
	f := newFleetOnPaper(t, `{ nodes.web = node "web" // { ssh.user = "ops"; elevate = "su"; }; }`)
	f.says(t, "explain --elevate doas", 0, `doas +--elevate`)
	f.says(t, "explain --elevate run0", 0, `run0 +--elevate`)
	f.says(t, "explain --elevate sudo --sudo", 0, `sudo +--sudo`)
	f.says(t, "explain --elevate none", 0, `elevate +- +--elevate`)
	f.says(t, "apply --elevate doas --sudo", 2, `--sudo conflicts with --elevate`)
	f.says(t, "apply --elevate pkexec", 2, `write sudo, doas`)
}

func TestLocalRefusesOtherMachines(t *testing.T) {
	f := newFleetOnPaper(t, `{ nodes = { not-this-one = node "a"; nor-this-one = node "b"; }; }`)
	f.says(t, "apply --local", 2, `this machine is called`, `nor-this-one, not-this-one`)
	for _, selection := range []string{"not-this-one", ".#not-this-one", "--on no*"} {
		f.says(t, "apply --local "+selection, 2, `this machine is not the node no.-this-one`)
	}
	for _, flag := range []string{"--all", "--combined", "--target-host web.invalid"} {
		f.says(t, "apply --local "+flag, 2, `--local can't be used with`)
	}
}

func TestLocalhostAsBuildHost(t *testing.T) {
	f := newFleetOnPaper(t, `rec {
		nodes.web = node "web";
		inMap.web = node "web" // { deploy.buildHost = "localhost"; };
		withUser = nodes // { defaults.ssh.user = "ops"; };
		withPort = nodes // { defaults.ssh.port = 2222; };
		withNode = nodes // { localhost = node "builder"; };
	}`)
	// This ssh reads configurations, but makes no connection.
	f.env = append(f.env, sshWithoutConnections(t, f.contacted))
	for _, tt := range []struct {
		args, config string
		here         bool
	}{
		{"--build-host localhost", "", true},
		{".#inMap", "", true},
		{".#withUser --build-host localhost", "Host *\nUser ann\nIdentityFile /key\n", true},
		{"--build-host ann@localhost", "", false},
		{".#withPort --build-host localhost", "", false},
		{".#withNode --build-host localhost", "", false},
		{"--build-host localhost", "Host localhost\nPort 31022\n", false},
		{"--build-host localhost", "Host localhost\nUser builder\n", false},
		{"--build-host localhost", "Host localhost\nHostName builder.invalid\n", false},
		{"--build-host localhost", "Host * !gate.invalid\nProxyJump gate.invalid\n", false},
	} {
		config := filepath.Join(t.TempDir(), "config")
		if err := os.WriteFile(config, []byte(tt.config), 0o600); err != nil {
			t.Fatal(err)
		}
		code, stdout, stderr, contacted := f.run(t, nil, "build web -F "+config+" "+tt.args)
		if (code == 0) != tt.here || contacted == tt.here {
			t.Errorf("%s with %q: exit code %d, tried ssh: %v\n%s%s", tt.args, tt.config, code, contacted, stdout, stderr)
		}
	}
}

// sshWithoutConnections returns a PATH whose ssh answers -G, and otherwise only creates a file and fails.
func sshWithoutConnections(t *testing.T, file string) string {
	dir := t.TempDir()
	script := "#!/bin/sh\nfor word; do case $word in -G | -V | -Q) PATH=${PATH#*:} exec ssh \"$@\" ;; esac; done\n: >" + file + "\nexit 255\n"
	if err := os.WriteFile(filepath.Join(dir, "ssh"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return "PATH=" + dir + ":" + os.Getenv("PATH")
}

func TestOnlyCheckAndExplainSayThatNamesAreAddresses(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	for _, settings := range []string{"", "nodes.rollout.canary = 1;"} {
		f := newFleetOnPaper(t, `{ `+twoConfigurations+settings+` }`)
		for _, line := range []string{"check", "explain web", "build web -v", "build web --json"} {
			f.says(t, line, 0, `using names as addresses: .*nixosConfigurations`)
		}
		for _, line := range []string{"build web", "explain web --target-host far.invalid"} {
			f.lacks(t, line, "as addresses")
		}
	}
}
