package scenario_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// dataFlake takes its node from the file node.nix. There, `shop FOLDER` is a system whose shop adds a line to its orders whenever it stops.
// Its front requires the shop, and no target wants it, so no switch starts it.
const dataFlake = `{
  outputs = _:
    let
      lib = import ./nix/lib.nix;
      inherit (import ./toplevels { }) mkToplevel;
      service = text: { wantedBy = [ "multi-user.target" ]; text = "[Service]\n${text}\n"; };
      front = needs: { text = "[Unit]\nRequires=${needs}\nAfter=${needs}\n[Service]\nExecStart=/bin/sleep infinity\n"; };
      system = units: more: mkToplevel ({ name = "web"; inherit units; } // more);
      shopWith = settings: system { "shop.service" = service "${settings}\nExecStart=/bin/sleep infinity"; "front.service" = front "shop.service"; };
      shop = folder: shopWith "Environment=\"DATA_DIR=${folder}\"\nExecStop=/bin/sh -c 'echo order >>\"$DATA_DIR/orders\"'";
      move = from: to: lib.moveData { service = "shop"; inherit from to; };
    in {
      first = shop "/var/lib/shop" { };
      nodes.web = { deploy.settleTime = "0s"; } // import ./node.nix { inherit lib service front system shopWith shop move; deploy-ssh.lib = lib; };
      step = builtins.head ((move "/var/lib/shop" "/srv/shop").on "move" { }).before;
    };
}`

// dataWorld is a deployer with that flake, and its host.
type dataWorld struct {
	t             *testing.T
	rig           *rig.Rig
	deployer, web func(code int, script string, patterns ...string) string
}

func startDataWorld(t *testing.T) dataWorld {
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, dataFlake)
	if err := r.Deployer.CopyTree(t.Context(), os.DirFS("../../nix"), rigworld.Flake+"/nix"); err != nil {
		t.Fatal(err)
	}
	w := dataWorld{t, r, rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")}
	w.web(0, "mkdir -p /var/lib/shop/photos; echo cat >/var/lib/shop/photos/cat; systemctl daemon-reload; systemctl start shop front")
	return w
}

// node sets the fields of the node.
func (w dataWorld) node(fields string) {
	w.t.Helper()
	if err := w.rig.Deployer.WriteFile(w.t.Context(), rigworld.Flake+"/node.nix", []byte("given: with given; { "+fields+" }"), 0o644); err != nil {
		w.t.Fatal(err)
	}
}

// offered returns the text between backticks that begins with some words.
func offered(t *testing.T, advice, start string) string {
	t.Helper()
	_, rest, found := strings.Cut(advice, "`"+start)
	if !found {
		t.Fatalf("%s is not offered in:\n%s", start, advice)
	}
	rest, _, _ = strings.Cut(rest, "`")
	return start + rest
}

const (
	shopMoves  = `toplevel = shop "/srv/shop" { }; modules = [ (move "/var/lib/shop" "/srv/shop") ];`
	shopRuns   = "systemctl is-active shop; systemctl is-active front; "
	shopIsHere = "diff -r -x lost+found -x '.deploy-ssh-*' /var/lib/shop /srv/shop; "
)

