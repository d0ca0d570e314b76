package redact

import (
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/charmbracelet/x/ansi"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// OneLine makes any output a printable line, in which a [Redactor] still finds secrets.
func OneLine(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case !unicode.IsPrint(r):
			return '\uFFFD'
		}
		return r
	}, strings.TrimSpace(strings.ToValidUTF8(colour.ReplaceAllString(text, ""), "\uFFFD")))
}

// Plain removes colours and other escape sequences, so that a [Redactor] still finds secrets.
func Plain(text string) string { return ansi.Strip(strings.ToValidUTF8(text, "\uFFFD")) }

// echoEscape matches what the echo of dash, Debian's /bin/sh, replaces in a text. It prints nothing after \c.
var echoEscape = regexp.MustCompile(`\\(?:[\\abefnrtv]|0[0-7]{0,3}|[1-7][0-7]{0,2}|c(?s:.*))`)

// echo returns what that echo prints.
func echo(text string) string {
	return echoEscape.ReplaceAllStringFunc(text, func(escape string) string {
		if i := strings.IndexByte(`\abefnrtv`, escape[1]); i >= 0 {
			return "\\\a\b\x1b\f\n\r\t\v"[i : i+1]
		}
		number, err := strconv.ParseUint(escape[1:], 8, 16)
		if err != nil {
			return ""
		}
		return string([]byte{byte(number & 0xff)})
	})
}

// allPieces are those of a secret and of the values in it. Programs print a value alone, and so does a check that compares a fact.
func allPieces(text string) []piece {
	all := printedPieces(text)
	for _, value := range besides(text, valuesIn(text, deepestJSON)...) {
		all = append(all, printedPieces(value)...)
	}
	return all
}

// deepestJSON limits the search for JSON inside JSON strings. Secret managers nest secrets that way.
const deepestJSON = 3

// valuesIn returns the parts of a text that are secrets of their own.
func valuesIn(text string, levels int) []string {
	all := slices.Concat(assigned(text), assigned(echo(text)), settingValues(text))
	if levels > 0 {
		for _, value := range besides(text, jsonValues(text)...) {
			all = append(append(all, value), valuesIn(value, levels-1)...)
		}
	}
	return all
}

var (
	// settingLine matches a line of YAML, TOML, INI or an environment file. Its groups are the name, and the value in double quotes,
	// in single quotes, or without any.
	settingLine = regexp.MustCompile(`(?m)^[ \t]*(?:- +|export +)?([\w.-]+)(?:[ \t]*=|:[ \t])[ \t]*(?:"((?:[^"\\\n]|\\.)*)"|'((?:[^'\n]|'')*)'|(\S.*?))(?:[ \t]+#.*)?[ \t\r]*$`)
	secretName  = regexp.MustCompile(`(?i)(?:pass|passwd|password|passphrase|pwd|secret|token|key|psk)$`)
	// generated matches a value without spaces that has letters and digits, and is neither a path nor a host name.
	generated = regexp.MustCompile(`^[^\s./]*(?:\d[^\s./]*\pL|\pL[^\s./]*\d)[^\s.]*$`)
)

// settingValues returns the values in a file of settings that are secret by their names or their looks. Other values stay,
// because the names of hosts and services are also in the commands that we suggest.
func settingValues(text string) (all []string) {
	for _, found := range settingLine.FindAllStringSubmatch(text, -1) {
		name, value := found[1], found[2]+strings.ReplaceAll(found[3], "''", "'")+found[4]
		if found[2] != "" {
			_ = json.Unmarshal([]byte(`"`+value+`"`), &value) // with other escapes, it stays as written
		}
		if len(value) >= 6 && secretName.MatchString(name) || len(value) >= 12 && generated.MatchString(value) {
			all = append(all, value)
		}
	}
	return all
}

