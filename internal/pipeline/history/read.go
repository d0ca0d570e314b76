package history

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Run is a report that was read back. [Heads] fills in the first three fields, [Load] all.
type Run struct {
	Head
	// Name identifies the run for people.
	Name string
	// Running is set while the run's program is still at work.
	Running bool

	// Source is the flake reference, without passwords.
	Source string
	// Nodes are the run's nodes, in order.
	Nodes []string
	// Begun has the nodes whose turn had come.
	Begun map[string]bool
	// Phases are the recorded phases, in their order.
	Phases []report.Phase
	// Results are the recorded results, in their order.
	Results []report.Result
	// Summary is nil for a run that was cut off or is still running.
	Summary *report.Summary
	// Records are all records, as they were written.
	Records []report.Record
}

// Heads reads the first line of each report in a directory, the newest first. A missing
// directory has no reports. Heads ignores files that are not reports of this user.
func Heads(dir string) ([]Run, error) {
	names, err := list(dir)
	if err != nil {
		return nil, err
	}
	var all []Run
	for _, name := range names {
		run, err := read(filepath.Join(dir, name), false)
		if err == nil {
			all = append(all, run)
		}
	}
	return all, nil
}

// Load reads the whole reports of runs that [Heads] returned. It leaves out those that
// another run has removed since.
func Load(dir string, heads ...Run) ([]Run, error) {
	var all []Run
	for _, head := range heads {
		path := filepath.Join(dir, prefix+head.Name+suffix)
		var run Run
		var err error
		// A report may get its final name between the first two tries.
		for _, try := range []string{path, path + part, path} {
			if run, err = read(try, true); !errors.Is(err, fs.ErrNotExist) {
				break
			}
		}
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return nil, err
		default:
			all = append(all, run)
		}
	}
	return all, nil
}

// ReadFile reads a report that the operator has named. It may come from another machine, and belong to another user.
func ReadFile(path string) (Run, error) {
	run := Run{Name: nameOf(path), Begun: map[string]bool{}}
	file, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return run, err
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	if err != nil {
		return run, err
	}
	if err := input.Report.Check(info.Size()); err != nil {
		return run, err
	}
	if !info.Mode().IsRegular() || run.parse(io.LimitReader(file, MaxBytes), true) != nil {
		return run, errors.New("it is not a report that this version can read; expected a file run-….jsonl, as apply --report DIR saves it")
	}
	run.Running = running(file)
	return run, nil
}

// Find returns the run of a name, which may also be the path of its report.
func Find(runs []Run, name string) (Run, bool) {
	name = nameOf(name)
	i := slices.IndexFunc(runs, func(r Run) bool { return r.Name == name })
	if i < 0 {
		return Run{}, false
	}
	return runs[i], true
}

// nameOf is the name of the run whose report has this path.
func nameOf(path string) string {
	name := strings.TrimSuffix(strings.TrimSuffix(filepath.Base(path), part), suffix)
	return strings.TrimPrefix(name, prefix)
}

var errNotReport = errors.New("it is not a report of yours that this version can read")

// read reads a report: its head and, if records is set, its records.
func read(path string, records bool) (Run, error) {
	run := Run{Name: nameOf(path), Begun: map[string]bool{}}
	file, err := open(path)
	if err != nil {
		return run, fmt.Errorf("reading a report: %w", err)
	}
	defer func() { _ = file.Close() }()
	info, err := file.Stat()
	if err != nil {
		return run, fmt.Errorf("reading a report: %w", err)
	}
	if !own(info) {
		return run, fmt.Errorf("reading the report %s: %w", run.Name, errNotReport)
	}
	if err := input.Report.Check(info.Size()); err != nil && records {
		return run, fmt.Errorf("reading the report %s: %w", path, err)
	}
	run.Running = running(file)
	if err := run.parse(io.LimitReader(file, MaxBytes), records); err != nil {
		return run, fmt.Errorf("reading the report %s: %w", run.Name, err)
	}
	return run, nil
}

// parse reads the text of a report: its head and, if records is set, its records.
func (r *Run) parse(text io.Reader, records bool) error {
	lines := bufio.NewReader(input.NewReader(text))
	for first := true; ; {
		line, err := lines.ReadBytes('\n')
		switch {
		case errors.Is(err, io.EOF) && json.Valid(line):
			// An editor has removed the final newline.
		case errors.Is(err, io.EOF) && !first:
			// The program ended before it had written the whole last line.
			return nil
		case errors.Is(err, io.EOF):
			return errNotReport
		case err != nil:
			return err
		case len(bytes.TrimSpace(line)) == 0:
			continue
		}
		if first {
			if json.Unmarshal(line, &r.Head) != nil || r.Version != version {
				return errNotReport
			}
			if !records {
				return nil
			}
			first = false
			continue
		}
		var record report.Record
		if json.Unmarshal(line, &record) != nil {
			return errNotReport
		}
		r.add(record)
	}
}

func (r *Run) add(record report.Record) {
	restoreParts(record)
	switch {
	case record.Run != nil:
		r.Source = record.Run.Source
	case record.Plan != nil:
		r.Nodes = record.Plan.Nodes
	case record.Announce != nil:
		r.Begun[record.Announce.Node] = true
	case record.Phase != nil:
		r.Phases = append(r.Phases, *record.Phase)
	case record.Result != nil:
		// A later version may have verdicts that this one must not take for good ones.
		for i, p := range record.Result.Profiles {
			if !p.Verdict.Exists() {
				record.Result.Profiles[i].Verdict = verdict.Unknown
			}
		}
		if !record.Result.Verdict.Exists() {
			record.Result.Reason = message.Of(string(record.Result.Verdict)+", which this version does not know: ", record.Result.Reason)
			record.Result.Verdict = verdict.Unknown
		}
		r.Results = append(r.Results, *record.Result)
	case record.LateFailure != nil, record.WatchNote != nil:
		report.Amend(r.Results, record)
	case record.Summary != nil:
		r.Summary = record.Summary
	}
	r.Records = append(r.Records, record)
}

// EveryResult has a result for each node in list order, also if the run was cut off.
func (r Run) EveryResult() (results []report.Result) {
	recorded := map[string]report.Result{}
	for _, result := range r.Results {
		recorded[result.Node] = result
	}
	for _, node := range r.Nodes {
		result, ok := recorded[node]
		if !ok {
			result = r.missing(node)
		}
		results = append(results, result)
	}
	return results
}

// Ending returns the records that show the run's results as its end did, also if it was cut off.
func (r Run) Ending() []report.Record {
	results := r.EveryResult()
	records := []report.Record{{Run: &report.Run{Source: r.Source, Goal: r.Goal}}}
	for _, result := range results {
		records = append(records, report.Record{Result: &result})
	}
	summary := r.Summary
	if summary == nil {
		summary = report.Summarize(results, false, 0)
	}
	return append(records, report.Record{Summary: summary})
}

// missing is the result of a node for which the run recorded none.
func (r Run) missing(node string) report.Result {
	result := report.Result{Node: node, Verdict: verdict.NotStarted, Reason: message.Of("the run was cut off before this node's turn")}
	if r.Begun[node] {
		result.Verdict, result.Reason = verdict.Unknown, message.Of("the run was cut off before it recorded a result")
	}
	if r.Running {
		result.Reason = message.Of("the run has not ended yet")
	}
	row := result.Verdict.Row()
	result.Class, result.HostChanged, result.Meaning, result.Next = row.Class, row.HostChanged, row.Meaning, row.Next
	return result
}

// HasReport is false for a run of which only the name is known.
func (r Run) HasReport() bool { return r.Verb != "" }
