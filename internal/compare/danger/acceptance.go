package danger

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file says how an operator accepts a danger.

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

// MapLine is the setting with which a node accepts what a value of --accept-danger does.
func MapLine(acceptances string) string {
	return fmt.Sprintf("`deploy.acceptDangers = [ \"%s\" ];`", strings.ReplaceAll(acceptances, ",", `" "`))
}

// separators would end a subject in a list on the command line, or need escaping in a string of Nix.
var separators = regexp.MustCompile(`[\pC\pZ,"$%\\]`)

func escapeSubject(subject string) string {
	return separators.ReplaceAllStringFunc(subject, func(s string) string { return fmt.Sprintf("%%%X", s) })
}