// printedPieces are those of a text and of all that becomes of it before a redactor sees it.
func printedPieces(text string) (all []piece) {
	texts := []string{text}
	if echoed := echo(text); echoed != text && len(echoed) >= longEnough && utf8.ValidString(text) {
		texts = append(texts, echoed)
	}
	for _, text := range texts {
		for _, printed := range append([]string{text}, reworded(text)...) {
			all = append(all, pieces(printed, encoded)...)
		}
		for _, shown := range cleaned(text) {
			all = append(all, pieces(shown, func(string) []piece { return nil })...)
		}
	}
	return all
}

// reworded returns what programs make of a secret: a shell's read and its words change blanks, dash quotes apostrophes
// together, and we write the JSON of a fact anew.
func reworded(text string) []string {
	line, _ := strings.CutSuffix(text, "\n")
	others := []string{strings.Trim(line, " \t"), strings.Join(strings.Fields(text), " ")}
	if strings.Contains(line, "''") || strings.HasSuffix(line, "'") {
		others = append(others, strings.TrimSuffix(apostrophes.ReplaceAllString(line, `'"$0"'`), "'"))
	}
	var value any
	if json.Unmarshal([]byte(text), &value) == nil {
		if _, object := value.(map[string]any); object {
			sorted, _ := json.Marshal(value)
			others = append(others, string(sorted))
		}
	}
	return besides(line, others...)
}

var apostrophes = regexp.MustCompile(`'+`)

// jsonString matches a string, with the colon of a key.
const jsonString = `("((?:[^"\\]|\\.)*)")(\s*:)?`

var (
	// jsonStart matches a text that begins like JSON.
	jsonStart = regexp.MustCompile(`^\x{FEFF}?\s*(?:[{["]|/[/*])`)
	// A comment can have a lone quote, and what looks like one can have values. So we read both ways.
	jsonReadings = []*regexp.Regexp{regexp.MustCompile(jsonString), regexp.MustCompile(jsonString + `|//.*|/\*(?s:.*?)\*/`)}
	// commonWord matches members such as "user": "postgres", whose value also stands in units and in commands to paste.
	commonWord = regexp.MustCompile(`"(?:user|username|name|database|dbname|host|engine|type|env|environment|stage)"\s*:\s*"[a-z]{1,12}"`)
)

// jsonValues returns the texts in JSON, as written and as meant. It doesn't parse the whole, because other programs accept more
// than Go does. Short texts are mostly common words.
func jsonValues(text string) (all []string) {
	if !jsonStart.MatchString(text) {
		return nil
	}
	text = commonWord.ReplaceAllString(text, `""`)
	for _, reading := range jsonReadings {
		for _, found := range reading.FindAllStringSubmatch(text, -1) {
			quoted, written, colon := found[1], found[2], found[3]
			meant := written
			_ = json.Unmarshal([]byte(quoted), &meant)
			if colon == "" && len(meant) >= 2*longEnough && len(strings.TrimSpace(meant)) >= longEnough {
				all = append(all, written, meant)
			}
		}
	}
	return all
}

// cleaned returns what becomes of a secret in output that is made fit for people. Nobody encodes that afterwards. Whoever
// changes a host's text in another way must add that here.
func cleaned(text string) []string {
	line, _ := strings.CutSuffix(text, "\n")
	valid := strings.ToValidUTF8(line, "\uFFFD")
	each := lists.Map(strings.Split(line, "\n"), OneLine)
	return besides(line,
		strings.ReplaceAll(line, "\t", "        "), // systemd's strip_tab_ansi
		colour.ReplaceAllString(line, ""),          // [Redactor.Text]
		valid, Plain(line),                         // logs of steps, Nix and units
		OneLine(line), strings.Join(each, "\n"), // answers of checks
	)
}

// besides returns those of the others that are something new.
func besides(text string, others ...string) []string {
	slices.Sort(others)
	return slices.DeleteFunc(slices.Compact(others), func(other string) bool { return other == "" || other == text })
}
