package scenario

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// PlanAfterEdit runs plan after an edit of a configuration. The plan must show the edited lines
// and no other change, and must leave the host alone. After the deploy there is nothing left to do.
//
// Maps: original and edited. In edited, the word "hello" has become "goodbye" in /etc/greeting
// and in the variable GREETING of greeter.service. The file /etc/deployed names each system.
func PlanAfterEdit(ctx context.Context, w World) error {
	t := w.Targets[0]
	if err := w.play(ctx, t, []step{{what: "before the edit", attribute: "original", want: verdict.Switched}}); err != nil {
		return err
	}
	toplevel, err := w.toplevel(ctx, "edited", t.Node)
	if err != nil {
		return err
	}
	observe := fmt.Sprintf("readlink /run/current-system /nix/var/nix/profiles/system; cat /etc/greeting; systemctl show -P InvocationID greeter.service; ls -d %s 2>/dev/null; true", toplevel)
	before, err := say(ctx, t, observe)
	if err != nil {
		return err
	}
	planned, err := w.planned(ctx, "edited")
	if err != nil {
		return err
	}
	if planned.Wanted != toplevel || planned.Verdict != "" {
		return fmt.Errorf("the plan is for %q with the verdict %q, want a deploy of %s", planned.Wanted, planned.Verdict, toplevel)
	}
	if err := showsEdit(planned); err != nil {
		return err
	}
	after, err := say(ctx, t, observe)
	if err != nil {
		return err
	}
	if after != before {
		return fmt.Errorf("plan changed the host:\n%s\nbefore:\n%s", after, before)
	}

	if err := w.play(ctx, t, []step{{what: "after the edit", attribute: "edited", want: verdict.Switched}}); err != nil {
		return err
	}
	planned, err = w.planned(ctx, "edited")
	if err != nil {
		return err
	}
	if planned.Verdict != verdict.Unchanged || len(planned.Actions) > 0 {
		return fmt.Errorf("after the deploy, the plan has the verdict %q and the actions %v", planned.Verdict, planned.Actions)
	}
	return nil
}

// showsEdit checks that a plan lists exactly the edited files, each with its old and new line.
func showsEdit(planned report.Planned) error {
	if planned.Files == nil {
		return fmt.Errorf("the plan compares no files: %v", planned.Warnings.Whole())
	}
	edits := map[string][2]string{
		"/etc/deployed":   {"-original", "+edited"},
		"/etc/greeting":   {"-hello", "+goodbye"},
		"greeter.service": {`-Environment="GREETING=hello"`, `+Environment="GREETING=goodbye"`},
	}
	for _, change := range planned.Files.Changed {
		edit, ok := edits[change.Name]
		if !ok {
			return fmt.Errorf("the plan shows a change that nobody made: %+v", change)
		}
		delete(edits, change.Name)
		lines := strings.Split(change.Diff, "\n")
		if change.State != files.Changed || !slices.Contains(lines, edit[0]) || !slices.Contains(lines, edit[1]) {
			return fmt.Errorf("%s is %s, want %s with the lines %q:\n%s", change.Name, change.State, files.Changed, edit, change.Diff)
		}
	}
	if len(edits) > 0 {
		return fmt.Errorf("the plan lacks these edits: %q", edits)
	}
	return nil
}

// planned runs plan for a map with one node and returns that node's plan.
func (w World) planned(ctx context.Context, attribute string) (report.Planned, error) {
	w.Program += " plan"
	r, err := w.records(ctx, attribute, "--diff")
	if err != nil {
		return report.Planned{}, err
	}
	if err := r.exit(0); err != nil {
		return report.Planned{}, err
	}
	for _, record := range r.Records {
		if record.Planned != nil {
			return *record.Planned, nil
		}
	}
	return report.Planned{}, fmt.Errorf("plan printed no record for the node:\n%s%s", r.Stdout, r.Stderr)
}
