package system

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// describeWatched gives "UNIT KIND PATH" for each input of a service, without ".service".
func describeWatched(all []host.Watched) string {
	var lines []string
	for _, w := range all {
		if w.Unit != host.NoUnit {
			lines = append(lines, strings.TrimSpace(strings.TrimSuffix(w.Unit, ".service")+" "+string(w.Kind)+" "+w.Path+" "+w.Settings))
		}
	}
	return strings.Join(lines, ", ")
}

func TestInputsOfServices(t *testing.T) {
	const (
		token    = "/run/agenix/token"
		secret   = "app secret " + token
		ownPath  = "app secret /var/key"
		start    = "<unit-script-app-start>/bin/app-start"
		agenix   = `[ "/var/key" != "/run/agenix/key" ] && mkdir -p "$(dirname "/var/key")"`
		manifest = `{"secrets":[{"path":"/var/key"}],"templates":[{"path":"/var/env"}]}`
		units    = "/etc/systemd/system/"
	)
	for name, c := range map[string]struct {
		source source
		want   string
	}{
		"an environment file":        {source{"app": "EnvironmentFile=-" + token}, secret},
		"a credential in a drop-in":  {source{"app": "", units + "app.service.d/overrides.conf": "[Service]\nLoadCredential=t:" + token}, secret},
		"a continued line":           {source{"app": "ExecStart=a \\\n  --key " + token}, secret},
		"a mounted secret":           {source{"app": "BindReadOnlyPaths=" + token}, secret},
		"a script":                   {source{"app": "ExecStart=" + start, start: "#!/bin/sh\nx=$(cat " + token + ")"}, secret},
		"a comment in a script":      {source{"app": "ExecStart=" + start, start: "#!/bin/sh\n  # " + token}, ""},
		"the settings of a script":   {source{"app": "ExecStart=" + start, start: "#!/bin/sh\na -c <app.json>", "<app.json>": `{"key":"file:` + token + `"}`}, secret},
		"three files":                {source{"app": "ExecStart=<a>", "<a>": "<b>", "<b>": "<c>", "<c>": token}, secret},
		"four files":                 {source{"app": "ExecStart=<a>", "<a>": "<b>", "<b>": "<c>", "<c>": "<d>", "<d>": token}, ""},
		"files that name each other": {source{"app": "ExecStart=<a>", "<a>": "<b>", "<b>": "<a> " + token}, secret},
		"a restart trigger":          {source{"app": "X-Restart-Triggers=<triggers>", "<triggers>": "<app.conf>", "<app.conf>": token}, secret},
		"settings in /etc":           {source{"app": "ExecStart=a /etc/app.conf", "/etc/app.conf": "key " + token + ";"}, "app file /etc/app.conf, " + secret},
		"a service of NixOS":         {source{"sshd": "ExecStart=a -f <config>", "<config>": "HostKey " + token}, "sshd secret " + token},
		"a file of a package":        {source{"app": "ExecStart=<app-1.0>/app", "<app-1.0>/app": "#!/bin/sh\n" + token}, ""},
		"a binary":                   {source{"app": "ExecStart=<app>", "<app>": "\x00 " + token}, ""},
		"other paths and texts":      {source{"app": "# " + token + "\nExecStop=a " + token + "\nExecStart=a /mnt" + token + " /run/agenix/$x /run/agenix/%n /run/agenix/"}, ""},
		"a pattern":                  {source{"app": "EnvironmentFile=/run/secrets/t*"}, "app secret /run/secrets/t*"},
		"a template":                 {source{"job@": "EnvironmentFile=/run/agenix/%i"}, "job@ secret /run/agenix/%i"},
		"the settings of a declared instance": {
			source{"job@": "ExecStart=a /etc/%i.conf", "/etc/a.conf": token, "app": "[Unit]\nWants=job@a.service"},
			"job@ file /etc/%i.conf, job@a file /etc/a.conf, job@a secret " + token,
		},

		"another path of agenix":   {source{"app": "ExecStart=a /var/key /var/data", "/activate": agenix}, ownPath},
		"agenix as a unit":         {source{"app": "ExecStart=a /var/key", "agenix-install-secrets": "ExecStart=<agenix-install>", "<agenix-install>": agenix}, ownPath},
		"another path of sops-nix": {source{"app": "ExecStart=a /var/key", "/activate": "sops-install-secrets <manifest.json>", "<manifest.json>": manifest}, ownPath},
		"sops-nix for users":       {source{"app": "ExecStart=a /var/key", "/activate": "sops-install-secrets <manifest-for-users.json>", "<manifest-for-users.json>": manifest}, ownPath},
		"a template of sops-nix as a unit": {
			source{"app": "ExecStart=a /var/env", "sops-install-secrets": "ExecStart=sops-install-secrets <manifest.json>", "<manifest.json>": manifest},
			"app secret /var/env",
		},
		"another program's manifest": {source{"app": "ExecStart=a /var/key", "/activate": "other <manifest.json>", "<manifest.json>": manifest}, ""},

		"a file of its script":             {source{"app": "ExecStart=" + start, start: "#!/bin/sh\na /etc/app.conf"}, "app file /etc/app.conf"},
		"a file that its settings name":    {source{"app": "ExecStart=a <app.conf>", "<app.conf>": "/etc/other.conf"}, ""},
		"a file that systemd reads":        {source{"app": "EnvironmentFile=/etc/app.conf\nExecStart=a /etc/app.conf"}, "app fixed /etc/app.conf"},
		"a file that is only mounted":      {source{"app": "BindReadOnlyPaths=/etc/app.conf"}, ""},
		"a file that always changes":       {source{"app": "ExecStart=a /etc/resolv.conf"}, ""},
		"a file of a getty":                {source{"getty@": "ExecStart=a /etc/app.conf"}, ""},
		"a file of a job":                  {source{"app": "Type=oneshot\nExecStart=a /etc/app.conf " + token}, secret},
		"a job that has something to stop": {source{"app": "Type=oneshot\nExecStart=a /etc/app.conf\nExecStop=b"}, "app file /etc/app.conf"},
	} {
		if got := describeWatched(c.source.read(t, "$1").Inputs); got != c.want {
			t.Errorf("%s: expected %q, got %q", name, c.want, got)
		}
	}
}

