package scenario_test

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// dailyFlake gets the node map of the manual in the place of MAP.
const dailyFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      toplevel = toplevels.mkToplevel { name = "web"; etc.motd = import ./motd.nix; };
    in {
      first = toplevels.mkToplevel { name = "first"; };
      nixosConfigurations.web = { options = { }; config.system.build = { inherit toplevel; }; };
      plain.web = { ssh.port = 2222; deploy.settleTime = "0s"; };
      locked.web = { ssh.port = 2222; secrets.token.file = "/nonexistent"; };
      MAP
    };
}`

// excerpt returns the first group of a pattern in a page of the manual.
func excerpt(t *testing.T, page, pattern string) string {
	t.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	found := regexp.MustCompile("(?s)" + pattern).FindSubmatch(text)
	if found == nil {
		t.Fatalf("%s has no %s (%v)", page, pattern, err)
	}
	return string(found[1])
}

type daily struct{ r *rig.Rig }

func (w daily) hosts(t *testing.T) (deployer, web runner) {
	return rigworld.Script(t, w.r.Deployer, rigworld.Flake), rigworld.Script(t, w.r.Host("web"), "/")
}

func TestDailyCommands(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	flake := strings.Replace(dailyFlake, "MAP", excerpt(t, "ssh.md", "```nix\n(.*?)```"), 1)
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 2222)}}, flake)
	w := daily{r}
	deployer, web := w.hosts(t)
	web(0, `id deploy || useradd -m -p '*' deploy; mkdir -p ~deploy/.ssh; echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/deploy
		echo `+shell.Line(deployer(0, "ssh-keygen -y -f ~/.ssh/id_ed25519"))+` >~deploy/.ssh/authorized_keys`)
	deployer(0, "echo "+r.Host("web").Addr+" web.example.org >>/etc/hosts; echo "+shell.Line(r.Host("web").HostKey)+` >web.pub
		git init -q -b main; git config user.name Ann; git config user.email ann@example.org; git config uploadpack.allowFilter true
		echo '"one"' >motd.nix; git add .; git commit -qm one; git checkout -qb topic; echo '"two"' >motd.nix; git commit -qam two`)
	t.Run("clones", w.clones)
	t.Run("approval", w.approval)
	t.Run("jobs of the manual", w.jobs)
	t.Run("unreadable secret", w.unreadableSecret)
	t.Run("logs", w.logs)
	t.Run("without flakes", w.withoutFlakes)
	t.Run("git-crypt", w.gitCrypt)
	t.Run("agent declines", w.agentDeclines)
}

func (w daily) clones(t *testing.T) {
	deployer, _ := w.hosts(t)
	for _, tt := range [][2]string{{"--filter=blob:none", "partial clone"}, {"--depth=1", "shallow clone"}, {"--single-branch", "fetch it"}} {
		const diff = "cd /root/clone; deploy-ssh diff --from main"
		out := deployer(0, "rm -rf /root/clone; git clone -q "+tt[0]+" file://$PWD /root/clone; "+diff+" || :", tt[1])
		deployer(0, regexp.MustCompile(`git -C .*`).FindString(out)+"; "+diff, "using origin/main", "1 of 1 node changed")
	}
	deployer(2, "cd /root/clone; deploy-ssh diff --from HEAD~5", `no commit "HEAD~5" in /root/clone\n`)
}

// Each job of the manual's recipe gets a new checkout and state folder, and a store without the system.
func (w daily) approval(t *testing.T) {
	deployer, web := w.hosts(t)
	recipe := strings.ReplaceAll(excerpt(t, "automation.md", "## With an approval(.*?)\n## "), "nix run --inputs-from . deploy-ssh --", "deploy-ssh")
	env := "export DEPLOY_SSH_NODES=" + excerpt(t, "automation.md", `DEPLOY_SSH_NODES: ('.*?')`) +
		" DEPLOY_KEY=\"$(cat ~/.ssh/id_ed25519)\" GITHUB_ACTOR=octocat GITHUB_STEP_SUMMARY=/root/summary XDG_STATE_HOME=$(mktemp -d)\n"
	const runner = "rm -rf /root/job?; git clone -qb main . /root/job%d; cd /root/job%[1]d\n"
	jobs := regexp.MustCompile(`(?s)run: \|\n(.*?) +env:`).FindAllStringSubmatch(recipe, 2)
	deployer(0, env+fmt.Sprintf(runner, 1)+"bash -ec "+shell.Line(jobs[0][1])+"; cp fleet.plan /root; cat /root/summary", "motd")
	deployer(0, env+fmt.Sprintf(runner, 2)+"mv /root/fleet.plan .; nix-store --delete /nix/store/*-web; bash -ec "+shell.Line(jobs[1][1])+"; deploy-ssh history", "switched", `By: +octocat`)
	web(0, "cat /run/current-system/etc/motd", "one")
	deployer(0, env+"deploy-ssh generations web", "octocat")
}

func (w daily) jobs(t *testing.T) {
	deployer, web := w.hosts(t)
	deployer(0, "git clone -q . /root/ci")
	job := rigworld.Script(t, w.r.Deployer, "/root/ci")
	for _, command := range regexp.MustCompile(`\$ (deploy-ssh .*)`).FindAllStringSubmatch(excerpt(t, "automation.md", "## On a pull request(.*?)\n## "), -1) {
		job(0, command[1])
	}
	job(0, "cat plan.md", "motd")
	refused := job(2, "DEPLOY_SSH_KEY=/root/.ssh/id_ed25519 deploy-ssh apply")
	job(0, regexp.MustCompile(`export .*`).FindString(refused)+"; deploy-ssh status --no-eval")
	merge := strings.Replace(excerpt(t, "automation.md", `run: \|\n(.*?) +env:`), "nix run --inputs-from . deploy-ssh --", "deploy-ssh", 1)
	job(0, "DEPLOY_KEY=$(cat ~/.ssh/id_ed25519) RUNNER_TEMP=$(mktemp -d)\n"+merge, "switched")
	web(0, "cat /run/current-system/etc/motd", "two")
}

func (w daily) unreadableSecret(t *testing.T) {
	deployer, _ := w.hosts(t)
	deployer(1, "deploy-ssh status .#locked --no-eval", "warning: a secret can't be read", `web +unchecked +3`, "were not compared")
	deployer(1, "deploy-ssh status .#locked", "0 of 1 node up to date")
	deployer(0, "deploy-ssh status .#locked --no-secrets")
	deployer(0, "deploy-ssh diff .#locked --from 1", "motd", "lines are not shown")
}

func (w daily) logs(t *testing.T) {
	deployer, web := w.hosts(t)
	const logs, unit = "deploy-ssh logs .#plain web ", "proxy@10.0.0.1:80.service"
	web(0, "systemd-run -q --wait --unit "+unit+` sh -c 'seq -s x 5000; sleep 1'; journalctl --sync`)
	deployer(0, logs+unit+" -o json", `"MESSAGE":"1x2x.*x5000"`)
	deployer(0, logs+"-b-0 -xeu "+unit+` --since "$(cd /root/ci; TZ=Asia/Tokyo deploy-ssh history | sed -n 's/^Date: *//p' | head -n 1)"`, "1x2x")
	web(0, `printf 'loading\r\033[KERROR: no port\n' | systemd-cat; sleep 1; journalctl --sync`)
	deployer(0, logs+"-g 'no port'", "loading ERROR: no port\n")
	web(0, "mkdir -p /run/keys; echo Sw0rdfish-4711 | tee /run/keys/db | sed 's/^/password /' | systemd-cat; sleep 1; journalctl --sync")
	defer web(0, "rm /run/keys/db")
	deployer(0, logs+"-g '^password'", "password x{14}\n")
	deployer(1, logs+"-g no-such-text", "web: no entries\n$")
	deployer(1, logs+"'no-such-unit*'", "web: no entries\n$")
	deployer(1, logs+"-g '('", "failed: web")
}

func (w daily) withoutFlakes(t *testing.T) {
	deployer, web := w.hosts(t)
	const system = `{ web = { options = { }; config.system.build.toplevel = (import ./toplevels { }).mkToplevel { name = "web"; faults.unit = "fails"; }; }; }`
	hint := deployer(2, "echo "+shell.Line(system)+" >system.nix; deploy-ssh switch --attr web --file system.nix --target-host ssh://web:2222")
	failed := deployer(4, regexp.MustCompile(`(?m)^  .*deploy-ssh .*`).FindString(hint), "inspect", "roll back")
	for _, found := range suggestion.FindAllStringSubmatch(failed, 2) {
		deployer(0, found[2])
	}
	web(0, "cat /run/current-system/etc/motd", "two")
}

func (w daily) gitCrypt(t *testing.T) {
	deployer, _ := w.hosts(t)
	deployer(1, `git config filter.crypt.clean 'echo ")"; base64'; git config filter.crypt.smudge 'tail -n +2 | base64 -d'
		echo 'motd.nix filter=crypt' >.gitattributes; echo '"three"' >motd.nix; git add .; git commit -qm three; echo '"four"' >motd.nix
		deploy-ssh diff --from HEAD`, "such as motd.nix", "git-crypt")
}

func (w daily) agentDeclines(t *testing.T) {
	deployer, _ := w.hosts(t)
	deployer(0, `printf '#!/bin/sh\nmkdir /root/confirmed || exec sh /root/later\n' >/root/askpass; chmod +x /root/askpass; echo '"five"' >motd.nix
		systemd-run -q -E SSH_ASKPASS=/root/askpass -E SSH_ASKPASS_REQUIRE=force -E DISPLAY=:9 ssh-agent -D -a /root/agent
		await '[ -S /root/agent ]'; SSH_AUTH_SOCK=/root/agent ssh-add -q -c ~/.ssh/id_ed25519; rm ~/.ssh/id_ed25519`)
	for _, tt := range [][2]string{{"false", "did not sign the test login"}, {"sleep 60", "the test login did not finish"}} {
		deployer(1, "echo "+tt[0]+" >/root/later; rm -rf /root/confirmed; SSH_AUTH_SOCK=/root/agent deploy-ssh apply .#plain --confirm-timeout 8s", tt[1], `next(?s:.*)agent`)
	}
}
