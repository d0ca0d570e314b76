package scenario_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/guide"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// Without the example's step, the next version would be refused for its empty database.
const oldPostgresFlake = `{
  outputs = _: {
    first = (import ./toplevels { }).mkToplevel {
      name = "first";
      units."postgresql.service".text = "[Service]\nEnvironment=PGDATA=/var/lib/postgresql/16\nExecStart=sleep infinity\n";
    };
  };
}`

// The example of modules and secrets, with the commands of its documents word for word: a server leaves the pool,
// its database gets a new major version, and it returns.
func TestModules(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22)}}, oldPostgresFlake)
	w := planner{r: r}
	if err := r.Deployer.CopyTree(t.Context(), os.DirFS("../../examples/modules"), "/root/guide"); err != nil {
		t.Fatal(err)
	}
	if err := r.Deployer.CopyTree(t.Context(), os.DirFS("../../nix"), "/root/nix"); err != nil {
		t.Fatal(err)
	}
	if err := r.Deployer.WriteFile(t.Context(), "/root/editor", []byte("#!/bin/sh\nprintf 'correct horse' >\"$1\"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	w.sh(t, r.Deployer, `cd /root/guide && rm toplevels deploy-ssh && cp -r `+rigworld.Flake+`/toplevels . && mv /root/nix deploy-ssh
		ssh-keygen -q -t ed25519 -N "" -f ~/.ssh/id_alice -C alice && cp ~/.ssh/id_alice.pub alice.pub
		git init -q && git add .`)
	web1 := r.Host("web1")
	w.sh(t, web1, `useradd postgres && install -d -o postgres /var/lib/postgresql /var/lib/postgresql/16 && echo 16 >/var/lib/postgresql/16/PG_VERSION && echo orders >/var/lib/postgresql/16/shop
		printf '1\n/var/lib/postgresql/16\n0\n5432\n' >/var/lib/postgresql/16/postmaster.pid
		systemctl daemon-reload && systemctl start postgresql`)
	in := "cd /root/guide && export EDITOR=/root/editor DEPLOY_SSH_AGE_KEY_FILE=/root/.ssh/id_alice && "
	w.sh(t, r.Deployer, in+"deploy-ssh secrets edit secrets/pool-token.age && git add secrets")
	here, there := w.watch(t, r.Deployer, "correct horse"), w.watch(t, web1, "correct horse")
	for _, name := range []string{"docs/secrets.md", "docs/steps.md"} {
		text, err := os.ReadFile("../../" + name)
		if err != nil {
			t.Fatal(err)
		}
		document, err := guide.Parse(name, string(text))
		if err != nil {
			t.Fatal(err)
		}
		for _, block := range document.Blocks {
			if block.Why != "TestModules" {
				continue
			}
			for _, command := range block.Commands {
				if command == "deploy-ssh secrets" { // as after a reboot
					w.sh(t, web1, "umount -l /run/deploy-ssh-secrets; rm -rf /run/deploy-ssh-secrets")
				}
				said := w.sh(t, r.Deployer, in+command+" 2>&1")
				if t.Log(said); strings.Contains(said, "correct horse") {
					t.Errorf("%s prints the secret", command)
				}
			}
		}
	}
	crash := w.sh(t, r.Deployer, in+`GOTRACEBACK=crash EDITOR='sh -c "kill -ABRT \$PPID; sleep 1"' deploy-ssh secrets edit secrets/db-password.age 2>&1 || :`)
	if has(t, crash, "goroutine 1"); strings.Contains(crash, "correct horse") {
		t.Error("a crash prints the secret")
	}
	for where, seen := range map[string]func() string{"the deployer": here, "the host": there} {
		want(t, "processes with the secret on "+where, seen(), "")
	}
	want(t, "the host has", w.sh(t, web1, `cat /run/deploy-ssh-secrets/db-password /var/lib/postgresql/17/shop; systemctl is-active postgresql`), "correct horseorders\nactive")
	want(t, "initdb got", w.sh(t, web1, "cat /var/lib/postgresql/17/options"), "--encoding=UTF8 --lc-collate=en_US.UTF-8 --lc-ctype=en_US.UTF-8 --allow-group-access")
	// With a digest, anybody could guess a weak password.
	if facts := w.sh(t, r.Deployer, in+"deploy-ssh facts .#nodes file path=/run/deploy-ssh-secrets/db-password --json"); !strings.Contains(facts, "0400") || strings.Contains(facts, "sha256") {
		t.Errorf("facts of a secret: %s", facts)
	}
	want(t, "the load balancer says", w.sh(t, r.Deployer, "cd /root/guide && ./pool show"), "")
	want(t, "files with the secret on the host", w.sh(t, web1, `grep -rlF -D skip "correct horse" /etc /nix/var /root /run /tmp /var || :`), "/run/deploy-ssh-secrets/db-password")
	if found := w.sh(t, r.Deployer, `grep -rlF "correct horse" ~ /tmp /nix/store --exclude=editor --exclude=pool || :`); strings.TrimSpace(found) != "" {
		t.Errorf("files of the deployer have the secret: %s", found)
	}
}

// watch looks for a text in the arguments and the environment of all processes of a machine. The function that it returns ends
// that, and names those that had it.
func (w *planner) watch(t *testing.T, h *rig.Host, text string) func() string {
	t.Helper()
	if err := h.WriteFile(t.Context(), "/root/watched", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	w.sh(t, h, `cat >/root/watch <<'END'
while [ -e /root/watched ]; do
	grep -alFf /root/watched /proc/[0-9]*/cmdline /proc/[0-9]*/environ | while read -r file; do
		line=$(tr '\0\n' '  ' <"${file%/*}/cmdline")
		# A process has the arguments of its parent until it has any of its own.
		[ "${file##*/}" = environ ] || printf %s "$line" | grep -qFf /root/watched || continue
		echo "${file##*/}: $line"
	done
	sleep 0.05
done
END
setsid sh /root/watch </dev/null >/root/seen 2>/dev/null &`)
	return func() string {
		t.Helper()
		w.sh(t, h, `sh -c 'sleep 0.5; :' proof "`+text+`"`)
		seen := w.sh(t, h, "rm /root/watched; sort -u /root/seen; rm /root/watch /root/seen")
		if !strings.Contains(seen, "proof") {
			t.Error("nobody has watched the processes")
		}
		return strings.Join(slices.DeleteFunc(strings.Split(seen, "\n"), func(line string) bool { return strings.Contains(line, "proof") }), "\n")
	}
}
