// Package secretuse finds the services of a system that name the paths of secrets, and says what a rollback to that system means
// for them. It is pure.
package secretuse

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// System has the texts in which a service can name a secret.
type System struct {
	Units units.Folder
	// Scripts has the texts of [ScriptsOf] by their paths.
	Scripts map[string]string
}

// Use says that a service or a template names a secret.
type Use struct {
	File, Unit string
	// Required is false if the service can start without the file.
	Required bool
}

// unitScript matches a command that must succeed, and that runs a script which NixOS has made for the unit. Its group is that script.
var unitScript = regexp.MustCompile(`(?m)^ExecStart(?:Pre|Post)?=(?:[^-/\n][^\n]*?)??(/\S*-unit-script-\S*)`)

// ScriptsOf returns the paths of the scripts that NixOS has made for the services.
func ScriptsOf(folder units.Folder) (all []string) {
	for name := range folder {
		all = append(all, scriptsIn(serviceText(folder, name))...)
	}
	return lists.Union(all)
}

func scriptsIn(text string) []string {
	return lists.Map(unitScript.FindAllStringSubmatch(text, -1), func(match []string) string { return match[1] })
}

// serviceText returns the file and the drop-ins under a service's own name. A template stands for its instances, unless a link
// gives one the template's file.
func serviceText(folder units.Folder, name string) string {
	u := folder[name]
	if path.Ext(name) != ".service" || u.Masked || folder.RealName(name) != name {
		return ""
	}
	return cmp.Or(u.Text, folder[u.Alias].Text) + "\n" + u.DropIns
}

// Uses returns all that the services make of the secrets in our folder, and of these files, sorted by file and unit.
func (s System) Uses(files []string) (all []Use) {
	for name := range s.Units {
		text := serviceText(s.Units, name)
		for _, script := range scriptsIn(text) {
			text += "\n" + s.Scripts[script]
		}
		for file, mentions := range mentionsIn(text, files) {
			all = append(all, Use{File: file, Unit: name, Required: isRequired(mentions, text)})
		}
	}
	slices.SortFunc(all, func(a, b Use) int { return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Unit, b.Unit)) })
	return all
}

// UsersOf returns the services that name one of these files, also those that can do without it.
func (s System) UsersOf(files []string) []string {
	uses := lists.Filter(s.Uses(files), func(use Use) bool { return slices.Contains(files, use.File) })
	return lists.Union(lists.Map(uses, func(use Use) string { return use.Unit }))
}

// mention is a line with the path of a secret, split where that path begins.
type mention struct{ before, rest string }

var (
	isRemark     = regexp.MustCompile(`^[ \t]*(?:[#;]|Description=|Documentation=|X-)`).MatchString
	endsInAName  = regexp.MustCompile(`[A-Za-z0-9]$`).MatchString
	continuesIt  = regexp.MustCompile(`^[\w.@+%$*{-]`).MatchString
	leadingOwned = regexp.MustCompile(`^` + regexp.QuoteMeta(nodemap.SecretsFolder) + `/\w[\w.@+-]*`).FindString
)

// mentionsIn returns those of each secret.
func mentionsIn(text string, files []string) map[string][]mention {
	all := map[string][]mention{}
	for line := range strings.SplitSeq(text, "\n") {
		if isRemark(line) {
			continue
		}
		for i, letter := range line {
			if letter != '/' {
				continue
			}
			m := mention{before: line[:i], rest: line[i:]}
			if file := leadingSecret(m.rest, files); file != "" && !endsInAName(m.before) {
				all[file] = append(all[file], m)
			}
		}
	}
	return all
}

// leadingSecret returns the secret whose path the string begins with. A path that continues with a variable is unknown, and left out.
func leadingSecret(text string, files []string) string {
	found := leadingOwned(text)
	for _, file := range files {
		if strings.HasPrefix(text, file) && len(file) > len(found) {
			found = file
		}
	}
	if found == "" || continuesIt(text[len(found):]) {
		return ""
	}
	return found
}

var (
	// loadedCredential matches what precedes the path of a credential. Its group is the credential's name.
	loadedCredential = regexp.MustCompile(`^LoadCredential(?:Encrypted)?=([^:=]*)`)
	// endsInIf matches the likes of `if [ -f `, isShortTest those of `FILE ] &&`, and ignoresFailure those of `|| true`.
	endsInIf       = regexp.MustCompile(`if +(?:! +)?(?:\[+|test) +(?:! +)?-[efrs] +.?$`).MatchString
	isShortTest    = regexp.MustCompile(`^[^ ]* +\]+ +&&`).MatchString
	ignoresFailure = regexp.MustCompile(`\|\| +(?:true|:|exit 0)`).MatchString
	// mayBeMissing matches systemd's prefixes for an optional or negated path, and the commands whose failure is none of the unit.
	mayBeMissing = regexp.MustCompile(`[= ][-!|]+$|^Exec[A-Za-z]*=-|^ExecCondition=`).MatchString
)

// isRequired judges all mentions of one secret in a service's text. A script that tests for the file once is taken to cope everywhere.
func isRequired(mentions []mention, text string) bool {
	var isRead, isTested bool
	for _, m := range mentions {
		isTested = isTested || endsInIf(m.before) || isShortTest(m.rest) || ignoresFailure(m.rest)
		credential := loadedCredential.FindStringSubmatch(m.before)
		switch {
		case credential == nil:
			isRead = isRead || !mayBeMissing(m.before)
		case !hasDefault(text, credential[1]):
			return true
		}
	}
	return isRead && !isTested
}

func hasDefault(text, credential string) bool {
	return strings.Contains("\n"+text, "\nSetCredential="+credential+":") || strings.Contains("\n"+text, "\nSetCredentialEncrypted="+credential+":")
}
