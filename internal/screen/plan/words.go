package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// planWord sums a node's plan up in one or two words.
func planWord(n report.Planned) string {
	switch {
	case n.Verdict == verdict.Updated:
		return "update"
	case n.Verdict == verdict.Unchanged && len(n.LeftOut) > 0:
		return screen.SameSystem
	case n.Verdict != "":
		return string(n.Verdict)
	case slices.Contains(n.Warnings.Whole(), report.NodeAdded):
		return "added"
	case slices.Contains(n.Warnings.Whole(), report.NodeRemoved):
		return "removed"
	case len(n.Actions) == 0:
		return "change"
	case slices.Contains(n.Actions, verdict.ActReboot):
		return "reboot"
	case onlyProfiles(n):
		return "profiles"
	case n.Actions[len(n.Actions)-1] == verdict.ActActivate:
		return "activate"
	case slices.Contains(n.Actions, verdict.ActSteps) && !slices.Contains(n.Actions, verdict.ActActivate):
		return "steps"
	case !slices.Contains(n.Actions, verdict.ActActivate):
		return "boot entry"
	}
	return "switch"
}

// gist says in a host's title what its row in a table would, such as "generation 4 → 5, 26.9 kB to send". It names the actions
// unless they are those of a plain switch.
func gist(n report.Planned) string {
	var parts []string
	generations := plannedGenerations(n)
	isPlain := planWord(n) == "switch" && strings.Contains(generations, "→")
	if !isPlain {
		parts = append(parts, cmp.Or(actionWords(n.Actions), "changed"))
	}
	if generations != "-" {
		parts = append(parts, "generation "+generations)
	}
	if c := toCopy(n); c != nil {
		parts = append(parts, toSend(c)+" to send")
	}
	return strings.Join(parts, ", ")
}

// beside says what an apply would do beside a system that is as wanted.
func beside(n report.Planned) string {
	switch {
	case slices.Contains(n.Actions, verdict.ActBootEntry):
		return actionWords(n.Actions)
	case !report.RunsSteps(n) && len(n.Secrets) == 0 && len(n.RemovedGenerations) > 0:
		return "remove old generations"
	case !report.RunsSteps(n) && len(n.Secrets) == 0 && !slices.Contains(n.Actions, verdict.ActSecrets):
		return "restart stale services"
	case !report.RunsSteps(n):
		return "update secrets"
	case !slices.Contains(n.Actions, verdict.ActSecrets):
		return "run steps"
	}
	return "update secrets, run steps"
}

func actionWords(actions []verdict.Action) string {
	words := map[verdict.Action]string{verdict.ActCopy: "copy", verdict.ActSecrets: "update secrets", verdict.ActActivate: "activate", verdict.ActProfiles: "activate profiles", verdict.ActSteps: "finish the steps of an earlier deploy", verdict.ActBootEntry: "make the boot entry", verdict.ActReboot: "reboot"}
	all := lists.Map(actions, func(a verdict.Action) string { return words[a] })
	return strings.Join(all, ", ")
}

// bootParts names the parts of a system that only a reboot brings.
func bootParts(parts []string) string {
	return strings.NewReplacer("kernel-params", "kernel parameters", "kernel-modules", "kernel modules").Replace(strings.Join(parts, ", "))
}

func systems(n report.Planned) string {
	now := "no NixOS system"
	if n.Now != nil && n.Now.Running != "" {
		now = screen.NamedSystem(n.Now.Running, n.Now.Label)
	}
	switch {
	case n.Now != nil && n.Wanted != "" && (n.Now.Base == n.Wanted || n.Now.Running == n.Wanted && n.WantedSpecialisation != ""):
		return screen.NamedSystem(n.Wanted, n.WantedLabel) + ", the same base"
	case n.Now != nil && n.Now.Running == n.Wanted:
		return now + ", up to date"
	case n.Wanted == "":
		return now
	}
	wanted := screen.NamedSystem(n.Wanted, n.WantedLabel)
	if now != wanted {
		return now + " → " + wanted
	}
	was, is := hashes(n.Now.Running, n.Wanted)
	return fmt.Sprintf("%s, %s → %s", now, was, is)
}

// hashes shows the difference between two systems of the same name: the first characters of
// their hashes or, if these are equal, the whole hashes.
func hashes(a, b string) (string, string) {
	if screen.ShortHash(a) != screen.ShortHash(b) {
		return screen.ShortHash(a), screen.ShortHash(b)
	}
	return screen.SystemHash(a), screen.SystemHash(b)
}

func plannedGenerations(n report.Planned) string {
	if n.Now == nil || (n.Now.Profile == "" && n.NextGeneration == 0) {
		return "-"
	}
	now := cmp.Or(screen.Number(n.Now.Generation), "?")
	switch {
	case n.NextGeneration == 0 && n.Verdict == "" && n.Now.Profile != n.Wanted:
		return now + " → ?"
	case n.NextGeneration == 0 || n.NextGeneration == n.Now.Generation:
		return now
	}
	return fmt.Sprintf("%s → %d", now, n.NextGeneration)
}

func packageCounts(c *packages.Changes) string {
	if c == nil {
		return "-"
	}
	if n := len(c.Changed) + len(c.Added) + len(c.Removed); n > 0 {
		return report.Counted(n, "change")
	}
	return "same"
}

func sizeChange(s *report.SizeChange) string {
	switch {
	case s == nil:
		return "-"
	case s.After == s.Before:
		return "same"
	case s.After < s.Before:
		return "-" + bytesize.Text(s.Before-s.After)
	}
	return "+" + bytesize.Text(s.After-s.Before)
}

func sizeWords(s report.SizeChange) string {
	if s.Before == s.After {
		return bytesize.Text(s.After) + ", the same"
	}
	return fmt.Sprintf("%s → %s (%s)", bytesize.Text(s.Before), bytesize.Text(s.After), sizeChange(&s))
}

func toSend(c *report.ToCopy) string {
	switch {
	case c == nil:
		return "-"
	case c.Missing == 0:
		return "nothing"
	}
	return bytesize.Text(c.NarBytes - c.InCachesBytes)
}

func copyWords(c report.ToCopy) string {
	if c.Missing == 0 {
		return fmt.Sprintf("nothing: the host has all %d paths", c.Paths)
	}
	text := fmt.Sprintf("%d of %d paths, %s unpacked", c.Missing, c.Paths, bytesize.Text(c.NarBytes))
	switch {
	case !c.CachesAsked:
		return text
	case c.InCaches == c.Missing:
		return text + "; the host's caches have all of it"
	case c.InCaches == 0:
		return text + "; the host's caches have nothing of it"
	}
	return text + fmt.Sprintf("; the host's caches have %d of these, %s", c.InCaches, bytesize.Text(c.InCachesBytes))
}

func patchWords(p report.Patches) string {
	return fmt.Sprintf("%d of these paths take about %s as patches, and %s whole", p.Paths, bytesize.Text(p.Bytes), bytesize.Text(p.WholeBytes))
}

func spaceWords(s report.Space) string {
	var words []string
	if s.StoreFree >= 0 {
		words = append(words, fmt.Sprintf("the store has %s free and needs %s", bytesize.Text(s.StoreFree), bytesize.Text(s.StoreNeeds)))
	}
	if s.BootFree >= 0 {
		words = append(words, fmt.Sprintf("/boot has %s free and needs %s", bytesize.Text(s.BootFree), bytesize.Text(s.BootNeeds)))
	}
	return cmp.Or(strings.Join(words, "; "), "the host does not report its free space")
}
