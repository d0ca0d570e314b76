package deploy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/journal"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file finds out which lines of a journal may have a secret that has been replaced since.

// rotationsLimit bounds the search for secrets and the units that use them.
const rotationsLimit = 2 * time.Minute

// withoutOldSecrets divides a query into parts that leave out those lines, and says so in notes.
func (w Visit) withoutOldSecrets(ctx context.Context, q JournalQuery, notes io.Writer) ([]JournalQuery, error) {
	rotations, err := w.readRotations(ctx, notes)
	if err != nil || rotations.Latest().IsZero() {
		return []JournalQuery{q}, err
	}
	withholding := journal.NewWithholding(rotations)
	failed, err := w.listJournal(ctx, q.once().with(journal.ListingOptions), withholding.Add)
	if err != nil {
		return nil, err
	}
	if failed { // mostly because of a wrong option, which journalctl now reports
		fmt.Fprintln(notes, "note: the journal can't be listed, so all lines from before the newest secret\nare left out")
		return []JournalQuery{q.with([]string{journal.Since(rotations.Latest())})}, nil
	}
	excerpt := withholding.Excerpt()
	if excerpt.LeftOut == 0 {
		return []JournalQuery{q}, nil
	}
	fmt.Fprintf(notes, "note: left out %s of %s\n  Lines from before a unit's secret was last written may show an old\n"+
		"  value. To see them, run this with CI=false where the output is private.\n", report.Counted(excerpt.LeftOut, "line"), report.Some(excerpt.Units))
	var parts []JournalQuery
	for _, period := range excerpt.Earlier {
		parts = append(parts, q.once().with(period))
	}
	if excerpt.HasRest || q.follows() {
		parts = append(parts, q.with(excerpt.Rest))
	}
	return parts, nil
}

// readRotations asks the host for the times of its secrets, and finds their users in the node and in the running system.
func (w Visit) readRotations(ctx context.Context, notes io.Writer) (*journal.Rotations, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, rotationsLimit, fmt.Errorf("no answer about the host's secrets within %v", rotationsLimit))
	defer cancel()
	node := w.job.Node
	script := probe.Scripts.Program("secrettimes.sh", shell.Vars{"node_secrets": strings.Join(node.SecretFiles(), " ")})
	var answer []string
	failed, err := w.readLines(ctx, []string{"sh", "-c", script.String()}, func(line []byte) { answer = append(answer, string(line)) })
	if err == nil && failed {
		err = errors.New("the host doesn't say when its secrets were written; set CI=false if the output is private")
	}
	if err != nil {
		return nil, err
	}
	rotations, err := journal.ParseRotations(answer)
	if err != nil || rotations.Latest().IsZero() {
		return rotations, err
	}
	for name, secret := range node.Secrets {
		for _, unit := range secret.Restart {
			rotations.Users = append(rotations.Users, host.Watched{Unit: unit, Path: node.SecretFile(name)})
		}
	}
	if rotations.System != "" {
		err := w.within(ctx, time.Now(), rotationsLimit/2, func(ctx context.Context) error {
			_, err := w.readSystems(ctx, thoroughly(true), rotations.System)
			return err
		})
		if err != nil {
			fmt.Fprintln(notes, "note: the running system can't be read, so any unit may use any secret")
			rotations.AllUnits = true
		} else {
			rotations.Users = append(rotations.Users, w.reader.Systems[rotations.System].Named...)
		}
	}
	if query := rotations.JobsQuery(); query != nil {
		_, err = w.listJournal(ctx, JournalQuery{Options: query}, rotations.AddJob)
	}
	return rotations, err
}

// listJournal calls each with the lines of a query that leaves out the messages. They aren't masked, because a secret may
// contain the name of its unit.
func (w Visit) listJournal(ctx context.Context, q JournalQuery, each func(line []byte)) (failed bool, err error) {
	return w.readLines(ctx, slices.Concat(q.program(nil, false), q.Options), each)
}

// mostListed is how many bytes of a listing we take, which are those of about two million entries.
const mostListed = 1 << 30

// readLines runs a command with the journal's rights. One that prints too much has failed, and an empty journal hasn't.
func (w Visit) readLines(ctx context.Context, args []string, each func(line []byte)) (failed bool, err error) {
	var printed journalOutput
	size := 0
	stdout := &report.Pieces{Piece: func(line []byte, _ bool) {
		if size += len(line) + 1; size <= mostListed {
			each(line)
		}
	}}
	stderr := &report.Pieces{Piece: func([]byte, bool) {}}
	printed.watch(args, stdout, stderr)
	status, err := w.runPrinting(ctx, args, true, stdout, stderr)
	return size > mostListed || status != 0 && !printed.noEntries(status), err
}