func TestSettingsThatASwitchLeaves(t *testing.T) {
	const kept = "X-RestartIfChanged=false\n"
	for name, c := range map[string]struct {
		source   source
		old, new string
	}{
		"its program":            {source{"app": kept + "ExecStart={a|b}"}, "app unit - ExecStart=a;", "app unit - ExecStart=b;"},
		"only the new one stays": {source{"app": "{|RefuseManualStop=true}\n[Service]\nNice=1"}, "app unit - Nice=1;", "app unit - RefuseManualStop=true;Nice=1;"},
		"what needs no restart":  {source{"app": kept + "Nice=1\nExecReload={a|b}\n[Unit]\nDescription={a|b}"}, "app unit - Nice=1;", "app unit - Nice=1;"},
		"a trigger":              {source{"app": kept + "[Unit]\nX-Restart-Triggers={a|b}"}, "app unit - X-Restart-Triggers=a;", "app unit - X-Restart-Triggers=b;"},
		"a continued line":       {source{"app": kept + "ExecStart=a \\\n {a|b}"}, `app unit - ExecStart=a \; a;`, `app unit - ExecStart=a \; b;`},
		"the switch restarts it": {source{"app": "ExecStart={a|b}"}, "", ""},
		"a job":                  {source{"app": kept + "Type=oneshot\nExecStart={a|b}"}, "", ""},
		"a unit of systemd":      {source{"user@": kept + "Nice={1|2}"}, "", ""},
	} {
		before, after := c.source.read(t, "$1"), c.source.read(t, "$2")
		list := WatchList(before, after)
		if was, is := describeWatched(list[before.Toplevel]), describeWatched(list[after.Toplevel]); was != c.old || is != c.new {
			t.Errorf("%s: expected %q and %q, got %q and %q", name, c.old, c.new, was, is)
		}
	}
}