func TestMoveData(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := startDataWorld(t)
	w.web(0, "cd /var/lib/shop; ln photos/cat link; mkdir empty; chown -R 1234:1235 .; chmod 2750 .")
	w.web(0, "cd /var/lib/shop; ln -s $PWD/photos empty/absolute; ln -s ../shop/photos/cat around; ln -s /var/lib/shopping other; chown -h 1234 around")

	t.Log("the refusal offers the line, and with it the plan passes")
	const edit = `toplevel = shop "/srv/shop" { };`
	w.node(edit)
	w.node(edit + offered(t, w.deployer(verdict.ExitFailed, "deploy-ssh plan"), "modules = "))
	w.deployer(0, "deploy-ssh plan", `A step must first remove a danger on web\.\n$`)

	t.Log("a target with other files stops nothing")
	w.web(0, "mkdir /srv/shop; echo mine >/srv/shop/other")
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "before-failed", "/srv/shop has other files")
	w.web(0, shopRuns+"test ! -e /var/lib/shop/orders; rm /srv/shop/other")

	t.Log("all runs again if no switch follows the copy")
	w.node(`toplevel = shop "/srv/shop" { }; modules = [ (move "/var/lib/shop" "/srv/shop")
		` + between(`run = "false";`) + ` ];`)
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "before-failed")
	w.web(0, shopRuns+"test ! -e /srv/shop")

	t.Log("the next try makes a new copy, with what the shop writes when it stops")
	w.node(shopMoves)
	w.deployer(0, "deploy-ssh apply", "switched")
	w.web(0, "cd /srv/shop; readlink empty/absolute around other; stat -c %u around; rm empty/absolute around other; cd /var/lib/shop; rm empty/absolute around other",
		"^../photos\nphotos/cat\n/var/lib/shopping\n1234\n$")
	w.web(0, shopRuns+shopIsHere+"cat /srv/shop/orders; wc -l /srv/shop.deploy-ssh-rolled-back-*/orders; stat -c '%u:%g %a' /srv/shop; stat -c %h /srv/shop/link",
		"order\norder\n1 /srv.*\n1234:1235 2750\n2\n")

	t.Log("the line may stay")
	w.web(0, "echo dog >/srv/shop/photos/cat; touch /var/lib/shop/newer")
	w.node(`toplevel = shop "/srv/shop" { label = "later"; }; modules = [ (move "/var/lib/shop" "/srv/shop") ];`)
	w.deployer(0, "deploy-ssh apply && deploy-ssh status", "switched", "/var/lib/shop/newer was written after")
	w.web(0, shopRuns+"grep dog /srv/shop/photos/cat; test $(wc -l </srv/shop/orders) = 2; test ! -e /srv/shop/newer")
}

// between returns a module whose step comes between the move and the switch.
func between(fields string) string {
	return `(lib.mkModule { name = "between"; config = { }; make = _: { before = [ { name = "now"; ` + fields + ` } ]; }; } { })`
}

func TestNothingRunsOnTheOldFolder(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := startDataWorld(t)
	moves := func(step string) {
		w.node(`toplevel = shop "/srv/shop" { }; modules = [ (move "/var/lib/shop" "/srv/shop") ` + between(step) + ` ];`)
	}

	t.Log("a killed deployer without a guard leaves the block, which status names")
	moves(`on = "deployer"; run = "touch /run/began; sleep 60";`)
	w.deployer(0, `deploy-ssh apply --confirm-timeout 0 >/dev/null 2>&1 &
		timeout 300 sh -c 'until test -e /run/began; do sleep 0.1; done'; kill -KILL $!`)
	w.web(0, "systemd-run --wait -p Wants=front.service true; systemctl start shop; ! systemctl is-active shop front")
	w.deployer(0, "! deploy-ssh status", "stopped by an unfinished move of data: shop.service, front.service")

	t.Log("a deploy without steps ends it, and doesn't switch to the copy")
	w.deployer(verdict.ExitFailed, "deploy-ssh apply --no-steps", "would start with an empty /srv/shop", "they run again")
	w.web(0, shopRuns)

	t.Log("a service that runs in spite of the block fails the deploy")
	moves(`run = "rm /run/systemd/system-generators/deploy-ssh-*; systemctl start shop";`)
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "before-failed", "shop.service has run since it was stopped")
	w.web(0, shopRuns+"test ! -e /srv/shop")

	t.Log("the result names what something else has written to the old folder")
	w.node(shopMoves + `after = [ { name = "late"; run = "echo late >/var/lib/shop/late"; } ];`)
	w.deployer(0, "deploy-ssh apply", "switched", "/var/lib/shop/late was written after the data moved to /srv/shop")
	w.web(0, shopRuns+"cmp /var/lib/shop/orders /srv/shop/orders; test ! -e /run/deploy-ssh-modules/*; test ! -e /run/systemd/system-generators/deploy-ssh-*")
}

