package scripttest

import (
	"regexp"
	"strings"
)

var (
	// topFolder finds what may be the beginning of a path on a host. Devices stay real, because of /dev/null.
	topFolder = regexp.MustCompile(`/(bin|boot|efi|etc|home|nix|proc|run|sbin|srv|sys|usr|var|dev/(console|kmsg|sd[a-z0-9]+|zfs))\b`)
	// afterRoot matches the text before a path below $root, which is empty on a real host.
	afterRoot = regexp.MustCompile(`\$(root|\{root(:[-=])?\})"?$`)
	// insidePath matches the text before a later part of a path, as in "$system"/etc.
	insidePath = regexp.MustCompile(`([\w.*/\\\])}%^]|(\$\w+|[})])")$`)
)

// moveIn moves the absolute paths of a text into the host's folder, also at the beginning of a regular expression.
func (h *Host) moveIn(text string) string {
	text = h.moveOut(text)
	var moved strings.Builder
	done := 0
	for _, match := range topFolder.FindAllStringIndex(text, -1) {
		start := match[0]
		before := text[max(0, start-24):start]
		if afterRoot.MatchString(before) || !insidePath.MatchString(before) {
			moved.WriteString(text[done:start] + h.Dir)
			done = start
		}
	}
	moved.WriteString(text[done:])
	return strings.ReplaceAll(moved.String(), `^\/nix\/`, "^"+strings.ReplaceAll(h.Dir+"/nix/", "/", `\/`))
}

// moveOut undoes moveIn.
func (h *Host) moveOut(text string) string { return strings.ReplaceAll(text, h.Dir+"/", "/") }
