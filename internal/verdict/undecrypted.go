package verdict

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// Undecrypted says that sops-nix or agenix can't decrypt a file on a host.
type Undecrypted struct {
	// Cause and Remedy are our own words. Lines are those of the tool that show the cause.
	Cause, Remedy string
	Lines         []string
}

// These match lines of sops-install-secrets; see its main.go.
var (
	sopsFile   = regexp.MustCompile(`sops-install-secrets: failed to decrypt '(?:/nix/store/\w{32}-(?:source/)?)?([\w.@+/-]{1,100}')?`)
	sopsAgeKey = regexp.MustCompile(`^sops-install-secrets: Imported \S+ as age key with fingerprint (age1[a-z0-9]{58})$`)
	sopsPrefix = regexp.MustCompile(`^\S*sops-install-secrets: (?:failed to decrypt '[^']*': )?`)
)

// SopsUndecrypted reads the output of sops-nix's installer. The result has no cause for other failures, and for other programs.
func SopsUndecrypted(output []string) Undecrypted {
	var u Undecrypted
	key := " (see `deploy-ssh hostkeys` and `ssh-to-age`)."
	for _, line := range output {
		ageKey, file := sopsAgeKey.FindStringSubmatch(line), sopsFile.FindStringSubmatch(line)
		switch {
		case ageKey != nil:
			key = ":\n" + ageKey[1]
		case strings.HasPrefix(line, "Cannot read ssh key ") || strings.HasPrefix(line, "Cannot convert ssh key "):
			u.Lines = append(u.Lines, line)
		case strings.Contains(line, "sops-install-secrets: cannot read keyfile "):
			return Undecrypted{
				Cause:  "sops-nix can't decrypt without its key file",
				Remedy: "Put the host's age key at the path in sops.age.keyFile.",
				Lines:  []string{sopsPrefix.ReplaceAllString(line, "")},
			}
		case file != nil:
			u.Cause = "sops-nix can't decrypt " + cmp.Or(strings.TrimSuffix(file[1], "'"), "a file")
			u.Remedy = "Check that `sops decrypt` can open that file."
			if strings.Contains(line, "Error getting data key") {
				u.Remedy = "Run `sops updatekeys` on that file, once .sops.yaml lists this host's age key" + key
			}
			u.Lines = slices.Insert(u.Lines, 0, sopsPrefix.ReplaceAllString(line, ""))
			return u
		}
	}
	return Undecrypted{}
}

// AgenixRemedy is what helps if agenix can't decrypt a secret.
const AgenixRemedy = "Check that secrets.nix lists this host's key (see `deploy-ssh hostkeys`), then run `agenix --rekey`."
