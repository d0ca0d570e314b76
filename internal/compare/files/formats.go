package files

import (
	"bytes"
	"encoding/json"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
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
	headers := []string{"age-encryption.org/v1", "-----BEGIN AGE ENCRYPTED FILE-----", "-----BEGIN PGP MESSAGE-----"}
	return slices.ContainsFunc(headers, func(header string) bool { return strings.HasPrefix(text, header) }) || strings.Contains(text, sopsValue)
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
		keys := lists.Map(above, func(l level) string { return l.key })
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
	for _, key := range lists.Union(slices.Collect(maps.Keys(was)), slices.Collect(maps.Keys(is))) {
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

// secretSetting matches a line of a unit whose value can be a secret: a credential after its name, or a trigger, which is a hash
// or the text of another file.
var secretSetting = regexp.MustCompile(`(?m)^[ \t]*(X-Re(?:start|load)-Triggers=|SetCredential(?:Encrypted)?=(?:[^:\n]*:)?)(?:.*\\\n)*.*$`)

// withoutUnitSecrets hides these values, and marks those that change.
func withoutUnitSecrets(before, after string) (string, string) {
	if both := before + after; !strings.Contains(both, "-Triggers=") && !strings.Contains(both, "SetCredential") {
		return before, after // the pattern is slow
	}
	old := secretSetting.FindAllString(before, -1)
	hide := func(line string) string { return secretSetting.ReplaceAllString(line, "$1…") }
	after = secretSetting.ReplaceAllStringFunc(after, func(line string) string {
		if before == "" || slices.Contains(old, line) {
			return hide(line)
		}
		return hide(line) + " (changed)"
	})
	return hide(before), after
}

var (
	// parameter matches a kernel parameter, which may have spaces within quotes.
	parameter = regexp.MustCompile(`(?:"[^"]*"?|[^\s"])+`)
	// harmlessParameter matches those that may be shown whole without --diff: switches, and a few with well-known values.
	harmlessParameter = regexp.MustCompile(`^(?:[\w.-]+(?:=(?:\d|on|off|auto|true|false|yes|no|[YNyn]|none|force|full|strict|pt))?|` +
		`(?:console|loglevel|mitigations|lsm|panic|root|rootfstype|resume|iommu|intel_iommu|amd_iommu|hugepages|hugepagesz|isolcpus|` +
		`transparent_hugepage|crashkernel|video|zfs\.zfs_arc_max)=[\w,./=-]*)$`)
)

// parameterChanges compares two kernel command lines.
func parameterChanges(before, after string) (items []Item) {
	was, is := parameter.FindAllString(before, -1), parameter.FindAllString(after, -1)
	added, removed := lists.Without(is, was), lists.Without(was, is)
	add := func(state State, parameters []string) {
		for _, p := range parameters {
			if !harmlessParameter.MatchString(p) {
				name, _, _ := strings.Cut(p, "=")
				p = name + "=…"
			}
			items = append(items, Item{Kind: KernelParameter, Name: p, State: state})
		}
	}
	add(Added, added)
	add(Removed, removed)
	if !slices.Equal(lists.Without(was, removed), lists.Without(is, added)) { // the last console= is the main one
		items = append(items, Item{Kind: KernelParameter, Name: "their order", State: Changed})
	}
	return items
}

// ownBootSpec returns a boot.json file without the copies of those of the system's specialisations.
func ownBootSpec(text string) string {
	var spec map[string]json.RawMessage
	if json.Unmarshal([]byte(text), &spec) != nil {
		return text
	}
	delete(spec, "org.nixos.specialisation.v1")
	own, err := json.MarshalIndent(spec, "", " ")
	if err != nil {
		return text
	}
	return string(own) + "\n"
}

// onlyParametersDiffer compares two boot.json files (NixOS RFC 125) without their kernel parameters.
func onlyParametersDiffer(before, after string) bool {
	var both [2]map[string]any
	for i, text := range []string{before, after} {
		if json.Unmarshal([]byte(text), &both[i]) != nil {
			return false
		}
		if spec, ok := both[i]["org.nixos.bootspec.v1"].(map[string]any); ok {
			delete(spec, "kernelParams")
		}
	}
	return reflect.DeepEqual(both[0], both[1])
}
