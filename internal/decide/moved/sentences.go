package moved

import (
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host/moves"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file has what results and status say about copies.

// WhyItStays is the reason for leaving out an automatic rollback.
func (c Copy) WhyItStays() string {
	return "the data of " + c.servicesInWords() + " has moved to " + c.To + ", and may have changed there"
}

// RebootWarning is for a copy that the boot default would leave behind.
func (c Copy) RebootWarning() string {
	return "a reboot would return " + c.servicesInWords() + " to " + c.From + ", without what is written to " + c.To
}

// LeftBehindNote names a folder of [Survey.LeftBehind].
func LeftBehindNote(folder string) string {
	return "writes that no service sees any more are in " + folder
}

// OldFolderNotes warn of a file that was written to the old folder after the copy, because people are about to delete that folder.
func (c Copy) OldFolderNotes() []string {
	if c.OldWrite.File == "" {
		return nil
	}
	return []string{c.OldWrite.File + " was written after the data moved to " + c.To + "; find out why before you delete " + c.From}
}

// ArrivalNotes are for the deploy that has made the copy.
func (c Copy) ArrivalNotes() []string {
	notes := c.OldFolderNotes()
	if c.OldWrite == (moves.Write{}) {
		notes = append(notes, "could not check whether something still writes to "+c.From)
	}
	if c.Postgres == "" {
		return notes
	}
	pathsOf := func(kind moves.LeftoverKind) string {
		ofKind := lists.Filter(c.Leftovers, func(l moves.Leftover) bool { return l.Kind == kind })
		return strings.Join(lists.Map(ofKind, func(l moves.Leftover) string { return l.Path }), ", ")
	}
	if file := pathsOf(moves.Settings); file != "" {
		notes = append(notes, "the settings from ALTER SYSTEM stay in "+file+"; put them in services.postgresql.settings")
	}
	if files := pathsOf(moves.Certificate); files != "" {
		notes = append(notes, "these certificates and keys stay in the old cluster; if the server needs them, copy them to "+c.To+": "+files)
	}
	if folder := pathsOf(moves.WAL); folder != "" {
		notes = append(notes, "the old cluster has its WAL in "+folder+", but the new one writes it to "+c.To+"/pg_wal")
	}
	return append(notes, "for good query plans, run this on the host: "+analyzeCommand(c.Postgres))
}

// analyzeCommand is what pg_upgrade of a version advises. Since version 18, it brings most statistics along.
func analyzeCommand(version string) string {
	const vacuum = "sudo -u postgres vacuumdb --all "
	if major, _ := strconv.Atoi(version); major >= 18 {
		return vacuum + "--analyze-in-stages --missing-stats-only && " + vacuum + "--analyze-only"
	}
	return vacuum + "--analyze-in-stages"
}

// StillStopped names the units of a stop that is left.
func StillStopped(stop moves.Stop) string {
	if len(stop.Units) == 0 {
		return "an unfinished move of data keeps its services from starting"
	}
	return "stopped by an unfinished move of data: " + strings.Join(stop.Units, ", ")
}

// StopEnded says that a deploy has ended such a stop.
func StopEnded(stop moves.Stop) string {
	return "an earlier deploy had stopped these units for a move of data, and they run again: " + strings.Join(stop.Units, ", ")
}
