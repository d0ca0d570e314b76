package redact

import (
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// This file finds credentials in configuration files, by the names of their settings and by the forms of connection strings.

// inConnections match a password between two groups that stay: in a URL of any scheme, where it may be unescaped, in a
// connection string of Go's MySQL driver, in an HTTP header, in SQL, in PHP, in a call of curl, and in netrc and files like it.
var inConnections = []*regexp.Regexp{
	regexp.MustCompile(`(://[^/\s"'\\@:\[]*:)(?:[^/\s"'\\]+|\d*[^\d/\s"'\\][^\s"'\\@]*)(@)`),
	regexp.MustCompile(`(\b[\w.-]+:)[^\s"'\\/]+(@(?:tcp|unix)\()`),
	regexp.MustCompile(`(?i)(authorization\W{1,4}(?:bearer|basic|token) )[\w.~+/=-]{8,}()`),
	regexp.MustCompile(`(?i)(\b(?:password|identified(?: with \w+)? by) +')(?:[^']|'')+(')`),
	regexp.MustCompile(`(?i)((?:define\(|\[) *["'][\w.-]*(?:password|passwd|secret|token|api_?key)["'] *(?:,|\] *=) *["'])[^"']+(["'])`),
	regexp.MustCompile(`(\bcurl\b.* (?:-u|--user)[ =]["']?[^\s:"']+:)[^\s"'$][^\s"']*()`),
	regexp.MustCompile(`(^\s*password[ \t]+|\blogin \S+ password )(?:"[^"]+"|[^\s/$@=:]\S*)(\s*$)`),
}

// setting matches a name and what separates it from its value, in the usual formats.
var setting = regexp.MustCompile(`([A-Za-z_-][\w.-]*)(?:\\?["']?[ \t]*(?:=>|[=:>])[ \t]*|[ \t]+)`)

// credentialName matches the end of a name that was split into lower-case words.
var credentialName = regexp.MustCompile(`(?:pass(?:word|wd|phrase)|secret|token|(?:api|access|secret|private|preshared|auth|encryption|signing|master|license|app) ?key(?: base)?|` +
	`(?:^| )(?:pass|pwd|psk|requirepass|masterauth|bindpw|rootpw))$`)

// harmlessValue matches a switch, a path, and a placeholder for a secret that is somewhere else.
var harmlessValue = regexp.MustCompile(`(?i)^(?:(?:true|false|yes|no|on|off|null|none|\d|[{\[|>]-?),?$|(?:file:)?/(?:run|etc|var|nix|home|root|persist|srv|tmp|dev)/|` +
	`\$[({]|\$[A-Z_]+$|%[a-z]/|[@#%<][\w.:-]+[@#%>]$|\{\{|…)`)

// credentialHints spare most lines the patterns, which are slow.
var credentialHints = []string{"pass", "secret", "token", "key", "pw", "psk", "auth", "@", "identified", "curl"}

// Credentials hides the values in one line of a configuration file that are evidently passwords or tokens.
func Credentials(line string) string {
	lower := strings.ToLower(line)
	if !slices.ContainsFunc(credentialHints, func(hint string) bool { return strings.Contains(lower, hint) }) {
		return line
	}
	for _, pattern := range inConnections {
		line = pattern.ReplaceAllString(line, "${1}"+Mark+"${2}")
	}
	var out strings.Builder
	done := 0
	for _, m := range setting.FindAllStringSubmatchIndex(line, -1) {
		name, separator := line[m[2]:m[3]], line[m[3]:m[1]]
		if m[0] < done || !namesCredential(name, separator) {
			continue
		}
		start, end := valueAt(line, m[0], m[1])
		if value := line[start:end]; value != "" && !harmlessValue.MatchString(value) {
			out.WriteString(line[done:start] + Mark)
			done = end
		}
	}
	return out.String() + line[done:]
}

func namesCredential(name, separator string) bool {
	switch {
	case name == "NOPASSWD" || name == "PASSWD" || name == "PWD", name == "passwd" && strings.Contains(separator, ":"):
		return false // sudoers, the shell and nsswitch.conf
	case strings.TrimSpace(separator) == "" && !strings.HasPrefix(name, "--"):
		// Prose, PAM's "password required" and nginx's "proxy_pass" have this form too.
		return slices.Contains([]string{"requirepass", "masterauth", "bindpw", "rootpw", "auth_pass"}, name)
	}
	var words strings.Builder
	previous := ' '
	for _, r := range name {
		if unicode.IsUpper(r) && unicode.IsLower(previous) {
			words.WriteByte(' ')
		}
		previous = r
		if strings.ContainsRune("_.-", r) {
			r = ' '
		}
		words.WriteRune(unicode.ToLower(r))
	}
	return credentialName.MatchString(words.String())
}

// valueAt returns the extent of a setting's value without its quotes, given where the name and the value begin.
func valueAt(line string, name, start int) (_, end int) {
	before, rest, separator := line[:name], line[start:], line[name:start]
	enders := " \t\r\n;&,\"'"
	switch {
	case strings.HasPrefix(rest, `\"`):
		start, enders = start+2, `"`
	case strings.HasPrefix(rest, `"`), strings.HasPrefix(rest, `'`):
		start, enders = start+1, rest[:1]
	case strings.HasSuffix(before, "<"):
		enders = "<"
	case strings.ContainsAny(separator, `"'`): // a value in JSON that is no string
		enders = " ,}"
	case strings.HasSuffix(before, `"`), strings.HasSuffix(before, `'`): // as in Environment="A=b c"
		enders = before[len(before)-1:]
	case strings.HasSuffix(before, ";"):
		enders = ";\"'"
	case slices.Contains([]string{"", "-", "export"}, strings.TrimSpace(before)):
		enders = ""
	case strings.HasPrefix(rest, "-") && !strings.ContainsAny(separator, "=:"): // the next option
		return start, start
	}
	for end = start; end < len(line) && !strings.ContainsRune(enders+"\r\n", rune(line[end])); end++ {
		if line[end] == '\\' && end+1 < len(line) && line[end+1] != '\n' {
			if line[start-1] == '"' && strings.HasPrefix(rest, `\"`) && line[end+1] == '"' {
				break
			}
			end++
		}
	}
	return start, end
}
