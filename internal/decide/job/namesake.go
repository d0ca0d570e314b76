package job

import (
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// namesake refuses a system for another host name when this machine has only its name in common with the node. A map can
// call a server `web` while the operator's own machine is called web too.
func (p *Plan) namesake() *verdict.Decision {
	name := p.System.HostName
	if !p.Node.OnlyByName || name == "" || name == p.Host.HostName || name == p.Host.SystemHostName {
		return nil
	}
	return verdict.Refuse(0, fmt.Sprintf("the node has this machine's name, but its system is for a host called %s; "+
		"if you are renaming this machine, set the node's expect.machineId or local = true", host.PlainName(name)))
}
