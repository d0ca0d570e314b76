package diagnosis

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func printed(start, text string) string {
	return fmt.Sprintf(`{"_PID":"7","PRIORITY":"6","_SYSTEMD_INVOCATION_ID":%q,"MESSAGE":%q}`+"\n", start, text)
}

func started(start string) string {
	return fmt.Sprintf(`{"_PID":"1","PRIORITY":"6","INVOCATION_ID":%q,"MESSAGE":"Started a."}`+"\n", start)
}

func failed(start, result string) string {
	return fmt.Sprintf(`{"_PID":"1","PRIORITY":"5","INVOCATION_ID":%q,"MESSAGE":"a: Main process exited"}
{"_PID":"1","PRIORITY":"4","INVOCATION_ID":%[1]q,"UNIT_RESULT":%q,"MESSAGE":"a: Failed with result"}
`, start, result)
}

func reload(result string) string {
	priority := map[bool]int{false: 6, true: 3}[result == "failed"]
	return fmt.Sprintf(`{"_PID":"1","PRIORITY":"%d","INVOCATION_ID":"1","JOB_TYPE":"reload","JOB_RESULT":%q,"MESSAGE":"Reloading a %[2]s"}`+"\n", priority, result)
}

func TestJournal(t *testing.T) {
	const restarted = `{"_PID":"1","PRIORITY":"6","INVOCATION_ID":"1","N_RESTARTS":"2","MESSAGE":"a: Scheduled restart job"}` + "\n"
	exited := failed("1", "exit-code")
	for _, tt := range []struct{ name, answer, want string }{
		{"the error", printed("1", "Connection refused") + printed("1", "bye") + exited, "a failed: Connection refused\n  | bye"},
		{"the last line", printed("1", "hello") + printed("1", "bye") + exited, "a failed: bye\n  | hello"},
		{"killed", printed("1", "0 errors") + failed("1", "signal"), "a failed: Main process exited\n  | 0 errors"},
		{"an older failure", printed("", "old error") + failed("0", "exit-code") + started("1") + exited, "a failed: Main process exited"},
		{"started again since", printed("1", "bye") + exited + printed("2", "0 errors"), "a failed: bye"},
		{"a late line without a start", started("1") + exited + printed("", "bye"), "a failed: bye"},
		{"a line that was stored before its start", printed("", "bye") + started("1") + exited, "a failed: bye"},
		{"a late line of an older start", printed("", "old error") + started("1") + printed("1", "bye") + exited, "a failed: bye"},
		{"colours", started("1") + `{"MESSAGE":[27,91,51,49,109,110,111]}` + "\n" + exited, "a failed: no"},
		{"a long line", printed("1", strings.Repeat("ä", 5000)+"z") + exited, "a failed: " + strings.Repeat("ä", keptStart) + "…" + strings.Repeat("ä", keptEnd-1) + "z"},
		{"restarted after a failure", printed("1", "bye") + exited + restarted, "a failed: bye"},
		{"restarted without one", printed("1", "usage") + restarted, "a failed: it no longer stays up, although its exit status is good\n  | usage"},
		{"a reload", printed("1", "an old error") + reload("") + printed("1", "Error: no such matcher") + reload("failed"), "a failed to reload: Error: no such matcher"},
		{"one without a word", exited + reload("") + reload("failed"), "a failed to reload: Reloading a failed"},
		{"a good reload", reload("") + printed("1", "0 errors") + reload("done"), ""},
		{"a crash after a reload", reload("failed") + printed("1", "bye") + exited, "a failed: bye"},
		{"no failure", printed("1", "error"), ""},
		{"a unit that we did not ask for", "unit b\n" + exited, ""},
	} {
		if got := strings.Join(Journal([]string{"a"}, "unit a\n"+tt.answer, noSecrets).Strings(), "\n"); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestRoom(t *testing.T) {
	for _, tt := range []struct {
		verdict verdict.Verdict
		answer  string
		want    cause.Kind
	}{
		{verdict.Unscheduled, "/run 4096 90000 0 100 50", cause.RunFull},
		{verdict.Unscheduled, "/run 4096 90000 80000 100 0", cause.RunFull},
		{verdict.Unfinalized, "/run 4096 90000 80000 100 50\n/nix/store 4096 100 5 100 50", 0},
		{verdict.CopyFailed, "/nix/store 4096 100 1 100 5", cause.StoreFull},
		{verdict.CopyFailed, "/nix/store 4096 100 1 0 0", cause.StoreFull},
		{verdict.CopyFailed, "/nix/store 4096 100 5 100 1", cause.NoInodes},
		{verdict.CopyFailed, "/nix/store 4096 100 60 100 50", 0},
		{verdict.CopyFailed, "/run 4096 0 0 0 0\n/nix/store 4096", 0},
	} {
		if got := Room(verdict.Decision{Verdict: tt.verdict, Reason: message.Of("No space left on device")}, tt.answer); got != tt.want {
			t.Errorf("%s, %q: cause %d, want %d", tt.verdict, tt.answer, got, tt.want)
		}
	}
	if got := Room(verdict.Decision{Verdict: verdict.CopyFailed, Reason: message.Of("hash mismatch")}, "/nix/store 4096 100 5 100 50"); got != 0 {
		t.Errorf("a nearly full store explains another error: cause %d", got)
	}
}

func FuzzAnswers(f *testing.F) {
	f.Add(printed("1", "a\nb\nc\nd\ne") + failed("1", "exit-code"))
	f.Add("/run 4096 90000 0 100 50")
	f.Fuzz(func(t *testing.T, answer string) {
		Room(verdict.Decision{Verdict: verdict.CopyFailed}, answer)
		for i, line := range strings.FieldsFunc(strings.Join(Journal([]string{"a"}, "unit a\n"+answer, noSecrets).Strings(), "\n"), func(r rune) bool { return r == '\n' }) {
			if i > mostLines+1 || len([]rune(line)) > len("a failed to reload: …")+keptStart+keptEnd || strings.Contains(line, "\n") {
				t.Errorf("line %d is %q", i, line)
			}
		}
	})
}

func TestScripts(t *testing.T) {
	tooltest.CheckScript(t, "journal", JournalScript([]string{"a.service"}, "d1", 0))
	tooltest.CheckScript(t, "room", RoomScript)
}
