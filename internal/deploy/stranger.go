package deploy

import (
	"context"
	"io"
	"slices"
	"strconv"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// knowsHost reports whether the operator or a deploy record says that the host is the node's machine.
func (w *Worker) knowsHost(ctx context.Context) bool {
	p := w.Record.Plan()
	if planned, ok := p.Planned[p.Node.Name]; ok { // the plan was made for this very machine
		return !slices.ContainsFunc(planned.Dangers, func(d danger.Danger) bool { return d.Kind == danger.WrongSystem })
	}
	if w.Session.Proven() || w.Session.Replaces(p.Host) {
		return true
	}
	if i := slices.IndexFunc(p.Host.Origins, func(o host.Origin) bool { return o.Node() != "" }); i >= 0 {
		return p.Host.Origins[i].Node() == p.Node.Name
	}
	// Another tool may have switched it since our last deploy.
	search := []string{"grep", "-rqF", `"node":` + strconv.Quote(p.Node.Name), "/nix/var/deploy-ssh-origins"}
	status, err := w.Session.Remote.Exec(ctx, remote.Command{Doing: "reading the host's deploy records", Args: search, Root: true, Stdout: io.Discard, Stderr: io.Discard})
	return err == nil && status == 0
}
