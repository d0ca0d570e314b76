package report

import (
	"fmt"
	"strings"
	"time"
)

// Counted is a number with its noun: "1 node", "2 nodes".
func Counted(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// Some lists names for a person, however many there are.
func Some(names []string) string {
	const most = 20
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
	}
	return strings.Join(names, ", ")
}

// When is a time for a person.
func When(t time.Time) string { return t.Local().Format("2006-01-02 15:04:05") }
