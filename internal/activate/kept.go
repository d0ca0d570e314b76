package activate

import (
	"context"
	"io"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// RecordKept adds a change to the host's history that has activated nothing.
func RecordKept(ctx context.Context, conn Conn, change string) error {
	return conn.Run(ctx, remote.Script{Doing: "adding to the host's history", Text: keptScript(change)})
}

// ForgetLockOut removes the record of a deploy that the rollback timer has undone cleanly.
func ForgetLockOut(ctx context.Context, conn Conn, id string) error {
	return conn.Run(ctx, remote.Script{Doing: "removing the record of an old lock-out", Text: forgetScript(id)})
}

// LeaveUpgrade lets the host finish an activation by itself, with the Boot run entry, unless that may have locked people out.
func LeaveUpgrade(ctx context.Context, conn Conn, test, entry Run) error {
	return conn.Run(ctx, remote.Script{Doing: "telling the host to keep the upgrade", Text: leaveScript(test, entry), Output: io.Discard})
}

func leaveScript(test, entry Run) string {
	return Scripts.Program("guard/leave.sh", shell.Vars{"dir": test.dir(), "keep_script": keepProgram(test, startScript(entry, false))}).String()
}

func keepProgram(test Run, entryScript string) shell.Program {
	vars := sessionInputs(test, string(Test), 0)
	vars["login_user"] = test.User
	vars["login_units"] = strings.Join(host.LoginUnitPatterns, " ")
	vars["entry_script"] = entryScript
	return Scripts.Program("guard/keep.sh", vars)
}

func keptScript(change string) string {
	return Scripts.Program("history.sh", shell.Vars{"change": change}).Call("record_change", "kept").String()
}

func forgetScript(id string) string {
	return Scripts.Program("guard/forget.sh", shell.Vars{"id": id}).String()
}
