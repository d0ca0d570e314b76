package host

import (
	"slices"
	"strings"
	"testing"
)

// service describes one that has run since the boot. Its properties are separated by semicolons.
func service(name, properties string) string {
	all := map[string]string{"Id": name + ".service", "ActiveState": "active", "SubState": "running", "ReloadResult": "success"}
	for property := range strings.SplitSeq(properties, ";") {
		key, value, _ := strings.Cut(property, "=")
		all[key] = value
	}
	line := "service "
	for key, value := range all {
		line += "\t" + key + "=" + value
	}
	return line
}

// describeInputs gives "UNIT KIND PATH" for each, with the obstacle if only a person may restart it.
func describeInputs(inputs []Input) string {
	var all []string
	for _, in := range inputs {
		all = append(all, strings.Join(strings.Fields(strings.TrimSuffix(in.Unit, ".service")+" "+string(in.Kind)+" "+in.Path+" "+string(in.Obstacle)), " "))
	}
	return strings.Join(all, "; ")
}

func staleOf(lines ...string) string { return describeInputs(answering(lines...).Stale) }

const (
	oldSecret  = "input app.service secret /s 2 5000=1"
	oldFile    = "input app.service file /f 2 5000=1"
	reloaded   = "StateChangeTimestampMonotonic=6000000"
	reloadsApp = `secret-history /s rotated "reloadUnits":["app.service"`
)

func TestWhichServicesAreStale(t *testing.T) {
	const secret, file, kept = "app secret /s", "app file /f", "X-RestartIfChanged=false"
	const oldUnit = "input app.service unit - 2 5000=1"
	app := func(properties string) string { return service("app", properties) }
	rows[string]{
		"a secret":                          {staleOf(oldSecret, app("")), secret},
		"a secret that is new":              {staleOf("input app.service secret /s 1 5000=missing", app("")), secret},
		"a secret that is missing":          {staleOf("input app.service secret /s missing 5000=1", app("")), ""},
		"its value is back":                 {staleOf("input app.service secret /s 1 5000=1 9000=2", app("")), ""},
		"it is stopping":                    {staleOf(oldSecret, app("ActiveState=deactivating")), ""},
		"a reload doesn't renew a secret":   {staleOf(oldSecret, app(reloaded)), secret},
		"sops-nix has reloaded it":          {staleOf(oldSecret, reloadsApp, app(reloaded)), ""},
		"sops-nix should have":              {staleOf(oldSecret, reloadsApp, app("")), secret},
		"sops-nix reloads another unit":     {staleOf(oldSecret, `secret-history /s rotated "reloadUnits":["myapp.service"`, app(reloaded)), secret},
		"systemd reads it at the start":     {staleOf(oldSecret, reloadsApp, app(reloaded+";LoadCredential=key:/s")), secret},
		"systemd reads a similar path":      {staleOf(oldSecret, reloadsApp, app(reloaded+";EnvironmentFile=-/s.env")), ""},
		"the unit that installs it":         {staleOf("input sops-install-secrets.service secret /s 2 5000=1", service("sops-install-secrets", "")), ""},
		"a service for a single connection": {staleOf("input a@1-2.service secret /s 2 5000=1", service("a@1-2", "TriggeredBy=a.socket")), ""},

		"a file":                             {staleOf(oldFile, app("")), file},
		"a reload is enough for it":          {staleOf(oldFile, app(reloaded)), ""},
		"but not one before the switch":      {staleOf(oldFile, app("StateChangeTimestampMonotonic=4000000")), file},
		"nor one before a second change":     {staleOf("input app.service file /f 3 5000=1 9000=2", app(reloaded)), file},
		"a slow start is no reload":          {staleOf(oldFile, app(reloaded+";ActiveEnterTimestampMonotonic=6000000")), file},
		"a failed reload":                    {staleOf(oldFile, app(reloaded+";ReloadResult=exit-code")), file},
		"a failed reload of the first value": {staleOf("input app.service file /f 1 1000=1 5000=2", app(reloaded+";ReloadResult=exit-code")), file},
		"a rollback after a failed reload":   {staleOf("input app.service file /f 1 5000=1 9000=2", app(reloaded+";ReloadResult=exit-code")), ""},
		"a reload and an environment file":   {staleOf("input app.service fixed /f 2 5000=1", app(reloaded)), file},
		"a file of a getty":                  {staleOf("input getty@1.service file /f 2 5000=1", service("getty@1", "")), ""},
		"a finished job's file":              {staleOf(oldFile, app("SubState=exited")), ""},
		"that of a tunnel":                   {staleOf(oldFile, app("SubState=exited;ExecStop=a")), file + " finished"},

		"its unit":                       {staleOf(oldUnit, app(kept)), "app unit forbidden"},
		"a unit that the switch reloads": {staleOf(oldUnit, app(kept+";X-ReloadIfChanged=true")), ""},
		"a unit that may restart now":    {staleOf(oldUnit, app("")), ""},
	}.check(t)
}

