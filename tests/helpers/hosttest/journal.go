package hosttest

import "strings"

// sayJournal is askjournal.sh on a host whose journal has no entries.
func (m *Node) sayJournal(f *factLines) {
	f.WriteString("began 1\nnow 2 9 (cat)" + strings.Repeat(" 0", 20) + "\nprocesses /proc/1\n")
}
