package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// password is what the deployer's file has from now on.
func (w *stepsWorld) password(t *testing.T, text string) {
	t.Helper()
	w.sh(t, w.r.Deployer, "echo "+text+" >/root/password")
}

// database is its state on w1, and how it found its password when it last started.
func (w *stepsWorld) database(t *testing.T) string {
	t.Helper()
	return w.sh(t, w.r.Host("w1"), "echo $(systemctl is-active db.service) $(tail -n 1 /root/started)")
}

// A password in its life: it is there before the database starts, changes, is a wrong one, comes back with the old system,
// is lost by a reboot, and outlasts a deploy of another map.
func (w *stepsWorld) secrets(t *testing.T) {
	w1 := w.r.Host("w1")
	files := func() string {
		return strings.ReplaceAll(w.sh(t, w1, "cd /run/deploy-ssh-secrets 2>/dev/null && stat -c '%n %U %a' $(ls -A -I .maps) || :"), "\n", ", ")
	}
	deploys := func(args, verdicts string, code int) string {
		t.Helper()
		got, by := w.apply(t, args, code)
		want(t, args, got, verdicts)
		return by["w1"].Reason.Whole()
	}
	w.password(t, "one")
	deploys(".#db", "w1 switched", 0)
	want(t, "the database", w.database(t), "active nobody 440 one")
	want(t, "files", files(), "late later 400, password nobody 440")
	deploys(".#db", "w1 unchanged", 0)

	w.password(t, "two")
	want(t, "planned", string(w.plans(t, ".#db", 0)["w1"].Verdict), string(verdict.Updated))
	deploys(".#db", "w1 updated", 0)
	want(t, "starts", w.sh(t, w1, "wc -l </root/started"), "2")
	w.password(t, "deadly")
	has(t, deploys(".#db", "w1 degraded", verdict.ExitDegraded), "db.service")
	w.password(t, "three")
	deploys("secrets .#db", "w1 updated", 0)

	w.password(t, "four")
	deploys(".#dbSick", "w1 returned", verdict.ExitFailed)
	want(t, "the database on the old system", w.database(t), "active nobody 440 three")
	want(t, "files on the old system", files(), "late later 400, password nobody 440")

	if err := w1.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
	has(t, w.call(t, "status .#db -v", verdict.ExitBroken).Stdout, "password: is missing")
	deploys("secrets .#db", "w1 updated", 0)
	want(t, "the database after a reboot", w.database(t), "active nobody 440 four")
	deploys(".#third --on w1", "w1 switched", 0)
	want(t, "the files of another map", files(), "late later 400, password nobody 440")
	w.sh(t, w1, "umount -l /run/deploy-ssh-secrets; rm -r /run/deploy-ssh-secrets")
}

// A deploy brings a secret that the host lacks, and fails. The secret stays, and the next deploy must restart its units.
func (w *stepsWorld) firstSecret(t *testing.T) {
	w1 := w.r.Host("w1")
	fails := func(password, harm string) {
		t.Helper()
		w.sh(t, w1, "umount -l /run/deploy-ssh-secrets; rm -r /run/deploy-ssh-secrets; "+harm)
		w.password(t, password)
		before := w.database(t)
		for range 2 {
			_, by := w.apply(t, ".#unready", verdict.ExitFailed)
			has(t, strings.Join(by["w1"].Notes.Whole(), "\n"), "secrets from a failed deploy stay on the host: password;")
			want(t, "the database after a failure", w.database(t), before)
			want(t, "out of the pool", w.drained(t), "")
		}
	}
	w.password(t, "old")
	w.apply(t, ".#one --on w1", 0)

	fails("new", ":")
	has(t, w.call(t, "status .#one --on w1 -v", verdict.ExitDrift).Stdout, "unverified, left by a failed deploy")
	has(t, w.call(t, "plan .#one --on w1", 0).Stdout, "db.service")
	w.apply(t, ".#one --on w1", 0)
	want(t, "a database that ran without the secret", w.database(t), "active nobody 440 new")
	w.call(t, "status .#one --on w1", 0)

	fails("newest", "systemctl reset-failed; ! systemctl restart db")
	w.apply(t, "secrets .#one --on w1", 0)
	want(t, "a database that had failed without the secret", w.database(t), "active nobody 440 newest")
	want(t, "files", w.sh(t, w1, "ls -A -I .maps /run/deploy-ssh-secrets"), "password")
}

// The database fails on the way back with its old secret. The host stays out of the pool, also after the next failure.
func (w *stepsWorld) brokenByTheWayBack(t *testing.T) {
	w1 := w.r.Host("w1")
	w.password(t, "good")
	w.apply(t, ".#one --on w1", 0)
	// An undo that repairs the database still runs, and so do those on the deployer before and after it.
	w.password(t, "better")
	w.apply(t, ".#repairs", verdict.ExitFailed)
	want(t, "the database after its repair", w.database(t), "active nobody 440 good")
	want(t, "out of the pool after the repair", w.drained(t), "")

	w.sh(t, w1, "echo deadly >/run/deploy-ssh-secrets/password")
	for _, nodes := range []string{".#restarts", ".#unready", ".#unready --no-secrets"} {
		_, by := w.apply(t, nodes, verdict.ExitFailed)
		has(t, strings.Join(by["w1"].Notes.Whole(), "\n"), "secrets and don't run: db.service")
		want(t, "out of the pool after "+nodes, w.drained(t), "w1")
		want(t, "open steps after "+nodes, w.sh(t, w1, "cut -d ' ' -f 2,4- /nix/var/deploy-ssh/steps"), "before out of the pool")
	}
	w.apply(t, ".#one --on w1", 0)
	want(t, "out of the pool after a good deploy", w.drained(t), "")
}