func TestObstaclesToARestart(t *testing.T) {
	obstacle := func(name, properties string, more ...string) string {
		stale := answering(append(more, "input "+name+".service secret /s 2 5000=1", service(name, properties))...).Stale
		i := slices.IndexFunc(stale, func(in Input) bool { return in.Unit == name+".service" })
		return strings.TrimSpace(string(stale[i].Obstacle) + " " + strings.TrimSuffix(stale[i].Blocker, ".service"))
	}
	const dump = "RequiredBy=dump.service"
	rows[string]{
		"a finished job":              {obstacle("app", "SubState=exited"), "finished app"},
		"a timer's job":               {obstacle("app", "TriggeredBy=app.timer"), "timer app"},
		"a daemon with a timer":       {obstacle("app", "TriggeredBy=app.timer;WantedBy=multi-user.target"), ""},
		"a running dump requires it":  {obstacle("app", dump, service("dump", "ActiveState=activating;TriggeredBy=dump.timer")), "timer dump"},
		"an idle one does":            {obstacle("app", dump, service("dump", "ActiveState=inactive;TriggeredBy=dump.timer")), ""},
		"systemd doesn't describe it": {obstacle("app", dump), "unanswered dump"},
		"it forbids a restart":        {obstacle("app", "X-RestartIfChanged=false"), "forbidden app"},
		"or a stop by hand":           {obstacle("app", "RefuseManualStop=yes"), "forbidden app"},
		"it only reloads":             {obstacle("app", "X-ReloadIfChanged=true"), "forbidden app"},
		"it has lost another secret":  {obstacle("app", "", "input app.service secret /t missing 5000=1"), "missing app"},
		"it sets up the network":      {obstacle("app", "Before=a.target network.target"), "login app"},
		"a VPN":                       {obstacle("tailscaled", ""), "login tailscaled"},
		"a reverse tunnel":            {obstacle("frp-home", ""), "login frp-home"},
		"the directory of users":      {obstacle("sssd", ""), "login sssd"},
		"a name like a tunnel's":      {obstacle("torrents", ""), ""},
		"a name like a router's":      {obstacle("birdnet", ""), ""},
		"a bridge requires it":        {obstacle("app", "RequiredBy=br0-netdev.service", service("br0-netdev", "")), "login br0-netdev"},
		"sshd requires it":            {obstacle("app", "RequiredBy=a.service", service("a", "BoundBy=sshd.service"), service("sshd", "")), "login sshd"},
		"every service requires it":   {obstacle("app", "RequiredBy=sysinit.target"), "login sysinit.target"},
		"services require each other": {obstacle("app", "RequiredBy=b.service", service("b", "RequiredBy=app.service")), ""},
	}.check(t)
}

func TestAStartOrReloadDuringARotation(t *testing.T) {
	const (
		day         = "2027-01-01"
		arrival     = "6000@" + day + "+10:00:01.5000000000=1"
		early, late = "10:00:01.499000", "10:00:01.501000"
		secret      = "app secret /s"
	)
	started := func(at, properties string) string {
		return staleOf("input app.service secret /s 2 "+arrival+" 6000@=2", reloadsApp, "service-run app.service id "+day+"+"+at, service("app", properties))
	}
	reload := func(at, endedMilliseconds string) string {
		return staleOf("input app.service secret /s 2 5000=1 "+arrival+" 6000@=2", reloadsApp, service("app",
			"ExecReload={ start_time=[Fri "+day+" "+at+" UTC] };StateChangeTimestamp=Fri "+day+" 10:09:00.000000 UTC;StateChangeTimestampMonotonic="+endedMilliseconds+"000"))
	}
	rows[string]{
		"a start before the link moves":       {started(early, ""), secret},
		"a start after it":                    {started(late, ""), ""},
		"in the same tick":                    {started("10:00:01.5", ""), secret},
		"but ordered after the installer":     {started("10:00:01.5", "After=basic.target sops-install-secrets.service"), ""},
		"a timely start, and a failed reload": {started(late, "ReloadResult=exit-code;StateChangeTimestampMonotonic=9000000;StateChangeTimestamp=Fri "+day+" 11:00:00 UTC"), ""},
		"a reload before the link moves":      {reload(early, "5500"), secret},
		"that outlasts the switch":            {reload(early, "8000"), secret},
		"a reload after it":                   {reload(late, "5500"), ""},
	}.check(t)
}

