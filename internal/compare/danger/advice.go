package danger

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file says how to keep the data that a change would leave behind.

// recipes are the sections of docs/data.md, by the names of dangers.
var recipes = map[string]string{
	"state-directory": "move-a-services-data", "hidden-files": "move-data-to-a-new-disk", "other-device": "move-data-to-a-new-disk",
	"unmount": "retire-a-service", "postgresql": "upgrade-postgresql", "downgrade": "go-back-after-an-upgrade",
}

// loses is the danger of a copy that is not complete.
func (c *Change) loses(text string, pair Copy, state CopyState) []finding {
	from, place := pair.From, c.preview(pair.To)
	stop := "stop what uses the files"
	if names := c.unitsToStop(from); len(names) > 0 {
		stop = "run `systemctl stop " + shell.Line(names...) + "`"
	}
	bring := fmt.Sprintf("run `mkdir -p %s && cp -a %s`", shell.Line(place), shell.Line(from+"/.", place))
	if slices.Contains(c.Host.Kinds[from], isFile) {
		bring = "copy it to " + place
	}
	switch {
	case place == "" || strings.HasPrefix(place, "/dev/"):
		bring = "copy them to the file system that will hold " + pair.To
	case state == nested && !isWithin(from, place):
		bring = "move all that is in " + path.Join(place, path.Base(from)) + " up one level"
	case isWithin(place, from) || isWithin(from, place):
		bring = "move them to " + place
	case state == outdated:
		bring = "move aside what is in " + place + ", and " + bring
	}
	return foundAbout(from, text, "On the host, first "+stop+". Then "+bring+", and try again.")
}

// unitsToStop returns those of the host that write to a folder or start what does. It returns none if systemctl can't stop them all.
func (c *Change) unitsToStop(folder string) (names []string) {
	for _, s := range c.Old.Users(folder, system.Guessed) {
		for s.Container != nil {
			s = s.Container
		}
		if s.IsUsers {
			return nil
		}
		names = append(names, strings.Replace(s.Unit, "@.", "@*.", 1))
		if socket := strings.TrimSuffix(s.Unit, "service") + "socket"; c.Old.Units.Text(socket) != "" {
			names = append(names, socket)
		}
	}
	return lists.Union(names)
}
