package danger

import (
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

// This file has what two systems show about the data of their services, before the host is asked.

// dataChanges keeps that, because many rules ask for it.
type dataChanges struct {
	old, new   *system.System
	moves      []system.Move
	losses     []system.Loss
	departures []system.Departure
}

func (c *Change) dataChanges() *dataChanges {
	old, new := c.Old.System, c.New.System
	if c.compared == nil || c.compared.old != old || c.compared.new != new {
		c.compared = &dataChanges{old, new, system.Moves(old, new, c.Modules.Lines()...), system.Losses(old, new), system.Departures(old, new)}
	}
	return c.compared
}

func (c *Change) moves() []system.Move           { return c.dataChanges().moves }
func (c *Change) losses() []system.Loss          { return c.dataChanges().losses }
func (c *Change) departures() []system.Departure { return c.dataChanges().departures }

// concernsData reports whether a rule about the data of services has something to judge.
func (c *Change) concernsData() bool {
	concernsPostgreSQL := len(c.clusters()) > 0 || len(c.newServers()) > 0 || len(changesCollations(c)) > 0
	concernsFolders := len(c.dataFolders()) > 0 || len(copiesFolderInUse(c)) > 0
	return concernsPostgreSQL || concernsFolders || len(c.departures()) > 0 || len(MajorDowngrades(c.Old.System, c.New.System)) > 0
}

// NeedsBeforeFailure reports whether a rule would look at [Change.BeforeFailure].
func (c *Change) NeedsBeforeFailure() bool { return len(c.losses()) > 0 || len(c.departures()) > 0 }
