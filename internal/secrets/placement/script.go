package placement

import (
	"bytes"
	"embed"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/command"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

//go:embed *.sh
var files embed.FS

var scripts = shell.NewLibrary("secrets/placement", files, probe.Scripts, command.Scripts)

// script returns the text of a program that takes its turn on the host.
func (s *Set) script(name string, vars shell.Vars, h Host) string {
	vars["root"] = s.root
	vars["orphaned"] = command.Seconds(orphaned(h))
	return scripts.Program(name, vars).String()
}

// ownProgram is what place.sh starts beside the activation. It is stored on the host, so it gets no digest.
func (s *Set) ownProgram() shell.Program {
	return scripts.Program("own.sh", shell.Vars{"secrets_folder": s.root + Folder})
}

// orphaned is how long a script can last on the host after the connection was lost.
func orphaned(h Host) time.Duration { return h.Patience() + 15*time.Second }

// parseSettled reads the lines of settle.sh about units, and the observation of a host.
func parseSettled(answer []byte) (verdict.Renewed, error) {
	var all verdict.Renewed
	var rest bytes.Buffer
	lists := map[string]*[]string{"broken": &all.Broken, "absent": &all.Absent, "stopped": &all.Stopped, "busy": &all.Busy, "own": &all.Own, "starved": &all.Starved}
	for line := range strings.Lines(string(answer)) {
		switch word := strings.Fields(line); {
		case len(word) == 2 && lists[word[0]] != nil:
			*lists[word[0]] = append(*lists[word[0]], word[1])
		case len(word) == 4 && word[0] == "restarted":
			all.Restarted = append(all.Restarted, verdict.Restarted{Name: word[1], Before: word[2], After: word[3]})
		default:
			rest.WriteString(line)
		}
	}
	var err error
	all.After, err = host.Parse(rest.Bytes())
	return all, message.Unexpected(err)
}
