package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/plan"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

func newReport(p Process) *cobra.Command {
	var dir, html string
	var list, asJSON, markdown, brief bool
	cmd := &cobra.Command{
		Use:   "report [RUN] [flags]",
		Short: "Show the results of earlier runs",
		Long: fmt.Sprintf(`Shows the results of the last run again, or those of RUN. For a run that
was cut off, it shows what was known by then. --list shows all runs, like git log: when,
who, which commit, and what happened on which hosts.

Reports are kept on this machine for the last %d deploys and rollbacks, each with the
output of its hosts. Builds and uploads of secrets are counted separately.
A run's name begins with its start time in UTC.

--html writes a page with a timeline for each node, copy rates and the hosts' logs.
Only you can read that file, because logs can contain secrets.`, history.MaxRuns),
		Example: `  deploy-ssh report
  deploy-ssh report --list
  deploy-ssh report --html run.html
  deploy-ssh report 20260131T120000.000Z-1234 --json`,
		Args: func(_ *cobra.Command, args []string) error {
			switch {
			case len(args) > 1:
				return usageError{fmt.Errorf("expected one run, got %d: %q", len(args), args)}
			case html != "" && (list || asJSON):
				return usageError{errors.New("--html can't be used with --list or --json")}
			case markdown && (list || asJSON || html != ""):
				return usageError{errors.New("--markdown can't be used with --list, --json or --html")}
			case brief && (list || asJSON || html != "" || markdown):
				return usageError{errors.New("--brief can't be used with --list, --json, --html or --markdown")}
			case list && len(args) > 0:
				return usageError{fmt.Errorf("%q can't be used with --list: --list shows all runs", args[0])}
			}
			return nil
		},
		RunE: func(_ *cobra.Command, args []string) error {
			where, runs, err := pipeline.Reports(p.deployer(), dir)
			if err != nil {
				return err
			}
			if mapError, isNewest := history.LastMapError(where, runs); isNewest && !list && len(args) == 0 {
				text := briefOfMapError(mapError).String()
				if len(runs) > 0 && !brief {
					text += "What follows is an earlier run.\n\n"
				}
				w := p.Stdout
				if asJSON || html != "" {
					w = p.Stderr
				} else if markdown {
					text = screen.Fenced("text", text)
				}
				if _, err := io.WriteString(w, text); err != nil || brief {
					return err
				}
			}
			switch {
			case len(runs) == 0:
				return fmt.Errorf("there is no report in %s", where)
			case !list && len(args) == 0:
				run, err := history.LastToShow(where, runs)
				if err != nil {
					return err
				}
				if run.Name != runs[0].Name {
					fmt.Fprintf(p.Stderr, "note: this is the last deploy; for the newer run of secrets, use\n  deploy-ssh report %s\n", runs[0].Name)
				}
				runs = []history.Run{run}
			case !list:
				run, err := findRun(where, runs, args[0])
				if err != nil {
					return err
				}
				runs = []history.Run{run}
			}
			loaded, err := history.Load(where, runs...)
			switch {
			case err != nil:
				return err
			case list:
				return listRuns(p.Stdout, p.colours(p.Stdout), loaded, asJSON)
			case len(loaded) == 0:
				return fmt.Errorf("another run has just removed the report %s", runs[0].Name)
			case html != "":
				return writePage(p, loaded[0], html)
			case brief:
				_, err := fmt.Fprint(p.Stdout, briefOf(loaded[0], dir))
				return err
			case markdown:
				return replay(&screen.Text{Out: p.Stdout, Err: io.Discard, Plans: plan.Form{Markdown: true}, Markdown: true}, loaded[0].Ending())
			}
			return showRun(p.Stdout, p.colours(p.Stdout), loaded[0], history.Logs(where, loaded[0]), asJSON)
		},
	}
	cmd.Flags().StringVar(&dir, "report", "", "read the reports in `DIR`"+defaultReportDir)
	cmd.Flags().BoolVar(&list, "list", false, "list all runs, newest first")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the run's records as JSON lines, or the list as JSON")
	cmd.Flags().BoolVar(&markdown, "markdown", false, markdownMeaning)
	cmd.Flags().BoolVar(&brief, "brief", false, "print a few plain lines for a notification: what failed, what changed, and how to undo it")
	cmd.Flags().StringVar(&html, "html", "", "write the run as one HTML page to `FILE`; - is standard output")
	return cmd
}

