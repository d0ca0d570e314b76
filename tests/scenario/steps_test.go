package scenario_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/guide"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// stepsFlake has three web hosts behind a load balancer, which is a program on the deployer.
const stepsFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      system = name: toplevels.mkToplevel { inherit name; };
      drain = {
        name = "out of the pool"; description = "nobody sees an error"; on = "deployer";
        run = [ "/root/pool" "drain" ]; undo = [ "/root/pool" "enable" ];
      };
      enable = { name = "in the pool"; on = "deployer"; run = [ "/root/pool" "enable" ]; };
      healthy = { name = "healthy"; check.run = "test ! -e /root/sick || { echo 'it coughs'; exit 1; }"; within = "1s"; };
      web = toplevel: steps: map (name: { inherit name toplevel; host = name; } // steps) [ "w1" "w2" "w3" ];
      rolling = toplevel: web toplevel { before = [ drain ]; after = [ (healthy // { autoRollback = true; }) enable ]; };
      page = (import ./nix/lib.nix).mkModule {
        name = "page"; version = "1"; config.text = { type = "string"; };
        make = { config, node }: {
          after = [
            { name = "text"; put = { path = "/run/page"; inherit (config) text; }; }
            { name = "unit"; put = { path = "/run/systemd/system/page.service"; text = "[Service]\nExecStart=/bin/sleep infinity\n"; }; }
            { name = "served"; check.unit = "page.service"; run = "systemctl daemon-reload; systemctl restart page"; }
          ];
        };
      };
      dataset = { name = "dataset"; when = { name = "has zfs"; run = "test -e /root/zfs"; }; check.run = "test -e /root/dataset"; };
      # A database that notes how it finds its password, and dies of one.
      database = name: toplevels.mkToplevel {
        inherit name;
        faults = if name == "slow" then { activateSeconds = 30; } else { };
        units."db.service" = { wantedBy = [ "multi-user.target" ]; text = ''
          [Service]
          ExecStartPre=/bin/sh -c 'cd /run/deploy-ssh-secrets && echo $(stat -c "%%U %%a" password) $(cat password) >>/root/started && ! grep -q deadly password'
          ExecStart=/bin/sleep infinity
        ''; };
        units."user.service" = { wantedBy = [ "multi-user.target" ]; text = "[Service]\nType=oneshot\nExecStart=/bin/sh -c 'id later || useradd later'\n"; };
      };
      password = { password = { file = "/root/password"; owner = "nobody"; mode = "0440"; restartUnits = [ "db.service" ]; }; };
      db = toplevel: more: [ ({ name = "w1"; host = "w1"; inherit toplevel; secrets = password // { late = { command = [ "echo" "late" ]; owner = "later"; }; }; } // more) ];
    in {
      first = system "first";
      db = db (database "db") { };
      dbSick = db (database "db-sick") { after = [ (healthy // { check.run = "false"; autoRollback = true; }) ]; };
      second = rolling (system "second");
      third = web (system "third") { before = [ drain ]; after = [ healthy enable ]; };
      beside = web (system "third") {
        modules = [ (page { text = "a\nb\nc\n"; }) ];
        facts.level = { run = "cat /root/level || echo none"; };
        after = [
          { name = "level"; check = { fact = "level"; equals = "3"; }; run = "echo 3 >/root/level"; }
          { name = "no old page"; put = { path = "/root/old page"; absent = true; }; }
        ];
      };
      locksOut = web (system "third") { after = [ { name = "team keys"; put = { path = "/root/.ssh/authorized_keys"; mode = "0600"; text = "# nobody\n"; }; } ]; };
      fetches = web (system "third") { after = [ { name = "log"; always = true; get = { path = "/etc/machine-id"; to = "/root/fleet/logs"; }; } ]; };
      required = web (system "fourth") { before = [ dataset ]; };
      fixed = web (system "fourth") { before = [ (dataset // { run = "echo creating; touch /root/dataset"; }) ]; };
      dumped = web (system "fourth") { before = [ drain { name = "dump"; user = "nobody"; run = "dumpall | cat"; } ]; };
      one = map (node: node // { secrets = password; }) (rolling (database "sixth"));
      slow = map (node: node // { secrets = password; }) (rolling (database "slow"));
      unready = db (database "slow") { secrets = password; before = [ drain { name = "fails"; run = "false"; } ]; };
      restarts = db (database "slow") { secrets = password; before = [ drain { name = "fails"; run = "systemctl restart db; false"; } ]; };
      repairs = db (database "slow") { secrets = password; before = [ drain {
        name = "bad config";
        run = "mkdir -p /run/systemd/system/db.service.d; cd /run/systemd/system/db.service.d; printf '[Service]\\nExecStartPre=/bin/false' >bad.conf; systemctl daemon-reload; systemctl restart db || :";
        undo = "rm -r /run/systemd/system/db.service.d; systemctl daemon-reload; systemctl reset-failed; systemctl restart db";
      } { name = "silence"; on = "deployer"; run = "true"; undo = "true"; } { name = "fails"; run = "false"; } ]; };
      other = map (node: node // { secrets = password; }) (rolling (database "seventh"));
    };
}
`

// pool is the load balancer. It notes who is out of the pool, and what it was told.
const pool = `#!/bin/sh
set -e
mkdir -p /root/drained
case $1 in
drain) touch "/root/drained/$DEPLOY_NODE" ;;
enable) rm -f "/root/drained/$DEPLOY_NODE" ;;
esac
echo "$1 $DEPLOY_NODE" >>/root/pool.log
echo "$DEPLOY_NODE: $1"
`

type stepsWorld struct{ planner }

// told is what the load balancer was told since the last call.
func (w *stepsWorld) told(t *testing.T) string {
	t.Helper()
	return strings.ReplaceAll(w.sh(t, w.r.Deployer, "cat /root/pool.log 2>/dev/null; rm -f /root/pool.log"), "\n", ", ")
}

func (w *stepsWorld) drained(t *testing.T) string {
	t.Helper()
	return strings.ReplaceAll(w.sh(t, w.r.Deployer, "ls /root/drained 2>/dev/null || :"), "\n", " ")
}

// apply deploys and returns the results as "NODE VERDICT, ...".
func (w *stepsWorld) apply(t *testing.T, args string, code int) (string, map[string]report.Result) {
	t.Helper()
	words, by := outcomes(w.records(t, args+" --settle-time 0s", code))
	return strings.Join(words, ", "), by
}

func TestSteps(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22), rigworld.Target("w2", 22), rigworld.Target("w3", 22)}}, stepsFlake)
	w := &stepsWorld{planner{r: r}}
	if err := r.Deployer.WriteFile(t.Context(), "/root/pool", []byte(pool), 0o755); err != nil {
		t.Fatal(err)
	}
	runWeekly(t, "guide", w.guide)
	t.Run("rolling update", w.rolling)
	t.Run("unhealthy", w.unhealthy)
	t.Run("careless steps", w.careless)
	t.Run("drift", w.drift)
	t.Run("requirements", w.requirements)
	t.Run("secrets", w.secrets)
	t.Run("killed", w.killed)
	runWeekly(t, "half switched", w.halfSwitched)
	runWeekly(t, "first secret", w.firstSecret)
	runWeekly(t, "broken by the way back", w.brokenByTheWayBack)
}

// want compares what was seen with what should be.
func want(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: %s\nwant %s", what, got, want)
	}
}

// The commands of docs/steps.md, word for word, in the example that it is about.
func (w *stepsWorld) guide(t *testing.T) {
	text, err := os.ReadFile("../../docs/steps.md")
	if err != nil {
		t.Fatal(err)
	}
	document, err := guide.Parse("docs/steps.md", string(text))
	if err != nil {
		t.Fatal(err)
	}
	if err := w.r.Deployer.CopyTree(t.Context(), os.DirFS("../../"+document.Blocks[0].Example), "/root/guide"); err != nil {
		t.Fatal(err)
	}
	w.sh(t, w.r.Deployer, "rm /root/guide/toplevels && cp -r "+rigworld.Flake+"/toplevels /root/guide")
	for _, block := range document.Blocks {
		if block.Why != "TestSteps" {
			continue
		}
		for _, command := range block.Commands {
			w.sh(t, w.r.Deployer, `cd /root/guide && export DEPLOY_SSH_NODES='{"nodes":{"web1":{"host":"w1"},"web2":{"host":"w2"},"web3":{"host":"w3"}}}' && `+command)
		}
	}
	want(t, "web3 shows", w.sh(t, w.r.Deployer, "curl --silent --insecure https://w3/"), "Hello from web3.")
}

// The second host is sick on its new system: it goes back and is enabled again, and the third is not
// begun. When it is well again, a retry takes both.
func (w *stepsWorld) rolling(t *testing.T) {
	w2 := w.r.Host("w2")
	first := w.sh(t, w2, "readlink -f /run/current-system; touch /root/sick")
	got, by := w.apply(t, ".#second --max-failures 0", verdict.ExitFailed)
	want(t, "results", got, "w1 switched, w2 returned, w3 not-started")
	has(t, by["w2"].Reason.Whole(), `the step "healthy"`, "it coughs")
	want(t, "the load balancer was told", w.told(t), "drain w1, enable w1, drain w2, enable w2")
	want(t, "w2 runs", w.sh(t, w2, "readlink -f /run/current-system; ls /nix/var/deploy-ssh 2>/dev/null || :"), first)
	has(t, w.sh(t, w.r.Deployer, "cat ~/.local/state/deploy-ssh/run-*.jsonl"), `"output":"w2: drain"`, `"output":"w2: enable"`)
	w.sh(t, w2, "rm /root/sick")
	got, _ = w.apply(t, ".#second --max-failures 0 --retry-failed", 0)
	want(t, "results of the retry", got, "w2 switched, w3 switched")
	want(t, "the load balancer was told", w.told(t), "drain w2, enable w2, drain w3, enable w3")

	// Nobody is out of the pool for a deploy that changes nothing, and each host is asked once.
	since := w.sh(t, w2, "journalctl --sync; date +%s.%N")
	got, _ = w.apply(t, ".#second", 0)
	want(t, "results of another run", got, "w1 unchanged, w2 unchanged, w3 unchanged")
	want(t, "the load balancer was told", w.told(t), "")
	want(t, "sessions", w.sh(t, w2, "journalctl --sync; journalctl -t sshd -t sshd-session --since @"+since+" -o cat | grep -c 'Starting session'"), "1")
}

// Without goBack an unhealthy host stays on the new system and out of the pool, and everybody says so until it
// is well.
func (w *stepsWorld) unhealthy(t *testing.T) {
	w1 := w.r.Host("w1")
	w.sh(t, w1, "touch /root/sick")
	got, by := w.apply(t, ".#third --on w1,w2", verdict.ExitFailed)
	want(t, "results", got, "w1 after-failed, w2 not-started")
	has(t, strings.Join(by["w1"].Notes.Whole(), "\n"), `unfinished steps: "out of the pool"`)
	want(t, "out of the pool", w.drained(t), "w1")
	status := w.call(t, "status .#third --on w1 -v", verdict.ExitBroken)
	has(t, status.Stdout, "out of the pool", "healthy: check fails: ", "it coughs", "boots another system")
	w.sh(t, w1, "rm /root/sick")
	w.told(t)
	got, _ = w.apply(t, ".#third --on w1", 0)
	want(t, "results when it is well", got, "w1 switched")
	want(t, "the load balancer was told", w.told(t), "enable w1")
	w.call(t, "status .#third --on w1", 0)
}

// Steps must neither lock us out nor publish a file of the host.
func (w *stepsWorld) careless(t *testing.T) {
	got, by := w.apply(t, ".#locksOut --on w1", verdict.ExitFailed)
	want(t, "results", got, "w1 after-failed")
	has(t, by["w1"].Reason.Whole(), "the test login failed", "logins work again")
	got, by = w.apply(t, ".#fetches --on w1", verdict.ExitFailed)
	want(t, "results of a get into the flake", got, "w1 unmet")
	has(t, by["w1"].Reason.Whole(), "/root/fleet/logs/w1/machine-id to the Nix store")
	w.apply(t, ".#third --on w1", 0) // it finishes the step that was undone
}

// What somebody changes by hand beside the system is named by a status, module by module, and brought back by an apply.
func (w *stepsWorld) drift(t *testing.T) {
	if err := w.r.Deployer.CopyTree(t.Context(), os.DirFS("../../nix"), rigworld.Flake+"/nix"); err != nil {
		t.Fatal(err)
	}
	got, _ := w.apply(t, ".#beside --on w1", 0)
	want(t, "results of the first deploy", got, "w1 updated")
	w1 := w.r.Host("w1")
	w.sh(t, w1, `printf 'a\nB\nc\n' >/run/page; chmod 664 /run/page; rm /run/systemd/system/page.service; systemctl stop page; echo 2 >/root/level; touch '/root/old page'`)
	has(t, w.call(t, "status .#beside --on w1 -v", verdict.ExitDrift).Stdout, `
  in sync: the system
  page: 0 of 3 in sync
    text: /run/page differs: mode: 0664 → 0644
      --- /run/page on w1
      +++ /run/page in the flake
      @@ -1,3 +1,3 @@
       a
      -B
      +b
       c
    unit: /run/systemd/system/page.service is missing
    served: there is no such unit
  the node's steps: 0 of 2 in sync
    level: 2 → 3
    no old page: /root/old page is left over
`)
	got, _ = w.apply(t, ".#beside --on w1", 0)
	want(t, "results of the apply", got, "w1 updated")
	has(t, w.call(t, "status .#beside --on w1 --verbose", 0).Stdout, "in sync: the system, page, the node's steps\n")
}

// Only two hosts have ZFS, and only one of them the dataset.
func (w *stepsWorld) requirements(t *testing.T) {
	w.sh(t, w.r.Host("w1"), "touch /root/zfs /root/dataset")
	w.sh(t, w.r.Host("w2"), "touch /root/zfs")
	states := func(args string, code int) string {
		var words []string
		for _, r := range w.records(t, "plan "+args, code) {
			if r.Planned != nil {
				for _, s := range r.Planned.Steps {
					words = append(words, fmt.Sprintf("%s %s: %s", r.Planned.Node, s.Name, s.Outlook().Whole()))
				}
			}
		}
		return strings.Join(words, ", ")
	}
	want(t, "plan", states(".#required", verdict.ExitFailed),
		"w1 dataset: check passes, w2 dataset: check fails: exit status 1, w3 dataset: skipped: condition not met: has zfs")
	w.sh(t, w.r.Host("w3"), "ln -s /bin/true /usr/local/bin/dumpall")
	lacks := " out of the pool: will run, %[1]s dump: can't run: the host has no program dumpall, "
	want(t, "plan with a program that only one host has", states(".#dumped", verdict.ExitFailed),
		fmt.Sprintf("%[1]s"+lacks, "w1")+fmt.Sprintf("%[1]s"+lacks, "w2")+"w3 out of the pool: will run, w3 dump: will run")
	got, _ := w.apply(t, ".#required -p 3", verdict.ExitFailed)
	want(t, "results", got, "w1 switched, w2 unmet, w3 switched")
	w.call(t, "plan .#fixed --on w2 --out /root/w2.plan", 0)
	w.sh(t, w.r.Host("w2"), "touch /root/dataset")
	got, by := w.apply(t, "apply --plan /root/w2.plan", verdict.ExitFailed)
	want(t, "results of an old plan", got, "w2 stale")
	has(t, by["w2"].Reason.Whole(), "check passes (in the plan: will run)")
	w.sh(t, w.r.Host("w2"), "rm /root/dataset")
	got, _ = w.apply(t, "apply --plan /root/w2.plan", 0)
	want(t, "results of a remedy that helps", got, "w2 switched")
}

// A deploy is killed at random moments. When its host is out of the pool then, the host has noted that, and the
// next deploy brings it back. An interrupted one leaves nothing behind. Each has another password for the database.
func (w *stepsWorld) killed(t *testing.T) {
	w1, wanted := w.r.Host("w1"), []string{"one", "other"}
	seed := uint64(time.Now().UnixNano())
	random := rand.New(rand.NewPCG(seed, 0))
	t.Logf("seed %d", seed)
	took := 10 * time.Second
	for i := range max(2, kills(t)/3) {
		attribute := wanted[i%2] + " --on w1"
		signal := []string{"KILL", "INT"}[random.IntN(2)]
		w.password(t, fmt.Sprint("password-", i))
		began := time.Now()
		old := w.sh(t, w1, "readlink -f /run/current-system")
		pid, err := start(t.Context(), w.r, attribute)
		if err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Duration(random.Int64N(int64(took))))
		w.sh(t, w.r.Deployer, "kill -"+signal+" "+pid+" 2>/dev/null; await '! kill -0 "+pid+" 2>/dev/null'")
		log := w.sh(t, w.r.Deployer, "cat /root/run.log")
		drained, open := w.drained(t), w.sh(t, w1, "cat /nix/var/deploy-ssh/steps 2>/dev/null || :")
		if drained != "" && !strings.Contains(open, "out of the pool") {
			t.Errorf("%s: %s is out of the pool, and the host has noted %q\n%s", signal, drained, open, log)
		}
		if now := w.sh(t, w1, "readlink -f /run/current-system"); signal == "INT" && now == old && drained != "" && !strings.Contains(log, "w1: unknown") {
			t.Errorf("interrupted before the switch, and %s is out of the pool\n%s", drained, log)
		}
		if drained != "" {
			// The host counts as deploying until a killed deploy's lock has expired, and as broken then.
			w.sh(t, w.r.Deployer, "cd /root/fleet; deploy-ssh status .#"+attribute+" && exit 1; case $? in 5 | 7) ;; *) exit 1 ;; esac")
		}
		w.apply(t, ".#"+attribute, 0)
		want(t, "out of the pool after the next deploy", w.drained(t), "")
		want(t, "the database runs with", w.database(t), fmt.Sprint("active nobody 440 password-", i))
		took = max(time.Second, time.Since(began)/2)
	}
}

// A host whose switch breaks off still runs its old system, but not its services. It stays out of the pool until they run.
func (w *stepsWorld) halfSwitched(t *testing.T) {
	w1 := w.r.Host("w1")
	w.password(t, "half")
	w.apply(t, ".#one --on w1", 0)
	for why, strike := range map[string]func(){
		"a switch was not finished": func() { w.sh(t, w1, "systemctl kill -s KILL 'deploy-ssh-*-test.service' || :") },
		"the host lacks its secrets": func() {
			if err := errors.Join(w1.Kill(t.Context()), w1.Boot(t.Context())); err != nil {
				t.Fatal(err)
			}
		},
	} {
		pid, err := start(t.Context(), w.r, "slow --on w1")
		if err != nil {
			t.Fatal(err)
		}
		w.sh(t, w.r.Deployer, "await 'grep -q \"setting up /etc\" /root/run.log'")
		strike()
		has(t, w.sh(t, w.r.Deployer, "await '! kill -0 "+pid+" 2>/dev/null'; tr -s '[:space:]' ' ' </root/run.log"), why)
		want(t, why+": out of the pool", w.drained(t), "w1")
		for _, password := range []string{"half", "deadly"} {
			w.password(t, password)
			w.apply(t, ".#unready", verdict.ExitFailed)
			want(t, why+": out of the pool after a failure with "+password, w.drained(t), "w1")
		}
		w.password(t, "half")
		w.apply(t, ".#one --on w1", 0)
		want(t, why+": out of the pool after a good deploy", w.drained(t), "")
		want(t, why+": the database", w.database(t), "active nobody 440 half")
	}
}
