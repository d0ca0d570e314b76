package danger

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file says how an operator accepts a danger, what that does, and which steps put off a refusal.

// Acceptance is the value for --accept-danger or acceptDangers that accepts this danger and no other.
func (d Danger) Acceptance() string {
	if d.Subject == "" { // in the plans of earlier releases
		return d.Name
	}
	return d.Name + ":" + d.Subject
}

// Acceptances is the value for --accept-danger that accepts some dangers.
func Acceptances(dangers []Danger) string {
	return strings.Join(lists.Union(lists.Map(dangers, Danger.Acceptance)), ",")
}

// MapLine is the setting with which a node accepts what a value of --accept-danger does. A node's list replaces that of
// `defaults`, so the line repeats what the node accepts already.
func MapLine(already []string, acceptances string) string {
	all := slices.Concat(already, strings.Split(acceptances, ","))
	return fmt.Sprintf("`deploy.acceptDangers = [ %s ];`", strings.Join(lists.Map(all, nixString), " "))
}

func nixString(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, `${`, `\${`).Replace(text) + `"`
}

// separators would end a subject in a list on the command line, or need escaping in a string of Nix.
var separators = regexp.MustCompile(`[\pC\pZ,"$%\\]`)

func escapeSubject(subject string) string {
	return separators.ReplaceAllStringFunc(subject, func(s string) string { return fmt.Sprintf("%%%X", s) })
}

// Effects says what happens if somebody passes a value of --accept-danger. People who move data mean their change, and would
// otherwise take the acceptance for the way to make it.
func Effects(acceptances string) string {
	return strings.Join(lists.Union(lists.Map(strings.Split(acceptances, ","), effectOf)), ", and ")
}

func effectOf(acceptance string) string {
	name, subject, _ := strings.Cut(acceptance, ":")
	if name == "postgresql" && returnSubject.MatchString(subject) {
		return "PostgreSQL opens the old cluster, which lacks all that was written since the upgrade"
	}
	if name == "state-directory" && strings.HasSuffix(subject, ".service") && !strings.HasPrefix(subject, "/") {
		return "the copy may lack what that service writes"
	}
	return cmp.Or(effectsByName[name], effectsByKind[kindOf(name)])
}

// returnSubject matches the subject of a return to an older cluster; see [subjectOf].
var returnSubject = regexp.MustCompile(`-to-[^/]+$`)

var effectsByName = map[string]string{
	"state-directory": "the service runs without its files",
	"postgresql":      "PostgreSQL runs without its present data",
	"database":        "the service runs on the other database, which has only what you have put there",
	"unmount":         "services no longer see the files there",
	"other-device":    "services no longer see the files there",
	"hidden-files":    "services no longer see the files there",
	"downgrade":       "the older version opens the data as it is, and may damage it",
	OlderNixpkgs:      "older programs open the data as it is",
	AutoUpgrade:       "the host's own upgrade may undo this deploy",
}

var effectsByKind = map[Kind]string{
	LockOut:     "you may be locked out",
	Boot:        "the host may not come back from a reboot",
	Data:        "the service runs without its data",
	WrongSystem: "the machine gets this system, whichever host it is",
	Unknown:     "the system is deployed unchecked",
}

func kindOf(name string) Kind {
	if i := slices.IndexFunc(rules, func(r rule) bool { return r.name == name }); i >= 0 {
		return rules[i].kind
	}
	return Unknown
}

// BroadAcceptances returns a note for each acceptance of a danger to data that has no subject.
func BroadAcceptances(acceptances []string) (notes []string) {
	for _, name := range acceptances {
		if kindOf(name) == Data {
			notes = append(notes, fmt.Sprintf("acceptDangers has %q without a subject, so it also accepts every later danger of that name, "+
				"even one from a typo; write %s:SUBJECT, as the refusal shows it", name, name))
		}
	}
	return notes
}

// MayBeRemovedBy reports whether a step in `before` can prepare the host's files or devices, so that the danger is gone afterwards.
// One that drains the host may attach a disk too, but it moves no data.
func (d Danger) MayBeRemovedBy(step nodemap.Step) bool {
	switch {
	case !step.Acts() || step.Get != nil || d.CausedByStep:
		return false
	case d.Kind == Data:
		needsAcceptance := slices.Contains([]string{OlderNixpkgs, "downgrade", "database"}, d.Name) // no restore or migration can be seen
		return !needsAcceptance && !step.Drains()
	}
	return slices.Contains(failedMounts, d.Name) || slices.Contains([]string{"host-key", "login-key", "missing-interface", "initrd"}, d.Name)
}
