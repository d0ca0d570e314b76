package advice

import (
	"cmp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// Broken describes a host that status has found broken.
type Broken struct {
	Node string
	// Selector, if not empty, selects those of the node's profiles that status was asked about.
	Selector string
	Call     Call
	// Root says that the login leads to root on the host.
	Root bool
	// Units have failed or are down. Sockets are those of them that don't listen on their new addresses.
	Units, Sockets []string
	// Back is the generation that the host ran before a deploy that failed; 0 if there is none.
	Back int
	// Booted says that the host has booted the system that failed, so that a rollback needs a reboot too.
	Booted bool
	// Unfinished says that a deploy would change the host, or finish an earlier one.
	Unfinished bool
	// LacksSecrets says that some of the node's secrets are missing.
	LacksSecrets bool
}

// ForBroken returns the commands that help with a broken host.
func ForBroken(b Broken) (commands []report.Command) {
	c := Case{Node: b.Node, Call: b.Call, Root: b.Root, Left: b.Back > 0, Back: b.Back, Rebooted: b.Booted}
	c.Units = b.Units
	inspect := journal(c)
	if inspect.Line == "" {
		inspect = c.other("look", "status", statusFlags, "--verbose")
	}
	all := []report.Command{inspect, restartSockets(c, b.Sockets), goBack(c)}
	if b.LacksSecrets {
		all = slices.Insert(all, 1, placeSecrets(c))
	}
	if b.Unfinished {
		c.Node = cmp.Or(b.Selector, b.Node)
		all = append(all, c.other("deploy", "apply", statusFlags))
	}
	for _, command := range all {
		if command.Line != "" {
			commands = append(commands, command)
		}
	}
	return commands
}
