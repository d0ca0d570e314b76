package ssh

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
)

// pinValues are the values that make a pin exclusive, as `ssh -G` prints them. A
// keyword that is not printed has the value that is given here, too.
// CheckHostIP is not among them: the pin's pattern is any name and any address.
func pinValues(f files) [][2]string {
	return append([][2]string{
		{"StrictHostKeyChecking", "true"},
		{"UserKnownHostsFile", f.pin},
		{"GlobalKnownHostsFile", "/dev/null"},
		{"UpdateHostKeys", "false"},
	}, strictValues(hostkeys.Command(f.witness, true))...)
}

// strictValues are the values that allow no login without the known_hosts files, as `ssh -G`
// prints them. command is the KnownHostsCommand that the deploy has chosen.
func strictValues(command string) [][2]string {
	return append([][2]string{
		{"NoHostAuthenticationForLocalhost", "no"},
		{"KnownHostsCommand", command},
		{"VerifyHostKeyDNS", "false"},
	}, substitutes...)
}

// weakened are the settings that weaken a pin: each host-key keyword whose effective value is
// not the pin's, with who set it. Nil means that the pin holds.
func weakened(e Effective, s Settings, f files) []string { return overridden(e, s, pinValues(f)) }

// bypasses are the settings by which a host may get a login without a key from the known_hosts
// files, pinned or not.
func bypasses(e Effective, s Settings, command string) []string {
	return overridden(e, s, strictValues(command))
}

// overridden names each keyword with another value than the wanted one, and who set it.
func overridden(e Effective, s Settings, want [][2]string) []string {
	var by []string
	for _, p := range want {
		got := e.Get(strings.ToLower(p[0]))
		if got == p[1] || got == "" {
			continue
		}
		by = append(by, fmt.Sprintf("%s %s (%s)", p[0], got, setter(s, p[0])))
	}
	return by
}

// setter names who set a keyword over the deploy's own value: an item of the
// node's options, else the client configuration, for nothing else comes before.
func setter(s Settings, keyword string) string {
	if i := optionIndex(s, keyword); i >= 0 {
		return fmt.Sprintf("options[%d]", i)
	}
	return "client configuration " + s.ClientConfig
}

// optionKey is the keyword of a Key=Value item.
func optionKey(item string) string {
	key, _, _ := strings.Cut(item, "=")
	return strings.TrimSpace(key)
}

// optionIndex finds a node's first option with this keyword, which is the one that ssh uses; -1 if it has none.
func optionIndex(s Settings, keyword string) int {
	return slices.IndexFunc(s.Options, func(item string) bool { return strings.EqualFold(optionKey(item), keyword) })
}

func hasOption(s Settings, keyword string) bool { return optionIndex(s, keyword) >= 0 }

// optionValue is the value of that option; empty without one.
func optionValue(s Settings, keyword string) string {
	i := optionIndex(s, keyword)
	if i < 0 {
		return ""
	}
	_, value, _ := strings.Cut(s.Options[i], "=")
	return strings.Trim(value, ` "'`)
}
