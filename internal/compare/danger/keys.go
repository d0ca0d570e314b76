package danger

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file asks whether sshd would still accept our key.

// These are the values of [Host.Key] after a login with a certificate, and after one without any key.
const (
	CertificateLogin = "certificate"
	OtherLogin       = "other"
)

// oldKeyFiles returns the patterns of the files with authorized keys.
func (c *Change) oldKeyFiles() []string { return c.sshdSettings(c.Old).first("authorizedkeysfile") }

// newKeyFiles is the same for the new system. If the user's home moves, they lead to what would be there.
func (c *Change) newKeyFiles() []string {
	patterns := slices.Clone(c.sshdSettings(c.New).first("authorizedkeysfile"))
	was, _ := c.Old.accounts().user(c.Login.User)
	is, _ := c.New.accounts().user(c.Login.User)
	for i, pattern := range patterns {
		inHome := strings.TrimPrefix(pattern, "%h/")
		if path.IsAbs(inHome) || was.Home == "" || is.Home == "" {
			continue
		}
		if place := c.preview(path.Join(is.Home, inHome)); place != path.Join(was.Home, inHome) {
			patterns[i] = place
		}
	}
	return patterns
}

func (s sshdSettings) mayHave(keyword string) bool {
	return s.unsure[keyword] || s.unsure["include"] || (s.first(keyword) != nil && !s.is(keyword, "none"))
}

// authorizedKeys returns the lines that have a key. It reports false if there may be more.
func (c *Change) authorizedKeys(s System, patterns []string) (all []string, complete bool) {
	complete = patterns != nil && !c.sshdSettings(s).mayHave("authorizedkeyscommand")
	if patterns == nil {
		patterns = []string{"/" + keysFolder + "%u"}
	}
	for _, pattern := range patterns {
		lines, known := c.Host.KeyFiles[pattern]
		managed := keysFolder + c.Login.User
		if path.Clean(pattern) == "/"+keysFolder+"%u" && (s.has(managed) || c.Old.has(managed)) {
			lines, known = strings.Split(s.Files[managed], "\n"), !s.has(managed) || s.Files[managed] != ""
		}
		isSystemFile := isWithin(pattern, "/etc") || isWithin(pattern, "/run") || storeHash.MatchString(pattern)
		mayBeInstalled := isSystemFile && !slices.Contains(c.oldKeyFiles(), pattern)
		complete = complete && known && !mayBeInstalled
		all = append(all, lines...)
	}
	return slices.DeleteFunc(all, func(line string) bool { return fingerprint(line) == "" }), complete
}

// splitKey returns the parts of a line of authorized_keys.
func splitKey(line string) (options, kind, data string) {
	words := strings.Fields(line)
	i := slices.IndexFunc(words, func(word string) bool { return strings.HasPrefix(word, "AAAA") })
	if i < 1 || strings.HasPrefix(words[0], "#") {
		return "", "", ""
	}
	return strings.Join(words[:i-1], " "), words[i-1], words[i]
}

// fingerprint is that of the key in a line of authorized_keys, as sshd logs it; empty if there is none.
func fingerprint(line string) string {
	_, _, data := splitKey(line)
	blob, err := base64.StdEncoding.DecodeString(data)
	if err != nil || data == "" {
		return ""
	}
	sum := sha256.Sum256(blob)
	return "SHA256:" + base64.RawStdEncoding.EncodeToString(sum[:])
}

var (
	keyOption = regexp.MustCompile(`([\w-]+)="((?:\\.|[^"])*)"`)
	// noShell matches the forced commands that are known not to run ours. Any other may be a wrapper.
	noShell = regexp.MustCompile(`^(?:cd \S+ && )?(?:\S*/)?(?:internal-sftp|sftp-server|nologin|false|true|echo|git-shell|r?rsync|borg|nix-store|nix-daemon)(?: [^;&|$]*)?$`)
)

// admits reports whether a line of authorized_keys gives us a shell, and otherwise the setting that is in the way.
func (c *Change) admits(s System, line string) (result match, obstacle string) {
	options, kind, _ := splitKey(line)
	settings := c.sshdSettings(s)
	if !settings.allowsAny("pubkeyacceptedalgorithms", signatures(kind)) || !settings.allowsAny("pubkeyacceptedkeytypes", signatures(kind)) {
		return no, "PubkeyAcceptedAlgorithms"
	}
	result = yes
	for _, m := range keyOption.FindAllStringSubmatch(options, -1) {
		passes := yes
		switch strings.ToLower(m[1]) {
		case "from":
			passes = inPatternList(m[2], addressLike(c.Host.Peer))
		case "command":
			passes = min(maybe, matchIf(!noShell.MatchString(m[2])))
		case "expiry-time":
			passes = matchIf(m[2] > strings.ReplaceAll(c.Host.Date, "-", "")) // a date without a time is the start of that day
		}
		if passes < result {
			result, obstacle = passes, m[0]
		}
	}
	return result, obstacle
}

func removesKey(c *Change) []finding {
	if !c.Host.overSSHD() || !c.New.runsSSHD() || c.Host.Key == OtherLogin || removesUser(c) != nil {
		return nil
	}
	before, after := c.sshdSettings(c.Old), c.sshdSettings(c.New)
	loses := func(keyword string) bool {
		return before.first(keyword) != nil && before.mayHave(keyword) && !after.mayHave(keyword)
	}
	was, oldComplete := c.authorizedKeys(c.Old, c.oldKeyFiles())
	is, newComplete := c.authorizedKeys(c.New, c.newKeyFiles())
	if c.Host.Key == CertificateLogin {
		if loses("trustedusercakeys") && newComplete && len(is) == 0 {
			return found("sshd would no longer have TrustedUserCAKeys, and you logged in with a certificate", "")
		}
		return nil
	}
	// If the log doesn't say which key is ours, it is gone for certain only if all are.
	was = slices.DeleteFunc(was, func(line string) bool {
		works, _ := c.admits(c.Old, line)
		return works == no || (c.Host.Key != "" && fingerprint(line) != c.Host.Key)
	})
	if len(was) == 0 && (c.Host.Key == "" || !loses("authorizedkeyscommand")) {
		return nil
	}
	best, obstacle := no, ""
	for _, line := range is {
		key := fingerprint(line)
		if key != c.Host.Key && !slices.ContainsFunc(was, func(old string) bool { return fingerprint(old) == key }) {
			continue
		}
		works, why := c.admits(c.New, line)
		if works == yes || (works == maybe && slices.Contains(was, line)) {
			return nil
		}
		best, obstacle = max(best, works), why
	}
	mayBeAnother := c.Host.Key == "" && (!oldComplete || before.mayHave("trustedusercakeys"))
	advice := fmt.Sprintf("To replace a key safely, first deploy both keys. Then set the node's `ssh.key` to the new one, remove the old one, and run `deploy-ssh apply %s` again.", c.Node)
	switch {
	case best == maybe || !newComplete || mayBeAnother:
		return doubt("whether sshd still accepts your key: that depends on " + cmp.Or(obstacle, "keys from a command or another file"))
	case obstacle != "":
		return found(fmt.Sprintf("your key would no longer give you a shell as %s from %s, because of %s", c.Login.User, c.Host.Peer.Addr(), obstacle), "")
	case c.Host.Key == "":
		return found(fmt.Sprintf("all keys that are now authorized for %s would be removed", c.Login.User), advice)
	}
	text := fmt.Sprintf("the key that you logged in with would no longer be authorized for %s (%s)", c.Login.User, c.Host.Key)
	return []finding{{text: text, advice: advice, spares: len(is) > 0 && !c.Login.HasOneKey}}
}
