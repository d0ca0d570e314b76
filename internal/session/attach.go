package session

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// AttachArgs returns the arguments of an ssh that opens an interactive session on the present connection; nil if the host
// is not reached over SSH.
func (s *Session) AttachArgs(command string, tty bool) []string {
	if c := s.connection.Load(); c != nil {
		return c.AttachArgs(command, tty)
	}
	return nil
}

// RootShell returns the command that takes a person through the node's elevation to a shell; empty if the login needs none.
// Its programs ask for passwords themselves.
func (s *Session) RootShell() string {
	if s.Elevation() == "" {
		return ""
	}
	command := "/bin/sh -il"
	for _, stage := range slices.Backward(s.Node.Elevate) {
		if stage.Program == nodemap.Su {
			command = shell.Line("su", "-s", "/bin/sh", "-c", command, stage.Target())
		} else {
			command = shell.Line(string(stage.Program), "-u", stage.Target()) + " " + command
		}
	}
	return command
}
