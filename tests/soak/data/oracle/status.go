package oracle

import (
	"slices"
	"strings"
)

// elsewhere are the orders that were left behind in another folder than the service's own.
func (o *Oracle) elsewhere(h Host) []Order {
	own := h.Disk[o.inUse(h).Folder]
	return slices.DeleteFunc(slices.Clone(o.leftBehind), func(order Order) bool { return own.Orders[order.ID] })
}

// LeftBehind counts the orders that an automatic rollback or an early reboot has left in another folder. If there are any, status must name it.
func (o *Oracle) LeftBehind(h Host) int { return len(o.elsewhere(h)) }

// JudgeStatus checks that the output of status names a folder for each order that was left behind.
func (o *Oracle) JudgeStatus(h Host, output string) []Finding {
	isNamed := func(folder string) bool { return names(output, folder) }
	unnamed := slices.DeleteFunc(o.elsewhere(h), func(order Order) bool { return slices.ContainsFunc(h.holders(order), isNamed) })
	if len(unnamed) == 0 {
		return nil
	}
	return []Finding{{Unnamed, "status names no folder for " + describe(unnamed, h)}}
}

// PublicPath is the name of a DynamicUser's folder in /var/lib. It returns other paths as they are.
func PublicPath(path string) string {
	return strings.Replace(path, "/var/lib/private/", "/var/lib/", 1)
}

// names reports whether a text has the path of a folder, or of a file in it.
func names(text, folder string) bool {
	isSeparator := func(r rune) bool { return strings.ContainsRune(" \n\t\"'`(),;:", r) }
	return slices.ContainsFunc(strings.FieldsFunc(text, isSeparator), func(word string) bool {
		path := PublicPath(strings.TrimRight(word, "."))
		return strings.HasPrefix(path+"/", folder+"/")
	})
}