func TestAMoveCountsAsAnUpgrade(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	w := startDataWorld(t)
	fails := func(step string) {
		w.node(`toplevel = shop "/srv/shop" { }; deploy.autoRollback = "unless-upgraded"; modules = [ (move "/var/lib/shop" "/srv/shop") ];
			after = [ { name = "fails"; run = "` + step + `false"; autoRollback = "unless-upgraded"; } ];`)
	}

	t.Log("without a write, the host rolls back; the result and status name what the shop writes when it stops")
	fails("")
	const leftBehind = `are in\s+/srv/shop.deploy-ssh-rolled-back-`
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "rolled back \\(after a failure", leftBehind)
	w.deployer(0, "deploy-ssh status || :", leftBehind)
	w.web(0, shopRuns+"rm -r /srv/shop.deploy-ssh-*")

	t.Log("with one, it stays, and boots the new system")
	fails("echo sold >/srv/shop/sale; ")
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "after-failed", "not rolled back, because the data of shop.service has moved", "a reboot keeps the moved data")
	w.web(0, "test /run/current-system -ef /nix/var/nix/profiles/system")
	if said := w.deployer(0, "deploy-ssh status || :"); strings.Contains(said, "rolled-back") {
		t.Errorf("status names a deleted copy:\n%s", said)
	}
}

func TestMoveDataWithAReboot(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	w := startDataWorld(t)

	t.Log("no boot entry is made for an outdated copy")
	w.node(`toplevel = shop "/srv/shop" { }; modules = [ (move "/var/lib/shop" "/srv/shop") ` +
		between(`run = "rm /run/systemd/system-generators/deploy-ssh-*; systemctl start shop";`) + ` ];`)
	w.deployer(verdict.ExitFailed, "deploy-ssh apply --reboot", "before-failed", "shop.service has run since it was stopped")
	w.web(0, shopRuns+"test /run/current-system -ef /nix/var/nix/profiles/system")

	w.node(shopMoves)
	w.deployer(0, "deploy-ssh apply --reboot", "switched")
	w.web(0, "systemctl is-active shop; "+shopIsHere)

	t.Log("a service that has started afresh in the deleted old folder doesn't replace its data")
	w.web(0, "rm -r /var/lib/shop; mkdir /var/lib/shop; echo new >/var/lib/shop/orders")
	w.deployer(0, "deploy-ssh rollback web --accept-danger state-directory:/srv/shop")
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "/var/lib/shop was made again")
	w.web(0, "grep cat /srv/shop/photos/cat")
}

func TestTheUndoOfAMoveFollowsLinks(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	w := startDataWorld(t)
	failsAfter := func(command string) string {
		return `after = [ { name = "fails"; run = "` + command + `; false"; autoRollback = true; } ];`
	}

	t.Log("the new system has put a link in the place of the old folder")
	w.node(shopMoves + failsAfter("rm -r /var/lib/shop; ln -s /srv/shop /var/lib/shop"))
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "rolled back \\(after a failure")
	w.web(0, shopRuns+"grep cat /var/lib/shop/photos/cat")

	t.Log("systemd has made the copy of a renamed DynamicUser private")
	dynamic := func(name string) string {
		return fmt.Sprintf(`toplevel = system { "%[1]s.service" = service "DynamicUser=true\nStateDirectory=%[1]s\nExecStart=/bin/sleep infinity"; } { };`, name)
	}
	const notesMove = `modules = [ (lib.moveData { service = "notes"; from = "/var/lib/notes"; to = "/var/lib/diary"; }) ];`
	w.node(dynamic("notes") + "deploy.refuseDangers = false;")
	w.deployer(0, "deploy-ssh apply")
	w.web(0, "echo precious >/var/lib/notes/db")
	w.node(dynamic("diary") + notesMove + failsAfter("true"))
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "rolled back \\(after a failure")
	w.node(dynamic("diary") + notesMove)
	w.deployer(0, "deploy-ssh apply", "switched")
	w.web(0, "grep precious /var/lib/diary/db")
}

