package diagnosis

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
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

func TestLinesThatAreNoCause(t *testing.T) {
	own := func(text string) entry { return entry{Message: entryText(text)} }
	systemd := func(text string) entry { return entry{Message: entryText(text), PID: "1", Priority: "4"} }
	exit := entry{Message: "exited", PID: "1", Priority: "4", Result: "exit-code"}
	for want, entries := range map[string][]entry{
		"no database":                {own("no database"), own("Failed to set a limit, ignoring: Permission denied"), exit},
		"exited":                     {own("Failed to parse a line, ignoring"), exit},
		"timed out":                  {systemd("Unknown key 'A' in section [Service], ignoring."), systemd("timed out")},
		"fatal, ignoring all others": {own("fatal, ignoring all others"), exit},
		"fsconfig() failed":          {own("fsconfig() failed"), own("dmesg(1) may have more information after failed mount system call."), exit},
		"[emerg] no certificate":     {own("[emerg] no certificate"), own("nginx: configuration file /a test failed"), exit},
		"No such user, aborting.":    {own("starting"), own("No such user, aborting."), exit},
		"age: error: no identity":    {own("age: error: no identity"), own("chown: cannot access it"), exit},
	} {
		if got := explain("app", entries); strings.Split(got[0].Whole(), "\n")[0] != "app failed: "+want {
			t.Errorf("expected the cause %q, got %q", want, got)
		}
	}
}

func TestTheCauseInRealJournals(t *testing.T) {
	for _, tt := range []struct{ lines, want string }{
		{`nginx: [emerg] bind() to 0.0.0.0:80 failed (98: Address already in use)
2027/01/03 08:33:06 [emerg] 2831#2831: bind() to 0.0.0.0:80 failed (98: Address already in use)
2027/01/03 08:33:07 [emerg] 2831#2831: bind() to 0.0.0.0:80 failed (98: Address already in use)
2027/01/03 08:33:07 [emerg] 2831#2831: still could not bind()`,
			"[emerg] bind() to 0.0.0.0:80 failed (98: Address already in use)\n  | [emerg] still could not bind()"},
		{"2027/01/03 08:33:06 [emerg] 7#7: unknown directive \"a\"\nnginx: [emerg] unknown directive \"a\"", `nginx: [emerg] unknown directive "a"`},
		{`[5511] LOG:  unrecognized configuration parameter "a" in file "/p.conf" line 3
[5511] FATAL:  configuration file "/p.conf" contains errors`,
			"LOG:  unrecognized configuration parameter \"a\" in file \"/p.conf\" line 3\n  | FATAL:  configuration file \"/p.conf\" contains errors"},
		{`2027-01-03 08:33:07.123 UTC [9] LOG:  could not bind IPv4 address "127.0.0.1": Address already in use
2027-01-03 08:33:07.123 UTC [9] HINT:  Is another postmaster already running on port 5432?
2027-01-03 08:33:07.123 UTC [9] WARNING:  could not create listen socket for "localhost"
2027-01-03 08:33:07.123 UTC [9] FATAL:  could not create any TCP/IP sockets`, `LOG:  could not bind IPv4 address "127.0.0.1": Address already in use` + "\n  | HINT"},
		{"[9] FATAL:  could not write to file \"a\": No space left on device\n[8] LOG:  startup process (PID 9) exited with exit code 1\n[8] LOG:  aborting startup due to startup process failure",
			"FATAL:  could not write to file \"a\": No space left on device\n"},
		{`[9] PANIC:  could not locate a valid checkpoint record
[8] LOG:  startup process (PID 9) was terminated by signal 6: Aborted
[8] LOG:  terminating any other active server processes
[8] LOG:  shutting down due to startup process failure`, "PANIC:  could not locate a valid checkpoint record\n"},
		{"Can't handle RDB format version 13\nError reading the RDB base file a.rdb, AOF loading aborted", "Can't handle RDB format version 13\n"},
		{"12:M 03 Jan 2027 08:33:07.123 # Fatal error loading the DB", "Fatal error loading the DB"},
		{`time="2027-01-03T08:33:07Z" level=fatal msg="no token"`, `level=fatal msg="no token"`},
		{"[2027-01-03 08:33:07 +0000] [12] [ERROR] no module", "[ERROR] no module"},
		{"backup of 2027-01-03 08:33:07 failed [12] times", "backup of 2027-01-03 08:33:07 failed [12] times"},
	} {
		answer := "unit a\n"
		for line := range strings.SplitSeq(tt.lines, "\n") {
			answer += printed("1", line)
		}
		got := Journal([]string{"a"}, answer+failed("1", "exit-code"), noSecrets)[0].Quote
		if isWhole := !strings.HasSuffix(tt.want, "\n") && !strings.HasSuffix(tt.want, "HINT"); !strings.HasPrefix(string(got), tt.want) || (isWhole && string(got) != tt.want) {
			t.Errorf("expected %q, got %q", tt.want, got)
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

func TestAWarningIsRarelyTheCause(t *testing.T) {
	const portInUse = "Warning: Could not create server TCP listening socket *:6379: bind: Address already in use"
	for output, want := range map[string]string{
		"WARNING Memory overcommit must be enabled! A save may fail\nServer initialized\nBad file format": "Bad file format",
		"nginx: [warn] could not build optimal types_hash\nbye":                                           "bye",
		"level=warning msg=\"cannot read a\"\nbye":                                                        "bye",
		`{"level":"warn","msg":"cannot read a"}` + "\nbye":                                                "bye",
		"error: no database\nwarning: cannot clean up\nbye":                                               "error: no database",
		"WARN cannot read a\nnginx: configuration file /a test failed":                                    "nginx: configuration file /a test failed",
		"starting\nWARNING: no database":                                                                  "WARNING: no database",
		"invalid log level WARN\nbye":                                                                     "invalid log level WARN",
		"warnings.conf not found\nbye":                                                                    "warnings.conf not found",
		portInUse + "\nFailed listening on port 6379 (tcp), aborting.":                                    portInUse,
	} {
		if got := causeIn(output, ""); got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	}
}

func TestClutterIsLeftOut(t *testing.T) {
	const store = "/nix/store/2pi4ia8fr09y4yw7w1s0nfshlwbzjdlq-"
	for line, want := range map[string]string{
		store + "unit-script-a-start/bin/a-start: line 3: jq: command not found": "a-start: line 3: jq: command not found",
		store + "start.sh: line 3: no":                                           "start.sh: line 3: no",
		"Failed to execute " + store + "a-1.0/bin/a: Permission denied":          "Failed to execute …-a-1.0/bin/a: Permission denied",
		`open() "` + store + `a/b" failed (2: No such file)`:                     `open() "…-a/b" failed (2: No such file)`,
		"unknown directive in " + store + "nginx.conf:12":                        "unknown directive in " + store + "nginx.conf:12",
		"command=" + store + "a/bin/a a-secret":                                  "command=" + store + "a/bin/a a-secret",
		`cannot load certificate key "/k": BIO_new_file() failed (SSL: error:8000000D:system library::Permission denied:calling fopen(/k, r) error:10080002:BIO routines::system lib)`: `cannot load certificate key "/k": Permission denied`,
		`SSL_CTX_use_PrivateKey("/k") failed (SSL: error:05800074:x509 certificate routines::key values mismatch)`:                                                                     `SSL_CTX_use_PrivateKey("/k") failed: key values mismatch`,
	} {
		if got := causeIn(line, ""); got != want {
			t.Errorf("expected %q, got %q", want, got)
		}
	}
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
		{"an error of OpenSSL", "canary (SSL: error:05800074:x509::mismatch)", ""},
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
