package placement

import (
	"bytes"
	_ "embed"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/command"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

var (
	//go:embed folder.sh
	folderFunctions string
	//go:embed place.sh
	placeScript string
	//go:embed own.sh
	ownScript string
	//go:embed settle.sh
	settleScript string
	//go:embed restore.sh
	restoreScript string
	//go:embed tidy.sh
	tidyScript string
)

// script is a static script with its variables and functions in front. functions have those of secrets.sh.
func (s *Set) script(functions, text string, vars shell.Vars, h Host) string {
	vars["root"], vars["orphaned"] = s.root, command.Seconds(orphaned(h))
	return shell.Assign(vars) + functions + command.OneAtATime + shell.WithoutComments(folderFunctions+text)
}

// ownText is what place.sh has run beside the activation.
func (s *Set) ownText() string {
	return shell.Assign(shell.Vars{"secrets_folder": s.root + Folder}) + probe.SecretFunctions + shell.WithoutComments(folderFunctions+ownScript)
}

// orphaned is how long a script can last on the host after the connection was lost.
func orphaned(h Host) time.Duration { return h.Patience() + 15*time.Second }

// parseSettled reads lines "restarted UNIT BEFORE AFTER", "absent UNIT", "stopped UNIT" and "broken UNIT", and the observation of a host.
func parseSettled(answer []byte) (verdict.Renewed, error) {
	var all verdict.Renewed
	var rest bytes.Buffer
	for line := range strings.Lines(string(answer)) {
		switch word := strings.Fields(line); {
		case len(word) == 2 && word[0] == "broken":
			all.Broken = append(all.Broken, word[1])
		case len(word) == 4 && word[0] == "restarted":
			all.Restarted = append(all.Restarted, verdict.Restarted{Name: word[1], Before: word[2], After: word[3]})
		case len(word) == 2 && word[0] == "absent":
			all.Absent = append(all.Absent, word[1])
		case len(word) == 2 && word[0] == "stopped":
			all.Stopped = append(all.Stopped, word[1])
		default:
			rest.WriteString(line)
		}
	}
	var err error
	all.After, err = host.Parse(rest.Bytes())
	return all, err
}
