package system

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

var (
	// engineCall matches a command of Docker or Podman. Its groups are the verb and all that follows.
	engineCall = regexp.MustCompile(`(?s)\b(?:docker|podman)(?:\s+-\S+(?:\s+[^-\s]\S*)??)*(?:\s+container|\s+image)?\s+(run|create|load)\b(.*)`)
	shellWord  = regexp.MustCompile(`(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|[^\s'"\\])+`)
	// engineSwitch matches the options of "run" that take no value.
	engineSwitch = regexp.MustCompile(`^(?:-[ditPq]+|--(?:detach|rmi?|replace|init|interactive|tty|privileged|publish-all|quiet|read-only.*|no-.*|` +
		`oom-kill-disable|sig-proxy|env-host|http-proxy|passwd|rootfs|tls-verify|unsetenv-all|disable-content-trust|use-api-socket))$`)
	// composeImage matches an image in a Compose file, in YAML or JSON.
	composeImage = regexp.MustCompile(`image"?:\s*["']?([^\s"',]+)`)
)

// findImages returns the container images that a service runs.
func (s *Service) findImages() []string {
	names := slices.Clone(s.Settings["Image"])
	for i, line := range s.commands {
		if call := engineCall.FindStringSubmatch(line); call != nil && call[1] != "load" {
			names = append(names, s.expand(imageArgument(call[2]+strings.Join(s.commands[i+1:], "")))) // a quoted value may span lines
		}
	}
	if s.usesCompose() {
		names = append(names, lists.Map(captures(composeImage, strings.Join(s.configs, "\n")), s.expand)...)
	}
	return names
}

func (s *Service) imagePrograms() (all []Program) {
	for _, line := range s.commands {
		if call := engineCall.FindStringSubmatch(line); call != nil && call[1] == "load" { // such an image can change under the same tag
			all = append(all, lists.Map(slices.DeleteFunc(s.rootsIn(line), s.isTool), unversioned)...)
		}
	}
	return append(all, lists.Map(s.Images, imageProgram)...)
}

// imageProgram reads NAME:TAG@DIGEST. The tag is the version, and the digest tells two builds of it apart.
func imageProgram(image string) Program {
	image, digest, _ := strings.Cut(image, "@")
	name, tag, _ := strings.Cut(path.Base(image), ":")
	code := cmp.Or(digest[strings.Index(digest, ":")+1:], "any")
	return Program{Name: path.Join(path.Dir(image), name), Version: cmp.Or(tag, "latest"), Role: Own, Code: code}
}

func (s *Service) usesCompose() bool {
	return slices.ContainsFunc(s.commands, func(line string) bool { return strings.Contains(line, "compose") || strings.Contains(line, "arion ") })
}

// imageArgument returns the first argument that belongs to no option.
func imageArgument(arguments string) string {
	isValue := false
	for _, argument := range shellWord.FindAllString(arguments, -1) {
		argument = strings.Trim(argument, `"'`)
		switch {
		case isValue:
			isValue = false
		case !strings.HasPrefix(argument, "-"):
			return argument
		default:
			hasValue := strings.Contains(argument, "=") || (len(argument) > 2 && argument[1] != '-')
			isValue = !hasValue && !engineSwitch.MatchString(argument)
		}
	}
	return ""
}

var (
	variable   = regexp.MustCompile(`\$\{?\w+\}?`)
	assignment = regexp.MustCompile(`(\w+)=["']?([^\s"'=]+)(?:["'\s]|$)`)
)

// expand fills in the variables that the service's own files set.
func (s *Service) expand(text string) string {
	return variable.ReplaceAllStringFunc(text, func(name string) string {
		values := map[string]string{}
		for _, m := range assignment.FindAllStringSubmatch(s.Text(), -1) {
			values[m[1]] = m[2]
		}
		return cmp.Or(values[strings.Trim(name, "${}")], name)
	})
}
