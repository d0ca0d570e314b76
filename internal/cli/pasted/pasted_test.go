package pasted_test

import (
	"io/fs"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/deploy-ssh/deploy-ssh/internal/cli"
	"github.com/deploy-ssh/deploy-ssh/internal/cli/pasted"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
)

var files = fstest.MapFS{"infra/flake.nix": {}, "fleet.nix": {Data: []byte("{ meta.nixpkgs = { }; }")}}

// nodes is a map in which only the node mapped has a user.
func nodes(args []string) []nodemap.Node {
	all := []nodemap.Node{{Name: "a"}, {Name: "b"}, {Name: "mapped", Origins: map[string]string{"ssh.user": "deployment.targetUser"}}}
	return slices.DeleteFunc(all, func(n nodemap.Node) bool {
		return !slices.ContainsFunc(args, func(arg string) bool { return arg == ".#"+n.Name })
	})
}

// translate returns the offer for words that were pasted on the machine laptop, without quotes in its command.
func translate(line pasted.Line, words string, env map[string]string) pasted.Offer {
	line.Args, line.Machine, line.Nodes = strings.Fields(words), "laptop", nodes
	line.Getenv = func(name string) string { return env[name] }
	line.ReadFile = func(name string) ([]byte, error) { return fs.ReadFile(files, strings.TrimPrefix(name, "./")) }
	offer := pasted.Translate(line, cli.Grammar(cli.Process{}))
	offer.Command = strings.ReplaceAll(offer.Command, "'", "")
	return offer
}

