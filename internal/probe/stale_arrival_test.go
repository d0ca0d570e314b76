package probe

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

const (
	sopsToken    = "/run/secrets/token"
	sopsTemplate = "/run/secrets/rendered/env"
	sopsUnit     = "sops-install-secrets.service"
	sopsManifest = `{"secrets":[{"path":"` + sopsToken + `","reloadUnits":["app.service"],"sopsFile":"x"},{"path":"/var/key","reloadUnits":[],"sopsFile":"x"}],` +
		`"templates":[{"content":"T=<SOPS:1:PLACEHOLDER>","path":"` + sopsTemplate + `","reloadUnits":["app.service"]}]}`
)

// sopsHost is a host on which a unit installs secrets as sops-nix does.
type sopsHost struct {
	*scripttest.Host
	t          *testing.T
	generation int
	starts     int
	// switchTime is when the last switch began, in milliseconds since the boot. Each switch takes a second.
	switchTime int
}

// declaredSecrets are the lines of the deployer's list for sopsManifest.
const declaredSecrets = "- secret " + sopsToken + "\n- secret /var/key\n- secret " + sopsTemplate

// newSopsHost returns one whose application names a secret at the end of its settings.
func newSopsHost(t *testing.T, h *scripttest.Host, settings string) *sopsHost {
	watch(h, declaredSecrets)
	if i := strings.Index(settings, "/"); i >= 0 {
		watch(h, declaredSecrets, "app.service secret "+settings[i:])
	}
	h.Put(merged(
		tree{"/run/deploy-ssh": scripttest.Folder, "/nix/store/d-manifest.json": sopsManifest, "/var/key": "-> /run/secrets/key"},
		serviceFiles(sopsUnit, "ExecStart=sops-install-secrets /nix/store/d-manifest.json"), serviceFiles("app.service", settings)))
	s := &sopsHost{Host: h, t: t}
	s.describeApp("")
	s.install("old")
	s.start("app.service", -time.Hour)
	return s
}

func (s *sopsHost) describeApp(properties string) {
	answerAbout(s.Host, map[string]string{sopsUnit: "SubState=exited", "app.service": properties})
}

// install writes a new generation of the secrets, and moves the link.
func (s *sopsHost) install(value string) {
	s.generation++
	folder := fmt.Sprint("/run/secrets.d/", s.generation)
	s.Put(tree{folder + "/token": value, folder + "/key": value, folder + "/rendered/env": "T=" + value, folder + "/other": "same"})
	s.Put(tree{"/run/secrets": "-> " + folder})
	s.start(sopsUnit, -time.Second)
}

// date is that of the last change of a file or link, plus an offset.
func (s *sopsHost) date(path string, offset time.Duration) time.Time {
	date, err := time.Parse("2006-01-02 15:04:05.999999999 -0700\n", s.Output("stat -c %z "+path))
	if err != nil {
		s.t.Fatal(err)
	}
	return date.Add(offset).UTC()
}

// start gives a unit a new invocation, which began this long after the link moved.
func (s *sopsHost) start(unit string, offset time.Duration) {
	s.startAt(unit, s.date("/run/secrets", offset))
}

func (s *sopsHost) startAt(unit string, date time.Time) {
	s.starts++
	s.Put(tree{invocations + unit: fmt.Sprint("-> start", s.starts)})
	s.Output("touch -h -d " + date.Format(time.RFC3339Nano) + " " + invocations + unit)
}

// reloaded has the properties of a service whose reload began this long after the link moved, and ended this many milliseconds
// after the switch began.
func (s *sopsHost) reloaded(offset time.Duration, end int) string {
	const format = "Mon,2006-01-02,15:04:05.000000,UTC"
	return fmt.Sprintf("ExecReload={,path=kill,;,start_time=[%s],;,stop_time=[n/a],} StateChangeTimestamp=%s StateChangeTimestampMonotonic=%d000 ",
		s.date("/run/secrets", offset).Format(format), s.date("/run/secrets", time.Minute).Format(format), s.switchTime+end)
}

func (s *sopsHost) switchWith(activate func()) {
	s.switchTime += 10000
	s.Output(Scripts.Program("noteinputs.sh", nil).Call("note_inputs", fmt.Sprint(s.switchTime)).String())
	activate()
	s.Output(Scripts.Program("noteinputs.sh", nil).Call("amend_inputs", fmt.Sprint(s.switchTime+1000)).String())
}

// rotate is a switch that installs a value, and restarts the application this long after the link moved.
func (s *sopsHost) rotate(value string, offset time.Duration) {
	s.switchWith(func() {
		s.install(value)
		s.start("app.service", offset)
	})
}

func (s *sopsHost) expectStale(when, want string) {
	s.t.Helper()
	if got := staleOn(s.t, s.Host); got != want {
		s.t.Errorf("%s: expected %q, got %q", when, want, got)
	}
}

const (
	early      = -time.Millisecond
	late       = time.Millisecond
	staleToken = "app.service secret " + sopsToken
)