func TestWhetherAServiceWasStaleBeforeTheLastSwitch(t *testing.T) {
	wasStale := func(lines ...string) bool { return answering(lines...).Stale[0].WasStale }
	app := service("app", "")
	rows[bool]{
		"since that switch":       {wasStale(oldSecret, app), false},
		"noted after it":          {wasStale("input app.service secret /s 2 5000=1 6000@=2", app), false},
		"since an earlier one":    {wasStale("input app.service secret /s 2 5000=1 9000=2", app), true},
		"by another input":        {wasStale(oldSecret, "input app.service file /f 1 1000=1 5000=2", app), true},
		"which it has reloaded":   {wasStale(oldSecret, "input app.service file /f 2 1000=1 9000=2", service("app", reloaded)), false},
		"one that restarts too":   {wasStale(oldSecret, service("app", "BoundBy=b.service"), "input b.service secret /t 2 1000=1 5000=2", service("b", "")), true},
		"as an old release noted": {wasStale(oldSecret, app, "was-stale app.service"), true},
	}.check(t)
}

func TestServicesThatShareASecret(t *testing.T) {
	const failed = "ActiveState=failed"
	sharers := func(lines ...string) string {
		lines = append(lines, "secret-history /s rotated ", "secret-history /copy rotated ", "secret-user db.service /s", "service-run db.service id 2027-01-01+10:00:00", service("db", ""))
		return describeInputs(answering(lines...).SecretFacts.Sharers)
	}
	const staleDB, usesIt, usesCopy = "input db.service secret /s 2 5000=1", "secret-user app.service /s", "secret-user app.service /copy"
	rows[string]{
		"it has failed":          {sharers(staleDB, usesIt, service("app", failed)), "app secret /s"},
		"it has restarted":       {sharers(staleDB, usesIt, service("app", ""), "service-run app.service id 2027-01-01+10:00:00"), "app secret /s"},
		"it was stopped":         {sharers(staleDB, usesIt, service("app", "ActiveState=inactive")), ""},
		"it is stale itself":     {sharers(staleDB, usesIt, oldSecret, service("app", ""), "service-run app.service id 2027-01-01+10:00:00"), ""},
		"nothing is stale":       {sharers(usesIt, service("app", failed)), ""},
		"a copy of the password": {sharers(staleDB, usesCopy, service("app", failed+";After=db.service")), "app secret /copy; app secret /s"},
		"without an ordering":    {sharers(staleDB, usesCopy, service("app", failed)), "app secret /copy"},
		"an instance":            {sharers(staleDB, "secret-user job@.service /%i", service("job@s", failed), service("job@t", failed)), "job@s secret /s"},
		"a timer's job":          {sharers(staleDB, usesIt, service("app", failed+";TriggeredBy=app.timer")), "app secret /s timer"},
	}.check(t)
}

func TestInputsInUse(t *testing.T) {
	all := Services{}
	for _, line := range []string{service("app", "EnvironmentFile=/s"), service("job@a", ""), service("job@b", "ActiveState=inactive"), service("other", "")} {
		all.Add(line)
	}
	inputs := all.InUse([]Watched{{Unit: "app.service", Kind: WatchedSecret, Path: "/s"}, {Unit: "job@.service", Kind: WatchedFile, Path: "/etc/%i"}})
	if got := describeInputs(inputs); got != "app secret /s; job@a file /etc/a" || inputs[0].Reloadable || !inputs[1].Reloadable {
		t.Errorf("got %q: %+v", got, inputs)
	}
}
