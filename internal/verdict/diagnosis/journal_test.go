package diagnosis

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// journalctl writes such a message as a list of bytes.
func TestSecretInAMessageThatIsNotUTF8(t *testing.T) {
	for b := 0x80; b <= 0xff; b++ {
		text := "Canary" + string([]byte{byte(b)}) + "abcdef-12345678"
		var m entryText
		if err := json.Unmarshal([]byte(strings.ReplaceAll(fmt.Sprint([]byte(text)), " ", ",")), &m); err != nil {
			t.Fatal(err)
		}
		if shown := redact.NewRedactor(redact.New(text)).Text(string(m)); strings.Contains(shown, "Canary") || strings.Contains(shown, "abcdef") {
			t.Errorf("%q is shown as %q", text, shown)
		}
	}
}

func TestAContainerSpeaksForItself(t *testing.T) {
	const cleanup = `{"MESSAGE":"conmon: Failed to open cgroups file"}
{"MESSAGE":"Failed with result 'exit-code'.","_PID":"1","PRIORITY":"4","UNIT_RESULT":"exit-code"}`
	for output, want := range map[string]string{
		`{"MESSAGE":"DB_HOST is not set\n","CONTAINER_NAME":"app"}`: "app failed: DB_HOST is not set",
		"": "app failed: conmon: Failed to open cgroups file",
	} {
		if got := strings.Join(Journal([]string{"app"}, "unit app\n"+output+"\n"+cleanup, noSecrets).Strings(), "\n"); got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	}
}

func TestWhoseLinesAreShown(t *testing.T) {
	by := func(pid, text string) entry { return entry{Message: entryText(text), PID: pid, Priority: "4"} }
	exit := entry{Message: "exited", PID: "1", Priority: "4", Result: "exit-code"}
	timeout := entry{Message: "timed out", PID: "1", Priority: "4", Result: "timeout"}
	for want, entries := range map[string][]entry{
		"no database":                {by("7", "no database"), by("7", "app: Failed to set a limit, ignoring: Permission denied"), exit},
		"bad key, ignoring":          {by("7", "bad key, ignoring"), exit},
		"exited":                     {by("1", "Unknown key 'A' in section [Service], ignoring."), exit},
		"waiting for db | timed out": {by("7", "waiting for db"), timeout},
		"error: full | late":         {by("7", "error: full"), exit, by("7", "late"), by("8", "a"), by("8", "b"), by("8", "c")},
		"prepared | quick":           {by("7", "prepared"), exit, by("8", "quick")},
	} {
		if got := strings.Join(explain("app", entries).Lines, " | "); got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	}
}

func TestLastLines(t *testing.T) {
	const store = "/nix/store/2pi4ia8fr09y4yw7w1s0nfshlwbzjdlq-"
	// In want, a star marks the headline.
	for _, tt := range []struct{ name, output, want string }{
		{"nothing", "\n \n", ""},
		{"no error", "a\nb\nc\nd", "b | c | *d"},
		{"a closing remark", "mount: special device /dev/a does not exist.\n   dmesg(1) may have more information after failed mount system call.",
			"*mount: special device /dev/a does not exist. | dmesg(1) may have more information after failed mount system call."},
		{"a pattern hides no line", "error: a\nb\nc\nd\ne", "*error: a | c | d | e"},
		{"an old error", "error: a\nb\nc\nd\ne\nf\ng", "e | f | *g"},
		{"a warning", "WARNING a save may fail\nBad file format", "WARNING a save may fail | *Bad file format"},
		{"an indented cause", "Error: no config\n\nCaused by:\n    at least one server is needed", "*Error: no config | Caused by: | at least one server is needed"},
		{"nginx", "nginx: [emerg] bind() failed\n2027/01/03 08:33:06 [emerg] 2831#2831: bind() failed\n2027/01/03 08:33:07 [emerg] 2831#2831: bind() failed\nstill could not bind()",
			"*[emerg] bind() failed | still could not bind()"},
		{"PostgreSQL", "2027-01-03 08:33:07.123 GMT [9] LOG:  could not bind\n[9] HINT:  a\n[9] WARNING:  b\n[9] FATAL:  c\n[9] LOG:  d", "*LOG:  could not bind | WARNING:  b | FATAL:  c | LOG:  d"},
		{"Redis", "12:M 03 Jan 2027 08:33:07.123 # Fatal error loading the DB", "*Fatal error loading the DB"},
		{"logfmt", `time="2027-01-03T08:33:07Z" level=fatal msg="no token"`, `*level=fatal msg="no token"`},
		{"a time within a line", "backup of 2027-01-03 08:33:07 failed [12] times", "*backup of 2027-01-03 08:33:07 failed [12] times"},
		{"a script", store + "unit-script-a-start/bin/a-start: line 3: jq: command not found", "*a-start: line 3: jq: command not found"},
		{"Node", "      throw er; // Unhandled 'error' event\n      ^\n\nError: listen EADDRINUSE\n    at listenInCluster (node:net:1965:12)\nEmitted 'error' event on Server instance at:\n" +
			"    at process.processTicksAndRejections (node:internal/process/task_queues:82:21) {\n  port: 8080\n}\n\nNode.js v22.1.0", "*Error: listen EADDRINUSE"},
		{"Java", "java.lang.RuntimeException: a\n\tat a.B.c(B.java:1)\nCaused by: java.io.IOException: b\n\tat a.B.d(Native Method) ~[a.jar:1]\n\t... 12 more",
			"*java.lang.RuntimeException: a | Caused by: java.io.IOException: b"},
		{"Python", "Traceback (most recent call last):\n  File \"/a.py\", line 1, in <module>\n    main()\n    ^^^^^^\nKeyError('a')\nKeyError: 'port'", "*KeyError('a') | KeyError: 'port'"},
		{"Rust", "thread 'main' panicked at src/main.rs:2:5:\nno port\nstack backtrace:\n   0: rust_begin_unwind\n             at /a.rs:1:2\nnote: Some details are omitted, run with `RUST_BACKTRACE=full`",
			"*thread 'main' panicked at src/main.rs:2:5: | no port"},
		{"Go", "panic: no port\n\ngoroutine 1 [running]:\nmain.(*T).run(0x1, {0x2})\n\t/main.go:8 +0x1d\ncreated by main.main in goroutine 1\n\t/main.go:3", "*panic: no port"},
		{"Ruby", "a.rb:1:in 'run': no port (RuntimeError)\n\tfrom a.rb:3:in '<main>'", "*a.rb:1:in 'run': no port (RuntimeError)"},
	} {
		got := LastLines(strings.Split(tt.output, "\n"))
		if i := slices.Index(got.Lines, got.Headline); i >= 0 {
			got.Lines[i] = "*" + got.Headline
		}
		if shown := strings.Join(got.Lines, " | "); shown != tt.want {
			t.Errorf("%s: expected %q, got %q", tt.name, tt.want, shown)
		}
	}
}

