package probe

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestWhoHoldsTheHost(t *testing.T) {
	const file, thisBoot = "/nix/var/deploy-ssh-hold", "a " + scripttest.BootID
	rebooted := tree{file: "a other 50 1200 ann\n"}
	firstProcess := func(ticks string) tree {
		return merged(rebooted, tree{"/proc/1/stat": "1 (in it) " + strings.Repeat("0 ", 19) + ticks + " 0\n"})
	}
	check(t, "hold.sh", example{call: "say_hold"}, []example{
		{name: "nobody"},
		{name: "a live deploy", files: tree{file: thisBoot + " 1030 0 ann b\nrest of a longer line\n"}, want: "hold a 1030 30 ann b"},
		{name: "released", files: tree{file: thisBoot + " 0 0 ann\n"}, want: "hold a 0 -1000 ann"},
		{name: "an unplanned reboot", files: tree{file: "a other 5000 0 ann\n"}, want: "hold a 5000 0 ann"},
		{name: "its own reboot", files: rebooted, want: "hold a 50 200 ann"},
		{name: "a reboot days later", files: rebooted, call: "touch -d '2 days ago' $hold_file; say_hold", want: "hold a 50 0 ann"},
		{name: "a container with its machine's uptime", files: firstProcess("90000"), want: "hold a 50 1100 ann"},
		{name: "a container with its own", files: firstProcess("900000"), want: "hold a 50 200 ann"},
		{name: "damaged lines", call: `for line in '' 'a b' 'a/ b 1 0' 'a b x 0' 'a b 1 08' 'a b 1234567890 0'; do echo "$line" >$hold_file; say_hold; done`},
	})
}

func TestRunsOfDeploys(t *testing.T) {
	const dir, origins = "/run/deploy-ssh/x/", "/nix/var/deploy-ssh-origins/"
	activation := tree{dir + "test.sh": "", dir + "test.toplevel": "/nix/store/new\n", origins + "new": "ann\n"}
	const running = "run x test running - /nix/store/new; origin /nix/store/new deployed ann"
	timer := units{"deploy-ssh-x-back.service": ""}
	ended := func(status, file, text string) tree {
		return merged(activation, tree{dir + "test.result": "exit-status " + status + "\n", dir + file: text})
	}
	check(t, "deploys.sh", example{units: units{}, call: "deploys"}, []example{
		{name: "ended", files: merged(activation, tree{dir + "test.result": "exit-status 4\nother 0\n"}), want: "run x test ended 4 /nix/store/new"},
		{name: "only a unit has failed", files: ended("4", "test.log", "warning: the following units failed: a.service\n"), want: "run x test ended 4 /nix/store/new"},
		{name: "the script has failed too", files: ended("4", "test.log", "Failed to run activate script\n"), want: "run x test ended 4 /nix/store/new; faulty-activation x"},
		{name: "a snippet has failed too", files: ended("4", "test.log", "Activation script snippet 'a' failed (1)\n"), want: "run x test ended 4 /nix/store/new; faulty-activation x"},
		{name: "it has broken sshd", files: ended("0", "sshd", "sshd-broken bad modes\n"), want: "run x test ended 0 /nix/store/new; faulty-activation x"},
		{name: "its units were not loaded", files: ended("0", "test.unloaded", "yes\n"), want: "run x test ended 0 /nix/store/new; faulty-activation x"},
		{name: "running", files: merged(activation, tree{invocation + "deploy-ssh-x-test.service": "-> id"}), want: running},
		{name: "starting", files: activation, units: units{"deploy-ssh-x-test.service": "ActiveState=activating"}, want: running},
		{name: "stopping", files: activation, units: units{"deploy-ssh-x-test.service": "ActiveState=deactivating"}, want: running},
		{name: "the one that asks", files: activation, call: "own_run=" + dir + "test; deploys", want: running},
		{name: "cut off", files: tree{dir + "boot.sh": "", dir + "dry-activate.sh": ""}, want: "run x boot cut - ; run x dry-activate cut -"},
		{name: "the timer waits", files: tree{dir + "back.sh": ""}, units: timer, want: "run x back waiting -"},
		{name: "it rolls back", files: tree{dir + "back.sh": "", dir + "decided": "-> back"}, units: timer, want: "run x back running -"},
		{name: "it has rolled back", files: tree{dir + "back.sh": "", dir + "decided": "-> back", dir + "back.result": "exit-status 0\n"}, want: "run x back ended 0"},
		{name: "confirmed", files: tree{dir + "back.sh": "", dir + "decided": "-> confirmed", dir + "back.result": "exit-status 0\n"}, want: "run x back confirmed -"},
		{name: "stopped undecided", files: tree{dir + "back.sh": "", dir + "back.result": "exit-status 0\n"}, want: "run x back cut -"},
	})
}

func TestOrigins(t *testing.T) {
	const origins = "/nix/var/deploy-ssh-origins/"
	check(t, "origin.sh", example{files: tree{"/nix/store/a": folder}, call: "touch -d @77 /run/link; origin_of /nix/store/a /run/link"}, []example{
		{name: "before the first deploy"},
		{name: "older than the first deploy", files: tree{origins + "a": ""}},
		{name: "ours", files: tree{origins + "a": "ann\n", origins + "a:back": "bob\n"}, want: "origin /nix/store/a deployed ann; origin /nix/store/a rolled-back bob"},
		{name: "another tool's", files: tree{origins + "b": "ann\n"}, want: "origin /nix/store/a foreign 77"},
		{name: "a specialisation", files: tree{origins + "b": "ann\n", "/nix/store/b/specialisation/s": "-> /nix/store/a"}, want: "origin /nix/store/a deployed ann"},
		{name: "too long", files: tree{origins + "a": strings.Repeat("x", 4001) + "\n"}},
	})
}