// In the wanted commands, % stands for the program.
func TestOffers(t *testing.T) {
	const asInConfig = "DEPLOY_SSH_USER=@ssh-config "
	for _, tt := range []struct{ line, want string }{
		// Verbs
		{"test web1 db -p 2", "% apply --goal test web1 db --parallel 2"},
		{"upload-keys --on @eu", "% secrets --on @eu"},
		{"machines update web", "% apply .#clan web"},
		{"machines list", "% list .#clan"},
		{"boot web --rollback", "% rollback --goal boot web"},
		{"dry-build web", "% build --dry-run web"},
		{"apply build web --dry-run", "% build --dry-run web"},
		{"apply switch web --dry-run", "% plan web"},
		{"apply test web --dry-run", "% plan web --goal test"},
		{"os boot -H web -n -a", "% plan --on web --local --goal boot"},
		{"os rollback -t 3", "% rollback --to 3 --local"},
		{"os switch -t", "% switch --show-trace --local"},

		// Flakes and files
		{"apply -f ops/hive.nix --on web", "% apply ops/hive.nix --on web"},
		{"apply -f fleet.nix", "% apply ./fleet.nix"},
		{"apply -f ops/flake.nix", "% apply ./ops"},
		{"switch -A web", "% switch web --local -- --file default.nix"},
		{"plan -I nixpkgs=/src -- --refresh", "% plan -- -I nixpkgs=/src --refresh"},
		{"exec --file a.nix -- uptime", ""},
		{"logs --file a.nix -f", "% logs --follow -- --file a.nix"},
		{"--fast boot --flake -c work", "% boot --flake . --specialisation work --local"},
		{"switch -F", "% switch --flake . --local"},
		{"switch -F ./infra", "% switch --flake ./infra --local"},
		{"switch web -F ssh.conf --no-net", "% switch web --ssh-config ssh.conf --offline"},
		{"dry-activate --flake .#", "% apply --goal dry-activate --flake . --local"},

		// Without a host, nixos-rebuild and nh mean this machine.
		{"switch --rollback", "% rollback --local"},
		{"test --flake .", "% apply --goal test --flake . --local"},
		{"test --flake .#laptop", "% apply --goal test --flake .#laptop --local"},
		{"test --flake .#web", "% apply --goal test --flake .#web --local"},
		{"os build .", "% build . --local"},
		{"dry-build --flake .", "% build --dry-run --flake . --local"},
		{"dry-build --flake .#web", "% build --dry-run --flake .#web"},
		{"build --evaluator streaming", "% build"},
		{"switch --all --keep-going", "% switch --all -- --keep-going"},
		{"switch --flake .#web --confirm-timeout 60", "% switch --flake .#web --confirm-timeout 60s"},

		// They log in as the ssh configuration says.
		{"test --flake .#a --target-host h --use-remote-sudo", asInConfig + "% apply --goal test --flake .#a --target-host h --sudo"},
		{"switch --flake .#a --target-host ann@h --build-host big -k", asInConfig + "% switch --flake .#a --target-host ann@h --build-host big -- --keep-going"},
		{"switch --flake .#mapped --target-host h -Q", asInConfig + `DEPLOY_SSH_OVERLAY={"nodes":{"mapped":{"user":"@ssh-config"}}} % switch --flake .#mapped --target-host h`},
		{"switch --flake .#a --fast --target-host ann@h -S -s", "% switch --flake .#a --target-host ann@h --ask-sudo-password --substitute-on-destination"},
		{"os switch . -H web --target-host h", asInConfig + "% switch . --target-host h --on web --sudo"},
		{"os switch . -H web --target-host root@h", "% switch . --target-host root@h --on web"},
		{"os switch . -H web --target-host ann@h -s work -d never", "% switch . --target-host ann@h --specialisation work --on web --sudo"},
		{"os boot .#a --target-host ssh://root@h --build-host ssh://ann@h", "% boot .#a --target-host ssh://root@h --build-host ann@h"},
		{"os boot .#a --target-host root@h --build-host ssh://ann@h:2222", ""},
		{"switch web --target-host h --keep-going", "% switch web --target-host h -- --keep-going"},

		// deploy-rs
		{"-sk .#web.system --auto-rollback false -- --impure", "% apply .#web.system --keep-result --auto-rollback=false -- --impure"},
		{".#a --confirm-timeout 60 --magic-rollback false", "% apply .#a --confirm-timeout 0"},
		{".#a --dry-activate --boot --magic-rollback true", "% apply .#a --goal dry-activate"},
		{".#a -k --remote-build --hostname h", "% apply .#a --build-on-target --target-host h"},
		{".#a --groups eu us -s", ""},
		{"--skip-checks --groups eu us", "% apply --groups eu,us --max-failures 0"},
		{"-s .", "% apply . --max-failures 0"},
		{"--targets .#a", "% apply .#a"},
		{"--targets .#b ../other#a --boot", "% apply .#b --goal boot && % apply ../other#a --goal boot"},
		{"--targets .#b .#a --ssh-user root", `DEPLOY_SSH_OVERLAY={"nodes":{"b":{"user":"root"}}} % apply .#b && DEPLOY_SSH_OVERLAY={"nodes":{"a":{"user":"root"}}} % apply .#a`},

		// A flag stays with its value.
		{"--color never apply --on @eu --nix-option substituters https://cache.invalid", "% apply --on @eu --option substituters=https://cache.invalid"},
		{"test web --reboot never", "% apply --goal test web --reboot=never"},
		{"switch web --no-net --auto-rollback unless-upgraded", "% switch web --offline --auto-rollback=unless-upgraded"},
		{"boot web --no-net --trial-boot required", "% boot web --offline --trial-boot=required"},
		{"apply --no-gzip --reboot web", "% apply web --compress none --reboot"},
		{"apply --no-gzip --keep-result boot", "% apply boot --compress none --keep-result"},
		{"test web --keep-result links", ""},
		{"rollback --no-net --run 20270104-120000", ""},
		{"apply --no-gzip --exclude db web", ""},
		{"switch --flake .#a --no-net --target-host --sudo", ""},
		{".#a -s --sudo doas", ""},

		// No command would mean the same, or be safe to print.
		{"--targets .#a .#b --groups eu", ""},
		{"--targets .#a .#unknown --ssh-user ann", ""},
		{".#a --profile-user ann", ""},
		{"machines delete web", ""},
		{"status web --rollback", ""},
		{"switch web --rollback --dry-run", ""},
		{"--attr web", ""},
		{"switch --flake . --attr web", ""},
		{"test web --option access-tokens secret", ""},
		{"switch web --rollback --password secret", ""},
		{"", ""},
	} {
		if got, want := translate(pasted.Line{}, tt.line, nil).Command, strings.ReplaceAll(tt.want, "%", "deploy-ssh"); got != want {
			t.Errorf("%s\n got %s\nwant %s", tt.line, got, want)
		}
	}
}

