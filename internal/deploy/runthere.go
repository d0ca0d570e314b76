package deploy

import (
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

// RunThere is the beginning of a command with which a person runs a program on a node's host: our own exec if that finds the
// node, and otherwise plain ssh. It is empty if there is neither.
func RunThere(call advice.Call, node string, id *ssh.Identity) string {
	if line := call.Exec(node); line != "" || id == nil {
		return line
	}
	return id.CommandLine()
}
