package danger

import (
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file reads sshd's settings as sshd_config(5) describes them.

// sshdSettings are those that apply to our login, by their keywords in lower case. Each line is one list of words.
type sshdSettings struct {
	lines map[string][][]string
	// unsure has the keywords that a block sets whose condition we can't judge. Include makes all of them unsure.
	unsure map[string]bool
}

func (c *Change) sshdSettings(s System) sshdSettings {
	global, matched, unsure := map[string][][]string{}, map[string][][]string{}, map[string]bool{}
	into, applies := global, yes
	for line := range strings.Lines(s.Files[sshdConfig]) {
		words := sshdWords(line)
		if len(words) < 2 {
			continue
		}
		switch keyword := strings.ToLower(words[0]); {
		case keyword == "match":
			into, applies = matched, c.matchesBlock(s, words[1:])
		case keyword == "include", applies == maybe:
			unsure[keyword] = true
		case keyword == "port", keyword == "listenaddress", keyword == "hostkey": // these add up, even after "Match all"
			global[keyword] = append(global[keyword], words[1:])
		case applies == yes:
			into[keyword] = append(into[keyword], words[1:])
		}
	}
	maps.Copy(global, matched)
	return sshdSettings{global, unsure}
}

// sshdWords returns the keyword and the arguments of a line, without its comment. An equals sign may follow the keyword.
func sshdWords(line string) []string {
	if keyword, arguments, _ := strings.Cut(line, "="); len(strings.Fields(keyword)) == 1 {
		line = keyword + " " + arguments
	}
	words := strings.Fields(line)
	for i, word := range words {
		if strings.HasPrefix(word, "#") {
			return words[:i]
		}
		words[i] = strings.ReplaceAll(word, `"`, "")
	}
	return words
}

// all returns the words of all lines with a keyword; nothing if that is unsure.
func (s sshdSettings) all(keyword string) []string {
	if s.unsure[keyword] || s.unsure["include"] {
		return nil
	}
	return slices.Concat(s.lines[keyword]...)
}

// first returns the words of the line that counts for most keywords.
func (s sshdSettings) first(keyword string) []string {
	if s.all(keyword) == nil {
		return nil
	}
	return s.lines[keyword][0]
}

func (s sshdSettings) is(keyword string, values ...string) bool {
	words := s.first(keyword)
	return words != nil && slices.Contains(values, strings.ToLower(words[0]))
}

func (c *Change) matchesBlock(s System, criteria []string) match {
	result := yes
	for ; len(criteria) >= 2; criteria = criteria[2:] {
		var test func(string) match
		switch strings.ToLower(criteria[0]) {
		case "user":
			test = func(pattern string) match { return matchIf(matchesAny([]string{pattern}, c.Login.User)) }
		case "group":
			test = c.inGroup(s)
		case "address":
			test = addressLike(c.Host.Peer)
		case "localaddress":
			test = addressLike(c.Host.Local)
		case "localport":
			test = c.Host.hasPort
		default:
			test = func(string) match { return maybe }
		}
		result = min(result, inPatternList(criteria[1], test))
	}
	if len(criteria) == 1 && !strings.EqualFold(criteria[0], "all") {
		return min(result, maybe)
	}
	return result
}

// inPatternList matches a list such as "*,!root".
func inPatternList(list string, test func(string) match) match {
	included, excluded := no, no
	for pattern := range strings.SplitSeq(list, ",") {
		if negated, ok := strings.CutPrefix(pattern, "!"); ok {
			excluded = max(excluded, test(negated))
		} else {
			included = max(included, test(pattern))
		}
	}
	return min(included, excluded.not())
}

func addressLike(end netip.AddrPort) func(string) match {
	return func(pattern string) match {
		if end.IsValid() && strings.ContainsAny(pattern, "*?") && strings.Trim(pattern, "0123456789abcdef.:*?") == "" {
			return matchIf(matchesAny([]string{pattern}, end.Addr().String()))
		}
		return inNetwork(end.Addr(), pattern)
	}
}

func (s System) runsSSHD() bool { return s.hasUnit("sshd.service") || s.hasUnit("sshd.socket") }

func disablesSSHD(c *Change) []finding {
	if !c.Host.overSSHD() || !c.Old.runsSSHD() || !c.listens(c.Old) || c.New.runsSSHD() {
		return nil
	}
	return found("sshd would no longer run, and you are connected through it", "Set services.openssh.enable = true.")
}

// listeners returns where sshd listens, each as a port or as ADDRESS:PORT; nil if that is unknown.
func (c *Change) listeners(s System) (all []string) {
	if s.hasUnit("sshd.socket") {
		return values(s.Files[unitsFolder+"sshd.socket"], "ListenStream")
	}
	settings := c.sshdSettings(s)
	ports, addresses := settings.all("port"), settings.all("listenaddress")
	if ports == nil && !settings.unsure["include"] && s.Files[sshdConfig] != "" {
		ports = []string{"22"}
	}
	switch {
	case addresses != nil:
	case settings.is("addressfamily", "inet"):
		addresses = []string{"0.0.0.0"}
	case settings.is("addressfamily", "inet6"):
		addresses = []string{"::"}
	default:
		return ports
	}
	for _, address := range addresses {
		parsed, err := netip.ParseAddr(strings.Trim(address, "[]"))
		if err != nil {
			all = append(all, address)
			continue
		}
		for _, port := range ports {
			number, _ := strconv.ParseUint(port, 10, 16)
			all = append(all, netip.AddrPortFrom(parsed, uint16(number)).String())
		}
	}
	return all
}

// listens reports whether a system's sshd may listen where we are connected.
func (c *Change) listens(s System) bool {
	listeners, local := c.listeners(s), c.Host.Local
	return listeners == nil || slices.ContainsFunc(listeners, func(listener string) bool {
		at, err := netip.ParseAddrPort(listener)
		if err != nil {
			return c.Host.hasPort(listener[strings.LastIndex(listener, ":")+1:]) != no
		}
		// A socket of systemd takes IPv4 connections on its IPv6 wildcard.
		sameFamily := at.Addr().Is4() == local.Addr().Is4() || (at.Addr().Is6() && s.hasUnit("sshd.socket"))
		mayBeOurs := at.Addr() == local.Addr() || (local.Addr().IsUnspecified() && !at.Addr().IsLoopback())
		return at.Port() == local.Port() && (mayBeOurs || (at.Addr().IsUnspecified() && sameFamily))
	})
}

func movesSSHD(c *Change) []finding {
	if !c.Host.overSSHD() || !c.Old.runsSSHD() || !c.New.runsSSHD() || !c.listens(c.Old) || c.listens(c.New) {
		return nil
	}
	listeners, port := c.listeners(c.New), c.Host.Local.Port()
	places := strings.Join(listeners, " and ")
	if strings.Contains(places, ":") {
		return found(fmt.Sprintf("sshd would listen only on %s, but you are connected to %s", places, c.Host.Local),
			fmt.Sprintf("To move sshd safely, listen on both first, point the node at the new address, check it with `deploy-ssh status %s`, and then remove the old one.", c.Node))
	}
	text := fmt.Sprintf("sshd would move to port %s, but you are connected to port %d", places, port)
	if i := slices.IndexFunc(listeners, func(port string) bool { return slices.Contains(c.listeners(c.Old), port) }); i >= 0 {
		return found(text, fmt.Sprintf("sshd already listens on port %s, so set the node's `ssh.port = %[1]s`.", listeners[i]))
	}
	return found(text,
		fmt.Sprintf("To change the port safely, first deploy `services.openssh.ports = [ %d %s ]`. Then set the node's `ssh.port = %s`, remove %d, and run `deploy-ssh apply %s` again.",
			port, strings.Join(listeners, " "), listeners[0], port, c.Node))
}

// refusal returns the setting that keeps us out; empty if there is none.
func (c *Change) refusal(s System) string {
	settings := c.sshdSettings(s)
	isUser := func(pattern string) match {
		user, from, hasHost := strings.Cut(pattern, "@")
		result := matchIf(matchesAny([]string{user}, c.Login.User))
		if hasHost {
			result = min(result, inPatternList(from, addressLike(c.Host.Peer)))
		}
		return result
	}
	leavesOut := func(keyword string, test func(string) match) bool {
		return settings.all(keyword) != nil && anyOf(settings.all(keyword), test) == no
	}
	account, _ := s.accounts().user(c.Login.User)
	byKey := c.Host.Key != OtherLogin
	methods := settings.first("authenticationmethods")
	for _, setting := range []struct {
		keyword string
		refuses bool
	}{
		{"PermitRootLogin", c.Login.User == "root" && settings.is("permitrootlogin", "no", "forced-commands-only")},
		{"DenyUsers", anyOf(settings.all("denyusers"), isUser) == yes},
		{"AllowUsers", leavesOut("allowusers", isUser)},
		{"DenyGroups", anyOf(settings.all("denygroups"), c.inGroup(s)) == yes},
		{"AllowGroups", leavesOut("allowgroups", c.inGroup(s))},
		{"PubkeyAuthentication", byKey && settings.is("pubkeyauthentication", "no")},
		{"AuthenticationMethods", byKey && methods != nil && !slices.Contains(methods, "any") && !slices.Contains(methods, "publickey")},
		{"ForceCommand", noShell.MatchString(strings.Join(settings.first("forcecommand"), " "))},
		{"ChrootDirectory", settings.first("chrootdirectory") != nil && !settings.is("chrootdirectory", "none", "/")},
		{"MaxSessions", settings.is("maxsessions", "0")},
		{"MaxAuthTries", settings.is("maxauthtries", "0")},
		{"RefuseConnection", settings.is("refuseconnection", "yes")},
		{"Ciphers", !settings.allowsAny("ciphers", c.Login.Ciphers)},
		{"KexAlgorithms", !settings.allowsAny("kexalgorithms", c.Login.KeyExchanges)},
		// Without PAM, sshd refuses a locked account even with a key: allowed_user in OpenSSH's auth.c.
		{"UsePAM", settings.is("usepam", "no") && c.Host.Locked && !account.hasPassword()},
	} {
		if setting.refuses {
			words := settings.first(strings.ToLower(setting.keyword))
			return setting.keyword + " " + strings.Join(words, " ")
		}
	}
	return ""
}

func forbidsLogin(c *Change) []finding {
	if !c.Host.overSSHD() || !c.New.runsSSHD() || c.refusal(c.Old) != "" {
		return nil
	}
	setting := c.refusal(c.New)
	if setting == "" {
		return c.unreadSettings()
	}
	return found(fmt.Sprintf("sshd would refuse your login as %s, because of %q", c.Login.User, setting), c.anotherUser())
}

// loginSetting matches the lines of sshd_config that decide who can log in, and where.
var loginSetting = regexp.MustCompile(`(?im)^\s*(Include|Port|ListenAddress|HostKey|PermitRootLogin|(?:Allow|Deny)(?:Users|Groups)|PubkeyAuthentication|` +
	`AuthenticationMethods|ForceCommand|ChrootDirectory|RevokedKeys)\b.*`)

// unreadSettings names a new setting whose effect on our login we can't judge.
func (c *Change) unreadSettings() []finding {
	settings := c.sshdSettings(c.New)
	before := withoutHashes(c.Old.Files[sshdConfig])
	for _, m := range loginSetting.FindAllStringSubmatch(c.New.Files[sshdConfig], -1) {
		line, keyword := strings.TrimSpace(m[0]), strings.ToLower(m[1])
		isOpaque := (keyword == "forcecommand" || keyword == "revokedkeys") && settings.mayHave(keyword)
		if (isOpaque || settings.unsure[keyword] || settings.unsure["include"]) && !strings.Contains(before, withoutHashes(line)+"\n") {
			return doubt(fmt.Sprintf("whether sshd still accepts your login with %q", line))
		}
	}
	return nil
}

func (c *Change) anotherUser() string {
	return fmt.Sprintf("To deploy as another user, first give that user your key and sudo. Then set the node's `ssh.user`, check it with `deploy-ssh status %s`, and make this change.", c.Node)
}