func TestWhatTheRunHasFoundOut(t *testing.T) {
	for _, tt := range []struct {
		line        pasted.Line
		words, want string
	}{
		{pasted.Line{MapOf: peers.DeployRS}, "", "deploy-ssh apply --max-failures 0"},
		{pasted.Line{MapOf: peers.DeployRS}, ". --on web", "deploy-ssh apply . --on web"},
		{pasted.Line{MapOf: peers.Colmena}, ". -v", "deploy-ssh apply . --verbose"},
		{pasted.Line{KeysIsGoal: true}, "apply keys --on web", "deploy-ssh secrets --on web"},
		{pasted.Line{Also: []string{"--on", "a"}}, "switch --target-host h", "deploy-ssh switch --target-host h --on a"},
		{pasted.Line{Also: []string{"--on", "a"}}, "switch --target-host h --fast", "DEPLOY_SSH_USER=@ssh-config deploy-ssh switch --target-host h --on a"},
	} {
		if got := translate(tt.line, tt.words, nil).Command; got != tt.want {
			t.Errorf("%s\n got %s\nwant %s", tt.words, got, tt.want)
		}
	}
}

func TestVariablesOfOffers(t *testing.T) {
	const rebuild, ours = "test --flake .#a --target-host ann@h", "deploy-ssh apply --goal test --flake .#a --target-host ann@h"
	for _, tt := range []struct{ name, value, line, want, note string }{
		{"NIX_SSHOPTS", "-p 2222", rebuild, "NIX_SSHOPTS=-p 2222 " + ours, ""},
		{"NIX_SSHOPTS", "-oPort=2 -l bob -i /key", rebuild, "NIX_SSHOPTS=-oPort=2 -l bob -i /key " + ours, ""},
		{"NIX_SSHOPTS", "-p 2222 -J jump", rebuild, ours, "keep NIX_SSHOPTS set"},
		{"NIX_SSHOPTS", "-p 2222 -o ControlPath=/x", rebuild, ours, "keep NIX_SSHOPTS set"},
		{"NIX_SSHOPTS", "-o ProxyCommand=pass hunter2", rebuild, ours, "keep NIX_SSHOPTS set"},
		{"NIX_SSHOPTS", "-p 2222", "test web", "deploy-ssh apply --goal test web", ""},
		{"NIX_SSHOPTS", "-p 2222", rebuild + " --build-host bob@h", "NIX_SSHOPTS=-p 2222 " + ours + " --build-host bob@h", ""},
		{"NIX_SSHOPTS", "-p 2222", rebuild + " --build-host bob@big", "", "another build host"},
		{"NH_SSHOPTS", "-p 2222", "os boot .#a --target-host root@h", "NIX_SSHOPTS=-p 2222 deploy-ssh boot .#a --target-host root@h", ""},
		{"NH_SSHOPTS", "-J jump", "os boot .#a --target-host root@h", "", "NH_SSHOPTS"},
		{"NH_SSHOPTS", "-p 2222", rebuild, ours, ""},
		{"NH_FLAKE", "/src", "os switch", "deploy-ssh switch /src --local", ""},
		{"DEPLOY_SSH_USER", "bob", "test --flake .#a --target-host h", "deploy-ssh apply --goal test --flake .#a --target-host h", "keep DEPLOY_SSH_USER set"},
		{"DEPLOY_SSH_OVERLAY", "{}", ".#a --ssh-user ann", "", "already set"},
		{"SSH_CONFIG_FILE", "ssh.conf", "apply --no-gzip", "deploy-ssh apply --compress none", "keep SSH_CONFIG_FILE set"},
	} {
		offer := translate(pasted.Line{}, tt.line, map[string]string{tt.name: tt.value})
		notes := strings.Join(offer.Notes, "\n")
		if offer.Command != tt.want || !strings.Contains(notes, tt.note) || (notes == "") != (tt.note == "") {
			t.Errorf("%s=%q %s\n got %s, with %q\nwant %s, with %q", tt.name, tt.value, tt.line, offer.Command, notes, tt.want, tt.note)
		}
	}
}