func TestMoveDataToDisks(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	w := startDataWorld(t)
	const untouched = shopRuns + "test ! -e /var/lib/shop/orders"

	t.Log("a disk that comes with the same deploy")
	w.node(`toplevel = shop "/srv/my shop/data" { etc.fstab = "tmpfs /srv/my\\040shop tmpfs defaults 0 0\n"; }; modules = [ (move "/var/lib/shop" "/srv/my shop/data") ];`)
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "isn't mounted at /srv/my shop yet")
	w.web(0, untouched+"; test ! -e '/srv/my shop'")

	t.Log("a misspelled service, and a link that a user could have made")
	w.node(`toplevel = shop "/srv/shop" { }; modules = [ (lib.moveData { service = [ "shop" "shpo" ]; from = "/var/lib/shop"; to = "/srv/shop"; }) ];`)
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "the host has no shpo.service")
	w.node(shopMoves)
	w.web(0, "ln -s /etc/shop /srv/shop; chown -h 1234 /srv/shop")
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "/srv/shop is a link that doesn't belong to root")
	w.web(0, untouched+"; rm /srv/shop")

	t.Log("a disk that is too small, and one that fills up during the copy")
	w.web(0, "head -c 2M /dev/urandom >/var/lib/shop/large; mkdir /srv/shop; mount -t tmpfs -o size=1M tmpfs /srv/shop; mkdir -p /srv/shop/lost+found /srv/shop/photos/new")
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "/srv/shop has 1 MB free, but the copy of /var/lib/shop needs 3 MB")
	w.web(0, untouched+"; mount -o remount,size=9M,nr_inodes=7 /srv/shop")
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "No space left on device")
	w.web(0, shopRuns+"ls -A /srv/shop; mount -o remount,nr_inodes=100 /srv/shop", "^active\nactive\nlost.found\nphotos\n$")

	t.Log("another service writes to the folder")
	w.web(0, "systemd-run --unit=worker -p Type=exec -p StandardOutput=append:/var/lib/shop/jobs sleep infinity")
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "worker.service is writing to /var/lib/shop")
	w.web(0, shopRuns+"systemctl stop worker; chown 1234 /var/lib/shop")

	t.Log("the target is the disk's mount point")
	w.deployer(0, "deploy-ssh apply", "switched")
	w.web(0, shopRuns+shopIsHere+"test $(stat -c %u /srv/shop) = 1234")

	t.Log("after a rollback, the same deploy keeps what was written to the first copy")
	w.web(0, "echo sold >/srv/shop/sale")
	w.deployer(0, "deploy-ssh rollback web --accept-danger state-directory:/srv/shop")
	w.web(0, "systemctl start front")
	w.deployer(0, "deploy-ssh apply", "switched")
	w.web(0, shopRuns+shopIsHere+"grep sold /srv/shop/.deploy-ssh-rolled-back-*/sale")
}

func TestMoveDataOfOtherServices(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	w := startDataWorld(t)

	t.Log("somebody has moved the data by hand")
	w.web(0, "systemctl stop shop; cp -a /var/lib/shop /srv/shop")
	w.node(`toplevel = shop "/srv/shop" { };`)
	w.deployer(0, "deploy-ssh apply")
	w.web(0, "echo dog >/srv/shop/photos/cat")
	w.node(`toplevel = shop "/srv/shop" { label = "later"; }; modules = [ (move "/var/lib/shop" "/srv/shop") ];`)
	w.deployer(0, "deploy-ssh apply", "switched")
	w.web(0, "grep dog /srv/shop/photos/cat")

	t.Log("a DynamicUser")
	w.node(`toplevel = shopWith "DynamicUser=true\nStateDirectory=notes" { }; deploy.refuseDangers = false;`)
	w.deployer(0, "deploy-ssh apply")
	w.web(0, "test -L /var/lib/notes; echo precious >/var/lib/notes/db")
	w.node(`toplevel = shopWith "DynamicUser=true\nStateDirectory=diary" { }; modules = [ (move "/var/lib/notes" "/var/lib/diary") ];`)
	w.deployer(0, "deploy-ssh apply", "switched")
	w.web(0, "test -L /var/lib/diary; test ! -L /var/lib/private/diary; cat /var/lib/diary/db /var/lib/notes/db", "precious\nprecious")

	t.Log("the line stays after the service has moved on, and its copy is deleted")
	w.web(0, "rm -r /var/lib/diary /var/lib/private/diary")
	w.node(`toplevel = shop "/srv/shop" { }; deploy.refuseDangers = false;`)
	w.deployer(0, "deploy-ssh apply")
	w.node(`toplevel = shop "/srv/shop" { label = "later"; }; modules = [ (move "/var/lib/notes" "/var/lib/diary") ];`)
	w.deployer(0, "deploy-ssh apply", "switched")
	w.web(0, "test ! -e /var/lib/diary")

	t.Log("the old units come back, but settings that we can't see keep them on the copy")
	blog := func(version int, label string) string {
		return fmt.Sprintf(`toplevel = shopWith "Environment=VERSION=%d" { label = %q; };`, version, label)
	}
	const blogMoves = `modules = [ (move "/var/lib/blog" "/srv/blog") ];`
	w.node(blog(1, "first") + "deploy.refuseDangers = false;")
	w.deployer(0, "deploy-ssh apply")
	w.web(0, "mkdir /var/lib/blog; echo old >/var/lib/blog/posts")
	w.node(blog(2, "moved") + blogMoves)
	w.deployer(0, "deploy-ssh apply", "switched")
	w.web(0, "grep old /srv/blog/posts; echo new >/srv/blog/posts")
	for _, label := range []string{"pinned", "later"} {
		w.node(blog(1, label) + blogMoves)
		w.deployer(0, "deploy-ssh apply", "switched")
	}
	w.web(0, "grep new /srv/blog/posts")

	t.Log("a renamed instance, whose old settings name its folder in /run")
	redis := func(name string) string {
		return fmt.Sprintf(`toplevel = system { "redis-%[1]s.service" = service "StateDirectory=redis-%[1]s\nRuntimeDirectory=redis-%[1]s\nExecStart=/bin/sleep infinity"; } { };`, name)
	}
	w.node(redis("web") + "deploy.refuseDangers = false;")
	w.deployer(0, "deploy-ssh apply")
	w.web(0, `cd /var/lib/redis-web; echo keys >dump.rdb; echo 'user on' >users.conf; touch -d yesterday *; echo 'include "/run/redis-web/nixos.conf"' >redis.conf`)
	w.node(redis("pages") + `modules = [ (lib.moveData { service = "redis-web"; from = "/var/lib/redis-web"; to = "/var/lib/redis-pages"; }) ];`)
	w.deployer(0, "deploy-ssh apply", "switched", "leaving out redis.conf")
	w.web(0, "ls /var/lib/redis-pages; test -s /var/lib/redis-web/redis.conf", "^dump.rdb\nusers.conf\n$")

	t.Log("the commands that a refusal offers leave out the same file")
	w.web(0, `echo 'include "/run/redis-pages/nixos.conf"' >/var/lib/redis-pages/redis.conf`)
	w.node(redis("shop"))
	advice := w.deployer(verdict.ExitFailed, "deploy-ssh apply")
	w.web(0, offered(t, advice, "systemctl stop")+"; "+offered(t, advice, "mkdir")+"; ls /var/lib/redis-shop", "^dump.rdb\nusers.conf\n$")
	w.deployer(0, "deploy-ssh apply", "switched")
}

