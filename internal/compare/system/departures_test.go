package system

import (
	"fmt"
	"strings"
	"testing"
)

func withState(s source) source {
	s["shop"] = state + s["shop"]
	return s
}

func creating(name string, s source) source {
	s["postgresql-setup"] = "ExecStart=psql -tAc 'CREATE DATABASE \"" + name + "\"'"
	return s
}

// In want, a question mark follows a departure that takes a SQLite file on the host.
func TestDepartures(t *testing.T) {
	const toServer, fromServer = "shop: SQLite to PostgreSQL?", "shop: PostgreSQL to SQLite"
	for _, c := range []struct {
		name, want string
		source     source
	}{
		{"a variable", toServer, source{"shop": state + `{|Environment="SHOP_DBENGINE=postgresql"}`}},
		{"a URL", toServer, withState(settings("{|DATABASE_URL=postgresql:///shop?host=/run/postgresql}"))},
		{"a section of INI", toServer, withState(settings("[database]\ntype = {sqlite3|postgres}\npath = /var/lib/shop/a.sqlite"))},
		{"a map of YAML", toServer, withState(settings("database:\n  args:\n    a: b\n  name: {sqlite3|psycopg2}"))},
		{"an option", toServer, withState(script("shop", "", `shop --db-type "{sqlite|pgsql}"`))},
		{"a socket", toServer, source{"shop": state + "{|Environment=DB_HOST=/run/postgresql}"}},
		{"a required unit", toServer, source{"shop": state + "{|Requires=postgresql.target}"}},
		{"another server", "shop: MySQL to PostgreSQL", settings("db={mariadb|postgres}")},
		{"only the order shows another server", "shop: MySQL to PostgreSQL", source{"shop": "After={mysql|postgresql}.service"}},
		{"back to SQLite", fromServer, settings("DB_TYPE={postgres|sqlite3}")},
		{"back to the default", fromServer, source{"shop": state + "{Environment=DB_ENGINE=postgresql|}"}},
		{"the settings may be in a secret", fromServer + "?", source{"shop": state + "EnvironmentFile=/run/keys/a\n{Environment=DB_ENGINE=postgresql|}"}},
		{"only the address goes", fromServer + "?", source{"shop": state + "{Environment=DB_HOST=/run/postgresql|}"}},
		{"another name", "shop: PostgreSQL a to PostgreSQL b", creating("b", settings("[database]\ntype=postgres\nname={a|b}"))},
		{"another name in a URL", "shop: PostgreSQL a to PostgreSQL b", creating("b", settings("db_url=postgres://host/{a|b}?ssl=1"))},
		{"two services of one application", toServer, source{"shop": state + "{|Requires=postgresql.target}", "shop-jobs": state + "{|Requires=postgresql.target}"}},
		{"two applications", "blog: SQLite to MySQL?, shop: SQLite to MySQL?", source{"shop": state + "{|Requires=mysql.service}", "blog": "StateDirectory=blog\n{|Requires=mysql.service}"}},

		{"a name that nothing creates", "", creating("a", settings("db_url=postgres://host/{a|b}"))},
		{"another address", "", creating("a", withState(settings("db_url=postgres://{|db.example.org}/a")))},
		{"the server moves to another host", "", source{"shop": state + "{Requires=postgresql.target|}\nEnvironment=DB_TYPE=postgres DB_HOST={/run/postgresql|db}"}},
		{"it only stops requiring the server", "", source{"shop": state + "{Requires=postgresql.target|}"}},
		{"the URL moves to a file", "", source{"shop": state + "Environment={DATABASE_URL=postgres:///a|DATABASE_URL_FILE=/run/secrets/db}"}},
		{"a script reads it from one", "", source{"shop": state + `{Environment=DATABASE_URL=postgres:///a|ExecStartPre=/bin/sh -c 'DATABASE_URL="$(cat /run/keys/db)" shop'}`}},
		{"or sources one", "", source{"shop": state + "{Environment=DATABASE_URL=postgres:///a|ExecStartPre=/bin/sh -c 'set -a; . /run/keys/db; shop'}"}},
		{"the settings move to a new secret", "", source{"shop": state + "{Environment=DATABASE_URL=postgres:///a|EnvironmentFile=/run/keys/a}"}},
		{"a setup job loses its settings", "", source{"shop": state + "Type=oneshot\n{Environment=DB_TYPE=postgres|}"}},
		{"it is only ordered after a server", "", source{"shop": state + "{|After=postgresql.service}"}},
		{"a default for an unused engine", "", withState(settings("[database]\ntype=sqlite\n{|host=/run/postgresql}"))},
		{"a user called postgres", "", withState(settings("{|DB_USER=postgres}"))},
		{"a section has ended", "", withState(settings("database:\n  path: a\nsource:\n  {|type: postgres}"))},
		{"it reads a server's metrics", "", withState(settings("{|[[inputs.postgresql]]\naddress = \"host=/run/postgresql\"}"))},
		{"a backup", "", source{"backup": state + "{|Requires=postgresql.target}"}},
	} {
		var got []string
		for _, d := range Departures(c.source.read(t, "$1"), c.source.read(t, "$2")) {
			text := strings.Join(strings.Fields(fmt.Sprintln(d.Service.Name+":", d.From, d.FromName, "to", d.To, d.ToName)), " ")
			if len(d.SQLiteIn) > 0 {
				text += "?"
			}
			got = append(got, text)
		}
		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: expected %q, got %q", c.name, c.want, got)
		}
	}
}
