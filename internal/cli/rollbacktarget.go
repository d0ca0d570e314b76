package cli

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file reads rollback's flags --to and --freeze.

// shortNumber has fewer digits than the shortest hash.
var shortNumber = regexp.MustCompile(`^[+-]?\d{1,6}$`)

// rollbackTarget is the value of --to.
type rollbackTarget struct{ *pipeline.Back }

func (t rollbackTarget) Set(text string) error {
	t.Generation, t.Commit = 0, ""
	switch {
	case shortNumber.MatchString(text):
		return count{&t.Generation, 1}.Set(text)
	case strings.TrimSpace(text) == "": // as from a variable that is not set
		return errors.New("expected a generation's number or a commit")
	case host.IsRunName(text):
		return fmt.Errorf("that is a run; to undo it, write %s", shell.Line("--run="+text))
	}
	t.Commit = text
	return nil
}

func (t rollbackTarget) String() string {
	if t.Back == nil || t.Generation == 0 && t.Commit == "" {
		return ""
	}
	if t.Commit != "" {
		return t.Commit
	}
	return strconv.Itoa(t.Generation)
}

func (rollbackTarget) Type() string { return "string" }

// withoutReason is the value of a bare --freeze.
const withoutReason = "true"

// freezeFirst is the value of --freeze. Like a switch, it also takes true and false.
type freezeFirst struct{ *pipeline.Back }

func (f freezeFirst) Set(text string) error {
	f.Freezes, f.Reason = text != "false", ""
	if text != withoutReason && f.Freezes {
		f.Reason = strings.ToValidUTF8(strings.TrimSpace(text), "�")
	}
	if len(f.Reason) > host.LongestReason {
		return fmt.Errorf("the reason has %d bytes; shorten it to %d", len(f.Reason), host.LongestReason)
	}
	return nil
}

func (f freezeFirst) String() string {
	switch {
	case f.Back == nil || !f.Freezes:
		return "false"
	case f.Reason == "":
		return withoutReason
	}
	return f.Reason
}

func (freezeFirst) Type() string { return "string" }
