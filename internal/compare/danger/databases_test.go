package danger

import "testing"

const appState = "StateDirectory=app\n"

var takesUpPostgreSQL = service(appState, appState+"Environment=DB_TYPE=postgres")

func hasSQLite(names ...string) edit {
	return func(c *Change) {
		c.Host.SQLite = map[string][]string{"/var/lib/app": nil, "/var/lib/private/app": nil}
		for _, name := range names {
			c.Host.SQLite["/var/lib/app"] = append(c.Host.SQLite["/var/lib/app"], "/var/lib/app/"+name)
		}
	}
}

// afterFailure says that the old system's deploy has failed, and what the service was before that.
func afterFailure(unit string) edit {
	return func(c *Change) {
		good := clone(c.Old)
		good.setUnit("app.service", unit+"\n")
		good.reread()
		c.BeforeFailure = good.System
	}
}

func engine(name string) string { return appState + "Environment=DB_TYPE=" + name }

var databaseCases = []ruleCase{
	{"it leaves a SQLite file", "database: app.service would leave its SQLite database /var/lib/app/a.db for one in PostgreSQL", []edit{takesUpPostgreSQL, hasSQLite("a.db")}},
	{"it has none", "", []edit{takesUpPostgreSQL, hasSQLite()}},
	{"it has only caches", "", []edit{takesUpPostgreSQL, hasSQLite("cache/a.db", "cache.sqlite")}},
	{"the host can't look", "database: any SQLite database", []edit{takesUpPostgreSQL}},
	{"another server", "database: its MySQL database for one in PostgreSQL", []edit{service(engine("mysql"), engine("postgres"))}},
	{"a failed deploy is undone", "database?", []edit{service(engine("postgres"), appState), afterFailure(appState)}},
	{"a third database after a failed deploy", "database", []edit{service(engine("postgres"), engine("sqlite")), afterFailure(engine("mysql"))}},
	{"the deploy has failed for another reason", "database", []edit{service(engine("postgres"), appState), afterFailure(engine("postgres"))}},
}

func TestDatabases(t *testing.T) { check(t, databaseCases) }

func runsImage(options string) string { return "ExecStart=/bin/podman run " + options + " shop:1" }

func losesVolume(target string) edit {
	return service(runsImage("-v /srv/shop:"+target), runsImage(""))
}

var lossCases = []ruleCase{
	{"a volume goes", "state-directory: no longer have /srv/shop at /data", []edit{losesVolume("/data"), folders("/srv/shop", "")}},
	{"it is empty", "", []edit{losesVolume("/data"), folders("", "/srv/shop")}},
	{"it is a single file", "", []edit{losesVolume("/data/key"), kind("/srv/shop", isFile)}},
	{"nothing calls it data", "state-directory?", []edit{losesVolume("/films"), folders("/srv/shop", "")}},
	{"it came with a failed deploy", "state-directory?", []edit{losesVolume("/data"), afterFailure(runsImage(""))}},
	{"it was there before that deploy", "state-directory", []edit{losesVolume("/data"), afterFailure(runsImage("-v /srv/shop:/data"))}},
}

func TestLosses(t *testing.T) { check(t, lossCases) }
