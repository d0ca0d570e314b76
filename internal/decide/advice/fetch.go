package advice

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// FailedFetch repeats what git and its ssh have printed while Nix fetched a repository.
func FailedFetch(lines []string) string {
	if slices.Contains(lines, "Host key verification failed.") {
		return "git could not fetch, because ssh doesn't trust the server's host key\n" +
			"deploy-ssh doesn't ask about it; check the key, and add it to known_hosts"
	}
	return "before this error, git printed:\n  " + strings.Join(lines, "\n  ")
}

// RefusedFetch says why git's ssh got no login while Nix fetched a repository, and what helps.
func RefusedFetch(login string, why cause.Cause) string {
	text := "git could not log in as " + login
	switch why.Kind {
	case cause.LockedKey:
		return text + ": the key " + why.Subject + " is locked\n" +
			"deploy-ssh asks for no passphrase; add the key to your ssh agent:\n  " + shell.Line("ssh-add", why.Subject)
	case cause.OpenKey:
		return text + ": ssh ignores a key that others may read\n  " + shell.Line("chmod", "600", why.Subject)
	case cause.NoKey:
		return text + ": ssh has no key for it\nadd one to your ssh agent, or set IdentityFile in your ssh_config"
	case cause.LoginPrompts:
		return text + ": it wants a password or a second factor\ndeploy-ssh asks for neither; fetch the inputs first with nix flake archive"
	}
	return text + "\ncheck that it knows your key; deploy-ssh asks for no password or passphrase"
}