// hostsRunName is the form of the name that a host has for a deploy, and that notes and warnings print.
var hostsRunName = regexp.MustCompile(`^\d{8}T\d{6}-[0-9a-f]{8}$`)

// findRun returns the run with this name, its own or that of one of its hosts.
func findRun(dir string, heads []history.Run, name string) (history.Run, error) {
	if run, found := history.Find(heads, name); found {
		return run, nil
	}
	if !hostsRunName.MatchString(name) {
		return history.Run{}, usageError{fmt.Errorf("there is no report %q; deploy-ssh history lists all of them", name)}
	}
	runs, err := history.Load(dir, heads...)
	for _, run := range runs {
		if slices.ContainsFunc(run.Records, func(r report.Record) bool { return r.Announce != nil && r.Announce.ID == name }) {
			return run, nil
		}
	}
	return history.Run{}, cmp.Or(err, fmt.Errorf("no report on this machine has the run %s; another machine or an earlier release may have started it\n"+
		"  until its next deploy or reboot, the host has the log in /run/deploy-ssh/%[1]s", name))
}

// outcome describes how a run ended in a few words.
func outcome(run history.Run) string {
	good := lists.Filter(run.Results, func(r report.Result) bool { return r.Verdict.Good() })
	text := fmt.Sprintf("%d of %d %s", len(good), len(run.Nodes), screen.Done(run.Goal))
	switch {
	case run.Running:
		return text + " so far"
	case run.Summary == nil:
		return text + ", cut off"
	case run.Summary.Interrupted:
		return text + ", interrupted"
	case run.Summary.CachedCommit:
		return text + ", from a cached commit"
	}
	return text
}

// showRun prints a run's results in the long form. logs is the folder with the hosts' output, or empty.
func showRun(w io.Writer, colours screen.Colours, run history.Run, logs string, asJSON bool) error {
	var handler report.Handler = report.NewJSON(w, false)
	records := run.Records
	if !asJSON {
		if logs != "" {
			logs = "output of the hosts: " + logs + "/\n"
		}
		source := report.Printable(run.Source)
		if run.Summary != nil && run.Summary.CachedCommit {
			source += " (a cached commit)"
		}
		if _, err := fmt.Fprintf(w, "%s %s, goal %s, started %s (run %s)\n%s\n", run.Verb, source, run.Goal, report.When(run.Time), run.Name, logs); err != nil {
			return err
		}
		handler, records = &screen.Text{Out: w, Err: io.Discard, Plans: plan.Form{}, Verbose: true, Width: widthOf(w), OutColours: colours}, run.Ending()
	}
	return replay(handler, records)
}

func replay(handler report.Handler, records []report.Record) error {
	for _, r := range records {
		if err := handler.Handle(r); err != nil {
			return err
		}
	}
	return nil
}

// writePage writes a run as HTML.
func writePage(p Process, run history.Run, name string) error {
	page := screen.Page{
		Name: run.Name, Verb: run.Verb, Source: run.Source, Goal: run.Goal, Outcome: outcome(run), Began: run.Time,
		Phases: run.Phases, Results: run.EveryResult(), Summary: run.Summary,
	}
	if name == "-" {
		return page.Write(p.Stdout)
	}
	file, err := createFile(p.path(name))
	if err == nil {
		defer func() { _ = file.Cleanup() }()
		err = page.Write(file)
	}
	if err == nil {
		err = file.CloseAtomicallyReplace()
	}
	if err != nil {
		return fmt.Errorf("--html %s: %w", name, err)
	}
	return nil
}
