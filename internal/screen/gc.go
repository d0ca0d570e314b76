package screen

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// collectedText says what the verb gc has freed on each host, or would free.
func collectedText(all []report.Collected, s report.Summary, on Layout) string {
	rows := [][]string{{"NODE", "FREED IN STORE", "IN /BOOT", "DELETED"}}
	done := "cleaned up"
	if all[0].Preview {
		rows[0][1], rows[0][3], done = "WOULD FREE", "WOULD DELETE", "checked"
	}
	var answered, failed []report.Result
	spare := ""
	for _, c := range all {
		if c.Verdict != "" {
			failed = append(failed, report.Result{Node: c.Node, Verdict: c.Verdict, Reason: message.Of(c.Reason), Notes: message.Each(c.Notes...)})
		} else {
			answered = append(answered, report.Result{Node: c.Node, Notes: message.Each(c.Notes...)})
		}
		if f := c.Freed; f != nil {
			rows = append(rows, []string{c.Node, freedText(f.StoreBytes, &c.StoreAvailable), freedText(f.BootBytes, c.BootAvailable), deletedText(f)})
		}
		if f := c.Spare; f != nil {
			text := fmt.Sprintf("%s: deleting %s would free %s more, and %s in /boot", c.Node, report.Generations(f.Generations), bytesize.Text(f.StoreBytes), bytesize.Text(f.BootBytes))
			spare += Flow("", text, "  ", on.Width)
		}
	}
	var parts []string
	if len(rows) > 1 {
		parts = append(parts, wrappedTable(rows, nil, on.Width)+on.notes("", answered))
	}
	if spare != "" {
		parts = append(parts, spare+"To delete old generations, add --keep-generations N or --keep-days N.\n")
	}
	s.FailedBy = report.GroupByVerdict(failed)
	return strings.Join(append(parts, on.Failures(failed)+Flow("", ending(len(all), len(answered), done, s), "", on.Width)), "\n")
}

// freedText is what was freed on a file system, with the space that is free there now if that is known.
func freedText(freed int64, available *int64) string {
	if available == nil {
		return bytesize.Text(freed)
	}
	return bytesize.Text(freed) + " (" + bytesize.Text(*available) + " free)"
}

func deletedText(f *report.Freed) string {
	text := ""
	if len(f.Generations) > 0 {
		text = report.Generations(f.Generations)
	} else if f.StaleEntries > 0 {
		text = "old boot entries"
	} else if f.StoreBytes > 0 {
		text = "only garbage"
	}
	return cmp.Or(text, "nothing")
}