func TestAServiceThatStartsDuringARotation(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, path, value string
		offset            time.Duration
		properties        string
		isStale           bool
	}{
		{"before the link moves", sopsToken, "new", early, "", true},
		{"after it", sopsToken, "new", late, "", false},
		{"in the same tick", sopsToken, "new", 0, "", true},
		{"in the same tick, but ordered after the installer", sopsToken, "new", 0, "After=basic.target," + sopsUnit, false},
		{"the same value is written again", sopsToken, "old", early, "", false},
		{"only other secrets change", "/run/secrets/other", "new", early, "", false},
		{"a template", sopsTemplate, "new", early, "", true},
		{"a template, after the link", sopsTemplate, "new", late, "", false},
		{"a path of its own", "/var/key", "new", early, "", true},
		{"a pattern", "/run/secrets/t*", "new", early, "", true},
		{"a slow start is no reload", sopsToken, "new", early, "StateChangeTimestampMonotonic=90000000 ActiveEnterTimestampMonotonic=90000000 " +
			"StateChangeTimestamp=Fri,2999-01-04,00:00:00.000000,UTC", true},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			s := newSopsHost(t, h, "ExecStart=a "+tt.path)
			s.switchWith(func() {
				s.install(tt.value)
				s.start("app.service", tt.offset)
				s.describeApp(tt.properties)
			})
			want := ""
			if tt.isStale {
				want = "app.service secret " + tt.path
			}
			s.expectStale("after the switch", want)
		})
	}
}

func TestAnEarlyStartIsRememberedUntilItIsCured(t *testing.T) {
	scripttest.Each(t, "", func(t *testing.T, h *scripttest.Host) {
		s := newSopsHost(t, h, "EnvironmentFile="+sopsToken)
		s.rotate("two", early)
		s.switchWith(func() { s.install("two") })
		s.expectStale("after another switch", staleToken)
		s.rotate("old", early)
		s.expectStale("after a rollback that restarts it too early again", staleToken)
		s.switchWith(func() { s.install("two") })
		s.expectStale("once the value that it has read is back", "")

		s.rotate("three", early)
		s.start("app.service", -time.Hour)
		s.expectStale("after a restart, even if the clock was set back", "")

		s.rotate("four", late)
		s.install("four")
		s.expectStale("a timely start, and then an activation by another tool", "")
	})
}

func TestAServiceThatIsNewInARotation(t *testing.T) {
	scripttest.Each(t, "", func(t *testing.T, h *scripttest.Host) {
		s := newSopsHost(t, h, "ExecStart=a")
		s.switchWith(func() {
			s.install("new")
			s.Put(serviceFiles("new.service", "EnvironmentFile="+sopsToken))
			watch(h, declaredSecrets, "new.service secret "+sopsToken)
			s.start("new.service", early)
			s.describeApp("")
		})
		s.expectStale("after the switch", "new.service secret "+sopsToken)
	})
}

func TestADeclaredReloadDuringARotation(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, path string
		offset     time.Duration
		want       string
	}{
		{"before the link moves", sopsToken, early, staleToken},
		{"after it", sopsToken, late, ""},
		{"a template, before the link", sopsTemplate, early, "app.service secret " + sopsTemplate},
		{"a template, after it", sopsTemplate, late, ""},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			s := newSopsHost(t, h, "ExecStart=a "+tt.path)
			s.switchWith(func() {
				s.install("new")
				s.describeApp(s.reloaded(tt.offset, 500))
			})
			s.expectStale("after the switch", tt.want)
			s.describeApp(s.reloaded(tt.offset, 3000))
			s.expectStale("if that reload outlasts the switch", tt.want)
			s.describeApp(s.reloaded(time.Second, 4000))
			s.expectStale("after another reload", "")
		})
	}
}

func TestASecretWithoutALink(t *testing.T) {
	t.Parallel()
	const agenixScript = `[ "/var/pass" != "/run/agenix/pass" ] && mkdir -p "$(dirname "/var/pass")"`
	for _, tt := range []struct {
		name, path string
		offset     time.Duration
		isStale    bool
	}{
		{"a start before agenix moves the file", "/var/pass", early, true},
		{"a start after that", "/var/pass", late, false},
		{"a job that writes the file itself", agenixToken, early, false},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			s := newSopsHost(t, h, "ExecStart=a "+tt.path)
			s.StandIn("journalctl", "")
			s.Put(merged(tree{tt.path: "old", "/nix/store/e-agenix-install": agenixScript},
				serviceFiles("agenix-install-secrets.service", "ExecStart=/nix/store/e-agenix-install")))
			s.switchWith(func() {
				s.Put(tree{tt.path: "new"})
				s.startAt("agenix-install-secrets.service", s.date(tt.path, -time.Second))
				s.startAt("app.service", s.date(tt.path, tt.offset))
				s.describeApp("")
			})
			if got := staleOn(t, h); (got == "app.service secret "+tt.path) != tt.isStale || strings.Contains(got, "install") {
				t.Errorf("the stale services are %q", got)
			}
		})
	}
}

func TestARotationByAnotherTool(t *testing.T) {
	scripttest.Each(t, "", func(t *testing.T, h *scripttest.Host) {
		s := newSopsHost(t, h, "EnvironmentFile="+sopsToken)
		s.rotate("two", late)
		s.install("two")
		s.expectStale("after an activation with the same value", "")
		s.install("three")
		s.expectStale("after one with a new value", staleToken)
		s.start("app.service", late)
		s.expectStale("after a restart", "")
	})
}
