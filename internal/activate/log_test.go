package activate

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func scan(log string) *logScanner {
	s := &logScanner{}
	s.Write([]byte(log))
	s.flush()
	return s
}

// The line before a failure is often a question, or a consequence of the real error.
func TestLogQuotesTheCause(t *testing.T) {
	const consequences = "chmod: cannot access 'a.tmp'\nmv: cannot stat 'a.tmp'\n"
	for name, tt := range map[string]struct{ log, cause string }{
		"a check that asks": {
			"WARNING: this upgrades the database\n\nDo you want to continue? [y/N]\nPre-switch check 'db' failed\n", "upgrades the database"},
		"a long check that asks": {
			"WARNING: this upgrades the database\n" + strings.Repeat("  a table\n", 90) + "Continue? [y/N]\nPre-switch check 'db' failed\n", "upgrades the database"},
		"age has no matching key": {
			"decrypting 'a.age' to 'a'...\nage: error: no identity matched\nage: report unexpected or unhelpful errors\n" + consequences + failedSnippet, "no identity matched"},
		"a later secret works": {
			"decrypting 'a.age' to 'a'...\nage: error: no identity matched\n" + consequences + "decrypting 'b.age' to 'b'...\n" + failedSnippet, "no identity matched"},
		"rage has no key": {
			"decrypting 'a.age' to 'a'...\n[agenix] WARNING: no readable identities\nError: Missing identities.\nPass one with -i.\n\n\n" + consequences + failedSnippet, "no readable identities"},
		"an unrelated warning comes first": {
			"warning: not applying UID change\na\nb\nc\nerror: no such file\nd\ne\nf\n" + failedSnippet, "no such file"},
	} {
		quoted := scan(tt.log).messages.BeforeFailure
		if !strings.Contains(asLines(quoted), tt.cause) || len(quoted) > 4 {
			t.Errorf("%s: %q", name, quoted)
		}
	}
}

// systemd-boot's installer is a Python program.
func TestLogFindsTheCauseOfATraceback(t *testing.T) {
	const frames = "Traceback (most recent call last):\n  File \"/nix/store/x\", line 3, in <module>\n    main()\n    ~~~~^^\n  File \"subprocess.py\", line 5, in run\n    raise\n"
	const called = "subprocess.CalledProcessError: Command 'check' returned non-zero exit status 1."
	for name, tt := range map[string]struct {
		log  string
		want lines
	}{
		"a tool has said why": {"/boot is not mounted\n" + frames + called, lines{"/boot is not mounted", called}},
		"a tool says nothing": {frames + called, lines{called}},
		"its own exception":   {"a\nb\nc\nd\n" + frames + "Exception: no loader", lines{"b", "c", "d", "Exception: no loader"}},
		"two exceptions": {frames + "OSError: full\n\nDuring handling of the above exception, another exception occurred:\n\n" + frames + "KeyError: 1",
			lines{"OSError: full", "KeyError: 1"}},
		"no traceback": {"  indented\ngrub-install: error: no disk", lines{"indented", "grub-install: error: no disk"}},
	} {
		if diff := cmp.Diff(tt.want, scan(tt.log+"\nFailed to install bootloader\n").last); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestLogChanges(t *testing.T) {
	got := scan(`stopping the following units: a.service, b.service
NOT restarting the following changed units: getty@tty1.service
modifying secrets: db, token
removing secret: old
reloading the following units: dbus.service
restarting the following user units: theirs.service
restarting the following units: sshd.service
starting the following units: a.service
the following new units were started: c.timer
would restart the following units: dry.service
`).changes
	want := verdict.Changes{
		Stopped: []string{"a.service", "b.service"}, Started: []string{"a.service", "c.timer"}, Restarted: []string{"sshd.service"},
		Reloaded: []string{"dbus.service"}, NotRestarted: []string{"getty@tty1.service"}, Secrets: []string{"db", "token"}, RemovedSecrets: []string{"old"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// failedSnippet is what agenix prints after its last secret, if one has failed.
const failedSnippet = "[agenix] symlinking new secrets to /run/agenix (generation 2)...\n[agenix] removing old secrets (generation 1)...\n" +
	"Activation script snippet 'agenixInstall' failed (1)\n"

func TestLogNamesUndecryptedSecrets(t *testing.T) {
	const noIdentity = "age: error: no identity matched any of the recipients"
	const otherFails = "Error: no user\nActivation script snippet 'users' failed (1)\n"
	good := func(name string) string {
		return "decrypting '/nix/store/x.age' to '/run/agenix.d/2/" + name + "'...\n"
	}
	bad := func(name string) string {
		return good(name) + noIdentity + "\nchmod: cannot access it\nmv: cannot stat it\n"
	}
	for name, tt := range map[string]struct{ log, secrets, quoted string }{
		"one among others":   {good("a") + bad("b") + good("c") + failedSnippet + otherFails, "b", noIdentity},
		"two":                {bad("a") + good("b") + bad("c") + failedSnippet, "a c", noIdentity},
		"rage":               {good("a") + "Error: No matching keys found\n" + failedSnippet, "a", "Error: No matching keys found"},
		"a later snippet":    {good("a") + "[agenix] symlinking...\n" + otherFails, "", "Error: no user"},
		"an earlier snippet": {otherFails + bad("a") + failedSnippet, "", "Error: no user"},
	} {
		m := scan(tt.log).messages
		if strings.Join(m.Undecrypted, " ") != tt.secrets || asLines(m.BeforeFailure) != tt.quoted {
			t.Errorf("%s: got the secrets %q and the lines %q", name, m.Undecrypted, m.BeforeFailure)
		}
	}
}

func TestLogShowsWhySopsHasFailed(t *testing.T) {
	const (
		imported    = "sops-install-secrets: Imported /etc/ssh/ssh_host_rsa_key as GPG key with fingerprint 55d2\n"
		undecrypted = "/bin/sops-install-secrets: failed to decrypt '/a.yaml': Error getting data key\n"
		failed      = "Activation script snippet 'setupSecrets' failed (1)\n"
	)
	for name, tt := range map[string]struct{ log, cause, quoted string }{
		"it can't decrypt":   {imported + undecrypted + failed, "sops-nix can't decrypt /a.yaml", strings.TrimSpace(undecrypted)},
		"another error":      {imported + "no such user\n" + failed, "", "no such user"},
		"an earlier snippet": {"no disk\nActivation script snippet 'a' failed (1)\n" + undecrypted + failed, "", "no disk"},
	} {
		m := scan(tt.log).messages
		if m.Sops.Cause != tt.cause || asLines(m.BeforeFailure) != tt.quoted {
			t.Errorf("%s: got the cause %q and the lines %q", name, m.Sops.Cause, m.BeforeFailure)
		}
	}
}

func asLines(quotes []message.Quote) string {
	var lines []string
	for _, q := range quotes {
		lines = append(lines, string(q))
	}
	return strings.Join(lines, "\n")
}
