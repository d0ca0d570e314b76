package deploy

import (
	"bytes"
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// JournalQuery says which lines of a journal to print.
type JournalQuery struct {
	// Options are those of journalctl, each with its value in one word.
	Options []string
	// SinceDeploy leaves out the lines from before the running system was deployed.
	SinceDeploy bool
	// IsPublic leaves out the lines that may have a secret which the host can no longer mask.
	IsPublic bool
}

// Journal is the command that prints a host's journal without its secrets, as root if the node can become that.
func Journal(q JournalQuery) Command { return Command{Root: true, OrLogin: true, journal: &q} }

// program returns the command to which the options are added. secretFiles are those of the node.
func (q JournalQuery) program(secretFiles []string, masks bool) []string {
	script := hostScripts.Program("logs.sh", shell.Vars{"since_deploy": q.SinceDeploy, "masks": masks, "node_secrets": strings.Join(secretFiles, " ")})
	// Without --all, a line with terminal codes is "[61B blob data]", and in JSON a field above 4096 bytes is null.
	return []string{"sh", "-c", script.String(), "journalctl", "--no-pager", "--no-hostname", "--all"}
}

// with adds arguments, which win over earlier ones.
func (q JournalQuery) with(more []string) JournalQuery {
	q.Options = slices.Concat(q.Options, more)
	return q
}

func (q JournalQuery) follows() bool { return slices.Contains(q.Options, "--follow") }

// once is the query that doesn't wait for new lines.
func (q JournalQuery) once() JournalQuery {
	q.Options = lists.Without(q.Options, []string{"--follow"})
	return q
}

// printJournal returns the exit status of journalctl.
func (w Visit) printJournal(ctx context.Context, q JournalQuery, printed *journalOutput) (status int, err error) {
	parts := []JournalQuery{q}
	if q.IsPublic {
		if parts, err = w.withoutOldSecrets(ctx, q, w.output(report.Stderr)); err != nil {
			return 0, err
		}
	}
	for _, part := range parts {
		stdout, stderr := w.output(report.Stdout), w.output(report.Stderr)
		printed.watch(part.Options, stdout, stderr)
		args := slices.Concat(part.program(w.job.Node.SecretFiles(), true), part.Options)
		if status, err = w.runPrinting(ctx, args, true, stdout, stderr); status != 0 || err != nil {
			break
		}
	}
	return status, err
}

// longestEntry keeps an entry on one line, without which its JSON would be invalid.
const longestEntry = 4 << 20

// noSuchUnit is journalctl's error for a glob that matches no unit.
const noSuchUnit = "Failed to add filter for units: No data available"

// journalRemark matches the lines of journalctl that are neither entries nor errors, such as "-- No entries --" and its hint
// for users other than root.
var journalRemark = regexp.MustCompile(`^(-- .* --$|Hint: |      )`)

// journalOutput tells an empty result from a failure. journalctl exits with 1 for both.
type journalOutput struct{ hasEntries, hasErrors bool }

// watch takes note of what passes through journalctl's two streams, and removes the terminal codes from its entries.
func (j *journalOutput) watch(args []string, stdout, stderr *report.Pieces) {
	isText := !slices.Contains(args, "--output=export")
	showEntry, showError := stdout.Piece, stderr.Piece
	stdout.Longest = longestEntry
	stdout.Piece = func(line []byte, open bool) {
		j.hasEntries = j.hasEntries || !journalRemark.Match(line)
		if isText && bytes.ContainsAny(line, "\x1b\r") {
			line = []byte(strings.ReplaceAll(strings.TrimRight(redact.Plain(string(line)), "\r"), "\r", " "))
		}
		showEntry(line, open)
	}
	stderr.Piece = func(line []byte, open bool) {
		if string(line) == noSuchUnit {
			return
		}
		j.hasErrors = j.hasErrors || !journalRemark.Match(line)
		showError(line, open)
	}
}

func (j *journalOutput) noEntries(status int) bool {
	return status == 1 && !j.hasEntries && !j.hasErrors
}
