package danger

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file says how to keep the data that a change would leave behind: with a module of the library if one fits, or else by hand.

// recipes are the sections of docs/data.md, by the names of dangers.
var recipes = map[string]string{
	"state-directory": "move-a-services-data", "hidden-files": "move-data-to-a-new-disk", "other-device": "move-data-to-a-new-disk",
	"unmount": "retire-a-service", "postgresql": "upgrade-postgresql", "downgrade": "go-back-after-an-upgrade",
	"database": "change-a-services-database",
}

// loses is the danger of a copy that is not complete.
func (c *Change) loses(text string, pair Copy, state CopyState) []finding {
	if state == unseen {
		return foundAbout(pair.From, text, "Make sure that the host can list both folders, and try again.")
	}
	place := c.preview(pair.To)
	mayReplaceMore := state.isInTheWay() && c.Host.mayHaveMuchMore(place, pair.From)
	advice := c.copyByHand(pair, state)
	switch offer := c.offerMove(pair, state); {
	case mayReplaceMore && state != nested: // by hand, a nested copy only moves up
		advice = compareFirst(pair.From, place)
	case !mayReplaceMore && offer != "":
		advice = offer + "\nOr copy them yourself. " + advice
	}
	if state == outdated || (state == partial && mayReplaceMore) {
		advice = c.Host.bothSides(pair.From, place) + advice
	}
	return foundAbout(pair.From, text, advice)
}

func (c *Change) copyByHand(pair Copy, state CopyState) string {
	from, place := pair.From, c.preview(pair.To)
	stop := "stop what uses the files"
	if names := c.unitsToStop(from); len(names) > 0 {
		stop = "run `systemctl stop " + shell.Line(names...) + "`"
	}
	bring, leftOut := c.copyCommand(from, place)
	switch {
	case !isMounted(place):
		bring, leftOut = c.mountAndCopy(from, pair.To), ""
	case state == nested && !isWithin(from, place):
		bring, leftOut = "move all that is in "+path.Join(place, path.Base(from))+" up one level", ""
	case isWithin(place, from) || isWithin(from, place):
		bring, leftOut = "move them to "+place, ""
	case state == outdated:
		bring = "move aside what is in " + place + ", and " + bring
	}
	return "On the host, first " + stop + ". Then " + bring + ", and try again." + leftOut
}

// mountAndCopy says how to let the host see a copy on a file system that only the new system mounts.
func (c *Change) mountAndCopy(from, to string) string {
	future := c.New.Mounts.Locate(to)
	if sourceOf(future.Mount) == "" {
		return "copy them to the file system that will hold " + to
	}
	const point = "/mnt/new"
	bring, _ := c.copyCommand(from, path.Join(point, future.Inside))
	return fmt.Sprintf("mount %s at %s, %s, leave it mounted so that deploy-ssh can see the copy", future.Source(), point, bring)
}

// copyCommand also returns a sentence about what the command leaves out, if anything. moveData leaves out the same files.
func (c *Change) copyCommand(from, place string) (bring, leftOut string) {
	if slices.Contains(c.Host.Kinds[from], isFile) {
		return "copy it to " + place, ""
	}
	command := fmt.Sprintf("mkdir -p %s && cp -a %s", shell.Line(place), shell.Line(from+"/.", place))
	if gone := c.goneRuntimeFolders(from); len(gone) > 0 {
		patterns := lists.Map(gone, func(folder string) string { return shell.Line("-e", folder+"/") })
		command += fmt.Sprintf(" && find %s -maxdepth 1 -name '*.conf' -size -9 -exec grep -qF %s {} ';' -delete", shell.Line(place), strings.Join(patterns, " "))
		leftOut = " That leaves out any small file of settings that names " + strings.Join(gone, " or ") + ", which the new system doesn't have."
	}
	return "run `" + command + "`", leftOut
}

// goneRuntimeFolders returns the folders in /run that the users of a folder lose, as a renamed service does.
func (c *Change) goneRuntimeFolders(folder string) []string {
	foldersOf := func(services []*system.Service) (all []string) {
		for _, s := range services {
			all = append(all, s.Settings.Words("RuntimeDirectory")...)
		}
		return lists.Map(lists.Union(all), func(name string) string { return path.Join("/run", name) })
	}
	return lists.Without(foldersOf(c.Old.Users(folder, system.Guessed)), foldersOf(slices.Collect(maps.Values(c.New.Services))))
}

// unitsToStop returns those of the host that write to a folder or start what does. It returns none if systemctl can't stop them all.
func (c *Change) unitsToStop(folder string) (names []string) {
	users := c.Old.Users(folder, system.Guessed)
	for _, m := range c.moves() {
		if old := c.Old.Services[m.Service.Name]; m.From == folder && old != nil {
			users = append(users, old)
		}
	}
	for _, s := range slices.Concat(users, c.Old.Keepers(folder, users)) {
		s = s.HostService()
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

// losesCluster is the danger of a PostgreSQL that would not find its present data.
func (c *Change) losesCluster(m system.Move, text string, state CopyState) []finding {
	f := finding{subject: subjectOf(m), text: text}
	old := c.Old.Services[m.Service.Name]
	keepsVersion := old != nil && len(old.Programs) > 0 && slices.EqualFunc(old.Programs, m.Service.Programs, system.Program.Is)
	from, to := postgresVersion(old, m.From), postgresVersion(m.Service, m.To)
	const byHand = "migrate the data to an empty %s first, as the NixOS manual describes."
	if state == unseen || keepsVersion || (from == to && to != 0) {
		f.advice, f.recipe = c.loses(text, Copy{m.From, m.To}, state)[0].advice, recipes["state-directory"]
		return []finding{f}
	}
	place := c.preview(m.To)
	switch {
	case c.Rollback:
		f.advice = "To keep the data, see docs/data.md#" + recipes["downgrade"] + "."
	case state == unmounted:
		f.advice = "Deploy the new file system first, and PostgreSQL's new version afterwards."
	case to != 0 && to < from:
		f.advice, f.recipe = "Keep the newer version, or first dump what was written since the upgrade.", recipes["downgrade"]
	case state == outdated && c.Host.mayHaveMuchMore(place, m.From):
		f.advice = compareFirst(m.From, place)
	case from != 0 && to != 0 && old != nil && old.Name == "postgresql":
		f.advice = c.offerUpgrade(from, to) + "\nOr " + fmt.Sprintf(byHand, m.To)
	default:
		f.advice = "Keep the present services.postgresql.package, dataDir and system.stateVersion, or " + fmt.Sprintf(byHand, m.To)
	}
	if state == outdated {
		f.advice = c.Host.bothSides(m.From, place) + f.advice
	}
	return []finding{f}
}

var leadingNumber = regexp.MustCompile(`^\d+`)

// postgresVersion is the major version of a service's PostgreSQL, or else the name of its cluster's folder; 0 if neither tells.
func postgresVersion(s *system.Service, cluster string) int {
	version := path.Base(cluster)
	if s != nil {
		if i := slices.IndexFunc(s.Programs, func(p system.Program) bool { return strings.HasPrefix(p.Name, "postgresql") }); i >= 0 {
			version = leadingNumber.FindString(s.Programs[i].Version)
		}
	}
	major, _ := strconv.Atoi(version)
	return major
}
