package ssh

import "github.com/deploy-ssh/deploy-ssh/internal/util/shell"

// CommandLine is the beginning of a plain ssh command with which a person reaches the host. It leaves out keys and options,
// which can be private.
func (id *Identity) CommandLine() string {
	words := []string{"ssh"}
	if config := id.Settings.ClientConfig; config != "" {
		words = append(words, "-F", config)
	}
	if port := id.Effective.Get("port"); port != "" && port != "22" {
		words = append(words, "-p", port)
	}
	destination := id.Settings.Host
	if user := id.Effective.Get("user"); user != "" {
		destination = user + "@" + destination
	}
	return shell.Line(append(words, destination)...)
}
