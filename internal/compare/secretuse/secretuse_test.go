package secretuse

import (
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

const token, key = "/run/deploy-ssh-secrets/token", "/var/key"

// files has the texts of a folder of units, and of scripts by their absolute paths. TOKEN stands for a secret, and "-> NAME" for an alias.
type files map[string]string

func (f files) with(more files) files {
	all := maps.Clone(f)
	maps.Copy(all, more)
	return all
}

func (f files) system() System {
	folder := map[string]units.File{}
	texts := map[string]string{}
	for name, text := range f {
		texts[name] = strings.ReplaceAll(text, "TOKEN", token) + "\n"
		if alias, isAlias := strings.CutPrefix(text, "-> "); isAlias {
			folder[name] = units.File{Alias: alias}
		} else if !strings.HasPrefix(name, "/") {
			folder[name] = units.File{Text: texts[name], Masked: text == "masked"}
		}
	}
	s := System{Units: units.NewFolder(folder), Scripts: map[string]string{}}
	for _, script := range ScriptsOf(s.Units) {
		s.Scripts[script] = texts[script]
	}
	return s
}

func service(text string) files { return files{"a.service": text} }

func TestWhichServicesNameASecret(t *testing.T) {
	required, optional := []Use{{token, "a.service", true}}, []Use{{token, "a.service", false}}
	const start = "/nix/store/x-unit-script-a/bin/start"
	script := func(text string) files { return files{"a.service": "ExecStart=" + start + " ", start: text} }
	for name, tt := range map[string]struct {
		files files
		want  []Use
	}{
		"no units":               {},
		"a credential":           {service("LoadCredential=t:TOKEN"), required},
		"one with a default":     {service("LoadCredential=t:TOKEN\nSetCredential=t:none"), optional},
		"another one's default":  {service("LoadCredentialEncrypted=t:TOKEN\nSetCredential=tt:none"), required},
		"a drop-in":              {files{"a.service.d/overrides.conf": `Environment="FILE=TOKEN"`}, required},
		"prefixes":               {service("EnvironmentFile=-TOKEN\nExecStartPre=-cat TOKEN\nConditionPathExists=!TOKEN\nExecCondition=cat TOKEN"), optional},
		"a script":               {script("x=$(<TOKEN)"), required},
		"a privileged one":       {files{"a.service": "ExecStartPre=+" + start, start: "cat TOKEN"}, required},
		"one that may fail":      {files{"a.service": "ExecStartPre=-" + start, start: "cat TOKEN"}, nil},
		"one that looks first":   {script("if [ -f TOKEN ]; then\ncat TOKEN\nfi"), optional},
		"a short test":           {script("[ -f TOKEN ] && . TOKEN"), optional},
		"an ignored failure":     {script("cat TOKEN || true"), optional},
		"a key":                  {service("ExecStart=a --key=/var/key"), []Use{{key, "a.service", true}}},
		"other paths and texts":  {service("# TOKEN\nDescription=TOKEN\nExecStart=a /var/key.pub /mnt/var/key TOKEN-%i"), nil},
		"another kind of unit":   {files{"a.path": "PathExists=TOKEN"}, nil},
		"a masked service":       {files{"a.service": "masked", "a.service.d/overrides.conf": "EnvironmentFile=TOKEN"}, nil},
		"a service and an alias": {files{"a.service": "EnvironmentFile=TOKEN", "b.service": "-> a.service"}, required},
		"a template":             {files{"a@.service": "EnvironmentFile=TOKEN", "a@x.service": "-> a@.service"}, []Use{{token, "a@.service", true}, {token, "a@x.service", true}}},
	} {
		if diff := cmp.Diff(tt.want, tt.files.system().Uses([]string{key})); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}

	both := files{"a.service": "EnvironmentFile=-/var/key", "b.service": "EnvironmentFile=TOKEN"}
	if diff := cmp.Diff([]string{"a.service"}, both.system().UsersOf([]string{key})); diff != "" {
		t.Errorf("the users of one file (-want +got):\n%s", diff)
	}
}

func TestForRollback(t *testing.T) {
	job := service("EnvironmentFile=TOKEN")
	daemon := job.with(files{"multi-user.target.wants/a.service": ""})
	needed := job.with(files{"b.service": "Requires=c.service a.service"})
	instances := files{"a@.service": "EnvironmentFile=TOKEN"}
	states := func(unit, state string) host.SecretFacts {
		return host.SecretFacts{UnitStates: map[string]string{unit: state}}
	}
	down := states("sshd.service", "active")
	kept := host.SecretFacts{Old: []string{"token"}}
	for name, tt := range map[string]struct {
		target, running files
		facts           host.SecretFacts
		keptFor         string
		declared        []string
		want            string
	}{
		"present":                     {target: daemon, facts: host.SecretFacts{Present: []string{"token"}}, want: "present"},
		"kept":                        {target: daemon, facts: kept, keptFor: "/old", want: "present"},
		"kept for another system":     {target: daemon, facts: kept, keptFor: "/older", want: "missing"},
		"missing":                     {target: daemon, facts: down, want: "missing"},
		"declared and present":        {target: daemon, declared: []string{token}, want: "present"},
		"declared and missing":        {target: daemon, declared: []string{token}, facts: host.SecretFacts{Missing: []string{token}}, want: "missing"},
		"optional":                    {target: service("EnvironmentFile=-TOKEN")},
		"its service still runs":      {target: daemon, running: daemon, facts: states("a.service", "active"), want: "missing"},
		"it is down":                  {target: daemon, running: daemon, facts: states("a.service", "failed"), want: "missing awaited"},
		"a nightly job":               {target: job.with(files{"multi-user.target.wants/a.timer": ""}), facts: states("a.timer", "active"), want: "missing idle"},
		"an inactive target wants it": {target: job.with(files{"b.target.wants/a.service": ""}), facts: down, want: "missing idle"},
		"an active target wants it":   {target: job.with(files{"b.target.wants/a.service": ""}), facts: states("b.target", "active"), want: "missing"},
		"jobs need each other":        {target: needed.with(files{"a.service.wants/b.service": ""}), facts: down, want: "missing idle"},
		"a daemon needs it":           {target: needed.with(files{"multi-user.target.wants/b.service": ""}), facts: down, want: "missing"},
		"it would be restarted":       {target: job, facts: states("a.service", "active"), want: "missing"},
		"it has failed":               {target: job, facts: states("a.service", "failed"), want: "missing idle"},
		"an instance runs":            {target: instances, facts: states("a@x.service", "active"), want: "missing"},
		"no instance runs":            {target: instances, facts: states("ab@x.service", "active"), want: "missing idle"},
		"systemd has not answered":    {target: job, want: "missing"},
	} {
		h := host.Host{Chosen: "/old", OldSecrets: tt.keptFor, SecretFacts: tt.facts}
		var got string
		for _, use := range ForRollback(tt.target.system(), tt.running.system(), h, tt.declared) {
			got += map[bool]string{false: "present", true: "missing"}[use.Missing]
			if use.Awaited {
				got += " awaited"
			}
			if use.Idle {
				got += " idle"
			}
		}
		if got != tt.want {
			t.Errorf("%s: expected %q, got %q", name, tt.want, got)
		}
	}
}

func TestMayMatter(t *testing.T) {
	for name, tt := range map[string]struct {
		host  host.Host
		files []string
		want  bool
	}{
		"no rollback":               {host.Host{}, []string{token}, false},
		"no trace of secrets":       {host.Host{Chosen: "/old"}, nil, false},
		"the node has some":         {host.Host{Chosen: "/old"}, []string{token}, true},
		"the host has some":         {host.Host{Chosen: "/old", SecretFacts: host.SecretFacts{Present: []string{"a"}}}, nil, true},
		"it has kept old ones":      {host.Host{Chosen: "/old", OldSecrets: "/old"}, nil, true},
		"the target lists some":     {host.Host{Chosen: "/old", ChosenNeeds: host.Needs{All: []string{"a"}}}, nil, true},
		"it had some before a boot": {host.Host{Chosen: "/old", SecretFacts: host.SecretFacts{Origin: &host.Stamp{}}}, nil, true},
	} {
		if got := MayMatter(tt.host, tt.files); got != tt.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