// causeIn returns the cause that we find in the output of a unit with these settings.
func causeIn(output, settings string) string {
	answer := "unit a\n"
	for line := range strings.SplitSeq(output, "\n") {
		answer += printed("1", line)
	}
	cause, _, _ := strings.Cut(string(Journal([]string{"a"}, answer+failed("1", "exit-code")+settings, noSecrets)[0].Quote), "\n")
	return cause
}

func TestWhatSystemdLacksIsNamed(t *testing.T) {
	const settings = "EnvironmentFiles=/optional (ignore_errors=yes)\nEnvironmentFiles=/app.env (ignore_errors=no)\nUser=shop\nGroup=\nWorkingDirectory=/srv/shop\n"
	step := func(name string) string { return "a: Failed at step " + name + " spawning /bin/app: No such thing" }
	for output, want := range map[string]string{
		"a: Failed to load environment files: No such file":                                     "Failed to load environment files (/app.env): No such file",
		"a: Failed to set up mount namespacing: /srv/a: No such file\n" + step("NAMESPACE"):     "Failed to set up mount namespacing: /srv/a: No such file",
		"a: Changing to the requested working directory failed: No such file\n" + step("CHDIR"): "Changing to the requested working directory failed (/srv/shop): No such file",
		"a: Failed to determine user credentials: No such process\n" + step("USER"):             "Failed to determine user credentials (User=shop): No such process",
		"starting\n" + step("USER"):        "Failed at step USER spawning /bin/app (User=shop): No such thing",
		step("GROUP"):                      "Failed at step GROUP spawning /bin/app: No such thing",
		"Failed to load environment files": "Failed to load environment files",
		"no database":                      "no database",
	} {
		if got := causeIn(output, settings); got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	}
}

var noSecrets = redact.Redactor{}.Text

func TestASecretIsHiddenBeforeItsLineIsShortened(t *testing.T) {
	const store = "/nix/store/2pi4ia8fr09y4yw7w1s0nfshlwbzjdlq-"
	for _, tt := range []struct{ name, secret, after string }{
		{"a time", "2027-01-03 08:33:07 canary", ""},
		{"a process id", "[4711] canary", ""},
		{"a store path at its beginning", store + "a: canary", ""},
		{"a store path at its end", "canary " + store + "a", ": not found"},
		{"a long line", "canary" + strings.Repeat("0123456789", 100) + "canary", ""},
		{"the unit's name", "a: canary", ""},
	} {
		hide := redact.NewRedactor(redact.New(tt.secret)).Text
		answer := "unit a\n" + printed("1", tt.secret+tt.after) + failed("1", "exit-code")
		shown := hide(string(Journal([]string{"a"}, answer, hide)[0].Quote)) // all output passes the redactor, too
		if want := redact.Mark + tt.after; shown != want {
			t.Errorf("%s: expected %q, got %q", tt.name, want, shown)
		}
	}
}
