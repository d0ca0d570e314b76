package deploy

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Journal is the command that prints a host's journal without its secrets, as root if the node can become that.
// options are those of journalctl. sinceDeploy leaves out the lines from before the running system was deployed.
func Journal(options []string, sinceDeploy bool) Command {
	script := hostScripts.Program("logs.sh", shell.Vars{"since_deploy": sinceDeploy})
	program := []string{"sh", "-c", script.String(), "journalctl"}
	// Without --all, a line with terminal codes is "[61B blob data]", and in JSON a field above 4096 bytes is null.
	return Command{Args: slices.Concat(program, []string{"--no-pager", "--no-hostname", "--all"}, options), Root: true, OrLogin: true, journal: true}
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