// killAtEveryChange kills the step before each command that changes the host, and then runs it as the next deploy would. It prints how
// often it has done so.
const killAtEveryChange = `export DEPLOY_SYSTEM=/run/current-system
mkdir -p /root/killing
for program in mkdir ln rm cp mv sync; do
	printf '#!/bin/sh\necho >>/root/calls\n[ $(wc -l </root/calls) != $KILL_AT ] || kill -KILL 0\nexec /usr/bin/%s "$@"\n' $program >/root/killing/$program
done
chmod +x /root/killing/*
kills=0
while
	find /srv/shop/ -mindepth 1 -delete; rm -rf /srv/shop.*; sh -e /root/run >/dev/null
	rm /run/deploy-ssh-modules/move/copy; sh -e /root/undo >/dev/null # the copy stays, as after a reboot
	echo written >/srv/shop/only-here
	: >/root/calls
	! KILL_AT=$((kills + 1)) PATH=/root/killing:$PATH setsid -w sh -e /root/run >/dev/null
do
	kills=$((kills + 1))
	test $(wc -l </root/calls) = $kills
	sh -e /root/when
	sh -e /root/run >/dev/null
	` + shopIsHere + `
	test $(find /srv -name only-here | wc -l) = 1
	test -z "$(find /srv -name '*deploy-ssh-part')"
	sh -e /root/undo >/dev/null
	` + shopRuns + `
	systemctl reset-failed shop front
done
echo "killed $kills times"`

func TestMoveDataSurvivesAKill(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	w := startDataWorld(t)
	for file, attribute := range map[string]string{"when": "when.run", "run": "run", "undo": "undo"} {
		script := w.deployer(0, "nix eval --raw .#step."+attribute+" 2>/dev/null")
		if err := w.rig.Host("web").WriteFile(t.Context(), "/root/"+file, []byte(script), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	w.web(0, "mount -t tmpfs tmpfs /srv; mkdir /srv/shop; "+killAtEveryChange, `killed \d\d times`)
	w.web(0, "mount -t tmpfs tmpfs /srv/shop; "+killAtEveryChange, `killed \d\d times`)
}
