package scenario_test

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

func TestPostgresUpgrade(t *testing.T) {
	tooltest.Weekly(t)
	if _, err := exec.LookPath("micromamba"); err != nil {
		t.Skip("needs micromamba, to install PostgreSQL 17 and 18")
	}
	t.Parallel()
	w := startDataWorld(t)
	const programs = rigworld.Postgres
	if err := rigworld.InstallPostgres(t.Context(), w.rig.Host("web")); err != nil {
		t.Fatal(err)
	}
	// As on NixOS, a script links the settings.
	runs := func(major int, settings string) string {
		return fmt.Sprintf(`toplevel = system {
			"postgresql.service" = service ''
				User=postgres
				KillSignal=SIGINT
				KillMode=mixed
				Environment="PGDATA=/var/lib/postgresql/%[2]d"
				ExecStartPre=/bin/sh ${builtins.toFile "pre-start" "ln -sfn ${builtins.toFile "postgresql.conf" %[3]q} $PGDATA/postgresql.conf"}
				ExecStart=%[1]s/%[2]d/bin/postgres
				ExecStartPost=/bin/sh -c 'until %[1]s/%[2]d/bin/pg_isready -q; do sleep 0.1; done' '';
			"front.service" = front "postgresql.service";
		} { };`, programs, major, settings)
	}
	upgrade := func(major int) string {
		return fmt.Sprintf(`modules = [ (lib.postgresUpgrade { from = 17; to = 18; package = "%s/%d"; }) ];`, programs, major)
	}
	sql := func(query string) string {
		return fmt.Sprintf("runuser -u postgres -- %s/18/bin/psql -XAt -c %q; ", programs, query)
	}
	const allRun = "systemctl is-active postgresql; systemctl is-active front; "
	const invocations = "systemctl show -p InvocationID postgresql front"
	w.web(0, "useradd -r postgres; install -d -o postgres /var/lib/postgresql; runuser -u postgres -- "+programs+"/17/bin/initdb -E LATIN1 --locale=C --wal-segsize=2 /var/lib/postgresql/17")
	w.node(runs(17, ""))
	w.deployer(0, "deploy-ssh apply")
	w.web(0, "systemctl start front; "+sql("create table orders as select generate_series(1, 100); create table odd (f regproc)"))

	t.Log("nothing stops for the wrong package or folder, or for data that pg_upgrade can't take")
	before := w.web(0, invocations)
	w.node(runs(18, "") + upgrade(17))
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "`package` is not PostgreSQL 18")
	w.node(strings.Replace(runs(18, ""), "PGDATA=/var/lib/postgresql/18", "PGDATA=/var/lib/postgresql", 1) + upgrade(18))
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "neither inside /var/lib/postgresql/17 nor around it")
	w.node(runs(18, "shared_preload_libraries = 'missing'") + upgrade(18))
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", "before-failed", "public.odd.f")
	w.web(0, sql("drop table odd"))
	w.deployer(verdict.ExitFailed, "deploy-ssh apply", `could not access file "missing"`)
	want(t, "the services' runs", w.web(0, invocations), before)
	w.web(0, "ls /var/lib/postgresql", "^17\n$")
	w.node(runs(18, "shared_preload_libraries = 'pg_stat_statements'") + upgrade(18))

	t.Log("the step is killed while pg_upgrade has started a server of its own")
	w.deployer(0, "setsid sh -c 'echo $$ >/root/pid; exec deploy-ssh apply' >/dev/null 2>&1 </dev/null &")
	w.web(0, `timeout 120 sh -c 'until grep -qsx 50432 /var/lib/postgresql/17/postmaster.pid; do sleep 0.02; done'
		step=$(ps -o pgid= -p $(pgrep -x pg_upgrade)); kill -STOP -$((step)); echo $((step)) >/root/step`)
	w.deployer(0, "kill -KILL $(cat /root/pid)")
	w.web(0, "kill -KILL -$(cat /root/step); ! systemctl is-active front")
	w.deployer(0, "deploy-ssh apply", "switched")
	w.web(0, allRun+sql("select count(*) from orders")+sql("show data_checksums")+sql("show server_encoding")+sql("show server_version")+"ls /var/lib/postgresql",
		"100\noff\nLATIN1\n18.*\n17\n18\n$")

	t.Log("the line may stay")
	w.web(0, sql("insert into orders values (101)"))
	w.node(runs(18, "") + upgrade(18))
	w.deployer(0, "deploy-ssh apply", "switched")
	w.web(0, "systemctl start front; "+sql("select count(*) from orders"), "101")

	t.Log("after a rollback, the upgrade starts from the old cluster again, which now has checksums")
	w.web(0, "runuser -u postgres -- "+programs+"/17/bin/pg_checksums --enable /var/lib/postgresql/17; touch /var/lib/postgresql/18/global/pg_control")
	w.node(runs(17, ""))
	w.deployer(0, "deploy-ssh apply --accept-danger postgresql:/var/lib/postgresql/18-to-17")
	w.node(runs(18, "") + "modules = [ (lib.postgresUpgrade { from = 17; to = 18; }) ];")
	w.deployer(0, "deploy-ssh apply", "switched", "the earlier copy is now in")
	w.web(0, sql("select count(*) from orders")+sql("show data_checksums")+"cat /var/lib/postgresql/18.*/PG_VERSION", "100\non\n18\n")
}