func TestSecretStates(t *testing.T) {
	const dir = "/run/deploy-ssh-secrets/"
	wanted := func(permissions, file string) string {
		return fmt.Sprintf(`salt=salt secrets_folder=/run/deploy-ssh-secrets secrets="ab %s %x 4 %s app.service"; cd $secrets_folder; `, permissions, sha256.Sum256([]byte("salttext")), file)
	}
	usual := wanted("$(id -u) $(id -g) 644", dir+"ab")
	outside := wanted("$(id -u) $(id -g) 644", "/var/ab")
	check(t, "secrets.sh", example{files: tree{dir + "ab": "text", dir + ".maps/ab,": ""}, call: usual + "secret_states"}, []example{
		{name: "not asked", call: "secret_states"},
		{name: "up to date", want: "secret same ab"},
		{name: "missing", files: tree{dir + "ab": absent}, want: "secret missing ab"},
		{name: "a link", files: tree{dir + "ab": "-> a", dir + "a": "text", dir + ".maps/a,": ""}, want: "secret missing ab; secret extra a"},
		{name: "our map is new", files: tree{dir + ".maps/ab,": absent}, want: "secret same ab; outdated-claim ab"},
		{name: "another map has one", files: tree{dir + "a": "text", dir + ".maps/a,other": ""}, want: "secret same ab"},
		{name: "that we have dropped", files: tree{dir + "a": "text", dir + ".maps/a,other": "", dir + ".maps/a,": ""}, want: "secret same ab; outdated-claim a"},
		{name: "one of an earlier release", files: tree{dir + "a": "text"}, want: "secret same ab"},
		{name: "another text", files: tree{dir + "ab": "next"}, want: "secret changed ab"},
		{name: "a longer text", files: tree{dir + "ab": "text\n"}, want: "secret changed ab"},
		{name: "another owner", call: wanted("root $(id -g) 644", dir+"ab") + "secret_states", want: "secret late ab"},
		{name: "another group", call: wanted("$(id -u) other 644", dir+"ab") + "secret_states", want: "secret late ab"},
		{name: "another mode", call: wanted("$(id -u) $(id -g) 44", dir+"ab") + "secret_states", want: "secret late ab"},
		{name: "an interrupted upload", files: tree{dir + ".new": folder}, want: "secret same ab; secrets-open yes"},
		{name: "unproven", call: usual + "stat -c %i ab >.unproven; secret_states", want: "secret unproven ab; secrets-unproven yes"},
		{name: "another file is unproven", call: usual + "stat -c %i0 ab >.unproven; secret_states", want: "secret same ab"},
		{name: "placed, with an old text", files: tree{dir + ".old/text/ab": "old"}, call: usual + "stat -c %i ab >.old/placed; secret_states", want: "secret same ab; secrets-open yes"},
		{name: "placed outside, without one", files: tree{dir + ".old": folder, "/var/ab": "text"}, call: outside + "stat -c '%.9Y %n' /var/ab >.old/placed; secret_states",
			want: "secret same ab; secret extra ab; secrets-open yes; secrets-unproven yes"},
	})
	check(t, "oldsecrets.sh", example{files: tree{dir + ".old/system": "/nix/store/old\n"}, call: "say_old_secrets"}, []example{
		{name: "nothing kept", files: tree{dir + ".old/restarted": "b active 1\na failed 2\nb active 3\n"}, want: "secret-unit a; secret-unit b"},
		{name: "kept outside", files: tree{dir + ".old/text/.outside/a": ""}, want: "old-secrets /nix/store/old; old-secret a"},
		{name: "coming back", files: tree{dir + ".old/again": ""}, want: "old-secrets /nix/store/old"},
	})
}

func TestLastChange(t *testing.T) {
	const (
		brought    = `test {"system":"/nix/store/a"}`
		left       = `back {"running":"/nix/store/a"}`
		unset      = `boot {"profile":"/nix/store/a"}`
		watched    = `kept {"system":"/nix/store/a","watch":"failed"}`
		another    = `kept {"system":"/nix/store/b","purpose":"watch","watch":{"state":"failed"}}`
		back       = `test {"system":"/nix/store/b"}`
		unfinished = `test {"system":"/nix/store/b","watch":{"state":"unfinished"}}`
	)
	history := func(lines ...string) tree {
		return tree{"/nix/var/deploy-ssh-history": strings.Join(lines, "\n") + "\n"}
	}
	check(t, "say.sh", example{call: script("lastchange.sh", shell.Vars{"toplevel": "/nix/store/a"})}, []example{
		{name: "no history"},
		{name: "among others", files: history(left, brought, `test {"system":"/nix/store/ab"}`, `kept {"system":"/nix/store/a"}`), want: "change " + brought},
		{name: "rolled back", files: history(brought, watched, left), want: "change " + left},
		{name: "no longer the default", files: history(brought, unset), want: "change " + unset},
		{name: "another system has failed late", files: history(another), want: "change " + another},
		{name: "and has come back", files: history(another, back), want: "change " + another + "; change " + back},
		{name: "another one's watch has not ended", files: history(unfinished, brought), want: "change " + unfinished + "; change " + brought},
		{name: "a later deploy of that needs none", files: history(unfinished, back)},
		{name: "and recovered", files: history(another, strings.Replace(another, "failed", "passed", 1))},
		{name: "watched", files: history(brought, watched), want: "change " + brought + "; change " + watched},
	})
}
