package fleet

import (
	"context"
	"errors"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

// isHere reports whether the node's host is the machine that we run on, reached without ssh.
func (a *access) isHere() bool {
	id := a.identity()
	return id != nil && id.Here != nil
}

// login is the user and the host that records name before there is a connection.
func (a *access) login() (user, host string) {
	if a.isHere() {
		return a.identity().Effective.Get("user"), "localhost"
	}
	if id := a.identity(); id != nil && a.node.SSH.User == "" {
		return id.Effective.Get("user"), a.node.Host
	}
	return a.node.SSH.User, a.node.Host
}

// ledBack refuses a local node of another machine whose address, such as localhost, has led to this one.
func (a *access) ledBack(h host.Host) string {
	if id := a.identity(); id != nil && id.NotHere != "" && h.MachineID != "" && h.MachineID == local.This().ID {
		return a.node.Host + " leads to this machine, but " + id.NotHere
	}
	return ""
}

// beforeSwitchHere prepares for an activation that can end our terminal, or us. Nobody can say so afterwards.
func (d *deployment) beforeSwitchHere() {
	if d.isHere() {
		local.OutliveTerminal()
		d.progress(report.Switch, "if this closes the terminal, see: deploy-ssh report", false)
	}
}

// hereTarget is this machine as a copy sees it. The store has all paths, so the copy only protects them from the garbage
// collector.
type hereTarget struct {
	copyTarget
	dir string
}

var errNoSSH = errors.New("there is no ssh connection to this machine")

func (t hereTarget) Dir() string                                       { return t.dir }
func (hereTarget) User() string                                        { return "" }
func (hereTarget) Compressed(context.Context) (*ssh.Connection, error) { return nil, errNoSSH }
func (hereTarget) Forward(context.Context, string) (int, func(), error) {
	return 0, nil, errNoSSH
}
