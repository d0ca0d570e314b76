package files

import (
	"bytes"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// This file knows the formats of files whose plain diff would be useless.

// longLine is a length at which a line is hard to read in a diff.
const longLine = 100

// unfolded spreads JSON or XML that was written on one line over many.
func unfolded(text string) string {
	line := strings.TrimSpace(text)
	if strings.Count(line, "\n") > 1 || line == "" {
		return text
	}
	var indented bytes.Buffer
	switch {
	case (line[0] == '{' || line[0] == '[') && strings.Count(line, "[")+strings.Count(line, "{") < 5000 && json.Indent(&indented, []byte(line), "", " ") == nil:
		if indented.Len() <= 8*MostText {
			return indented.String() + "\n"
		}
	case line[0] == '<' && len(line) > longLine:
		return strings.ReplaceAll(line, "><", ">\n<") + "\n"
	}
	return text
}

const sopsValue = "ENC[AES256_GCM,"

// encrypted recognizes the files of age, and so of agenix, of sops and of OpenPGP.
func encrypted(text string) bool {
	for _, header := range []string{"age-encryption.org/v1", "-----BEGIN AGE ENCRYPTED FILE-----", "-----BEGIN PGP MESSAGE-----"} {
		if strings.HasPrefix(text, header) {
			return true
		}
	}
	return strings.Contains(text, sopsValue)
}

// sopsLine matches a key and its value in YAML, indented JSON, INI or dotenv.
var sopsLine = regexp.MustCompile(`^(\s*)(?:- )?"?([\w./@-]+)"?\s*[:=]\s*(.*?),?$`)

// sopsValues returns the ciphertexts of a sops file by their keys, which sops leaves readable. Nested keys are joined with a
// slash, as in sops-nix.
func sopsValues(text string) map[string]string {
	type level struct {
		indent int
		key    string
	}
	var above []level
	values := map[string]string{}
	for line := range strings.Lines(unfolded(text)) {
		line = strings.TrimRight(line, "\r\n")
		if m := sopsLine.FindStringSubmatch(line); m != nil {
			above = slices.DeleteFunc(above, func(l level) bool { return l.indent >= len(m[1]) })
			above = append(above, level{len(m[1]), m[2]})
		}
		if !strings.Contains(line, sopsValue) || strings.Contains(line, "type:comment]") || len(above) == 0 {
			continue
		}
		var keys []string
		for _, l := range above {
			keys = append(keys, l.key)
		}
		if keys[0] != "sops" && !strings.HasPrefix(keys[0], "sops_") && keys[0] != "mac" {
			values[strings.Join(keys, "/")] += strings.TrimRight(line[strings.Index(line, sopsValue):], `",`)
		}
	}
	return values
}

// changedKeys names the secrets that differ between two sops files. sops keeps the ciphertext of a value that an edit leaves alone.
func changedKeys(before, after string) string {
	was, is := sopsValues(before), sopsValues(after)
	var words []string
	for _, key := range union(slices.Collect(maps.Keys(was)), slices.Collect(maps.Keys(is))) {
		switch {
		case was[key] == "":
			words = append(words, key+" added")
		case is[key] == "":
			words = append(words, key+" removed")
		case was[key] != is[key]:
			words = append(words, key+" changed")
		}
	}
	if len(words) == 0 && len(is) > 0 {
		return "the same secrets"
	}
	return strings.Join(words, ", ")
}

var triggerLine = regexp.MustCompile(`(?m)^(X-Re(?:start|load)-Triggers=).*$`)

// withoutTriggers hides the values of a unit's triggers, which are hashes or the texts of other files, and says if they change.
func withoutTriggers(before, after string) (string, string) {
	mark := "$1…"
	if before != "" && !slices.Equal(triggerLine.FindAllString(before, -1), triggerLine.FindAllString(after, -1)) {
		mark = "$1… (changed)"
	}
	return triggerLine.ReplaceAllString(before, "$1…"), triggerLine.ReplaceAllString(after, mark)
}

// secretParameter matches the names of kernel parameters whose values are better not shown.
var secretParameter = regexp.MustCompile(`(?i)^([^=]*(?:credential|passw|secret|token|key)[^=]*=).*`)

// parameterChanges compares two kernel command lines.
func parameterChanges(before, after string) (items []Item) {
	was, is := strings.Fields(before), strings.Fields(after)
	for state, parameters := range map[State][]string{Removed: except(was, is), Added: except(is, was)} {
		for _, parameter := range parameters {
			items = append(items, Item{Kind: KernelParameter, Name: secretParameter.ReplaceAllString(parameter, "$1…"), State: state})
		}
	}
	slices.SortStableFunc(items, func(a, b Item) int { return strings.Compare(string(a.State), string(b.State)) })
	return items
}
