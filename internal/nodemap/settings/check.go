package settings

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
)

// CheckOption says what is wrong with an item of an options list.
// nix/schema.json has the form and the refused keywords.
func CheckOption(item string) error {
	shown := schema.Shown("option", item)
	keyword, value, found := strings.Cut(item, "=")
	wanted := schema.Description("option")
	switch {
	case strings.HasPrefix(item, "-"):
		return fmt.Errorf("%sis in command-line form; expected %s%s", shown, wanted, bareForm(item))
	case found && keyword != "" && strings.Trim(value, " ") == "":
		return fmt.Errorf("%shas no value; expected %s", shown, wanted)
	case !schema.Matches("option", item) || hasControl(item):
		if err := schema.Padded("option", item); err != nil && bareForm(item) == "" {
			return fmt.Errorf("%w; expected %s", err, wanted)
		}
		return fmt.Errorf("%sexpected %s%s", shown, wanted, bareForm(item))
	}
	if why, found := schema.RefusedKeywords()[strings.ToLower(keyword)]; found {
		return fmt.Errorf("%sthe keyword %s can't be set here: %s", shown, keyword, why)
	}
	return nil
}

// flags are well-known flags of ssh with their keywords in ssh_config.
var flags = map[string]string{
	"-b": "BindAddress", "-c": "Ciphers", "-i": "IdentityFile", "-J": "ProxyJump", "-l": "User", "-m": "MACs", "-p": "Port",
}

// bareForm guesses what the writer of a wrong item meant. The result ends an error.
func bareForm(item string) string {
	if strings.HasPrefix(item, "-F") {
		return "; to use an ssh_config file, set " + KeyConfig
	}
	text := strings.TrimPrefix(item, "-o")
	if len(item) > 2 && flags[item[:2]] != "" {
		text = flags[item[:2]] + "=" + strings.TrimLeft(item[2:], " =")
	}
	text = strings.Trim(text, " ")
	if end := strings.IndexAny(text, " ="); end > 0 {
		text = text[:end] + "=" + strings.TrimLeft(text[end:], " =")
	}
	if text == item || schema.IsPrivateKey(text) || !schema.Matches("option", text) || CheckOption(text) != nil {
		return ""
	}
	return fmt.Sprintf("; write %q", text)
}

// CheckHost says what is wrong with a host without user and port; empty is right. It takes what ssh_valid_hostname in
// OpenSSH's readconf.c takes, except patterns, what a Match line can't hold, and what can only be a mistaken address.
func CheckHost(host string) error {
	bare := unbracket(host)
	shown := schema.Shown("host", host)
	if _, rest, found := strings.Cut(host, "://"); found {
		rest, _, _ = strings.Cut(rest, "/")
		return fmt.Errorf("it is a URL; write only the host%s, and set ssh.user and ssh.port",
			suggestion(rest[strings.LastIndex(rest, "@")+1:]))
	}
	if err := schema.Padded("host", host); err != nil {
		return err
	}
	if at := strings.LastIndexByte(host, '@'); at > 0 && CheckUser(host[:at]) == nil {
		return fmt.Errorf("%sincludes a user; write only the host%s, and set ssh.user = %q", shown, suggestion(host[at+1:]), host[:at])
	}
	if name, port, found := cutPort(host); found {
		return fmt.Errorf("%sincludes a port; write only the host%s, and set ssh.port = %s", shown, suggestion(name), port)
	}
	// The schema's patterns can't express a backslash.
	if !schema.Matches("host", bare) || strings.ContainsAny(bare, `\[]@`) || strings.ContainsFunc(bare, input.Invisible) || hasControl(bare) {
		return fmt.Errorf("%sexpected %s", shown, schema.Description("host"))
	}
	if network := withNetmask.FindStringSubmatch(bare); network != nil && isAddress(network[1]) {
		return fmt.Errorf("%sincludes a netmask; write only the host%s", shown, suggestion(network[1]))
	}
	switch {
	case isAddress(bare):
	case strings.HasSuffix(bare, "/"):
		return fmt.Errorf("%sends with a slash; write only the host%s", shown, suggestion(strings.TrimRight(bare, "/")))
	case likeIPv4.MatchString(bare):
		if err := checkIPv4(bare); err != nil {
			return fmt.Errorf("%s%w", shown, err)
		}
	case likeSCP.MatchString(bare):
		name, _, _ := strings.Cut(bare, ":")
		return fmt.Errorf("%sis a destination for scp; write only the host%s", shown, suggestion(name))
	case likeIPv6.MatchString(bare) || bare != host:
		return fmt.Errorf("%sis not an IPv6 address", shown)
	}
	return nil
}

var (
	withNetmask = regexp.MustCompile(`^(.*)/([0-9]*|255[.][0-9.]+)$`)
	likeIPv4    = regexp.MustCompile(`^[0-9]*([.][0-9]*){3,}$`)
	likeSCP     = regexp.MustCompile(`^[^:]+:([/~].*)?$`)
	// Another name with a colon can be an alias, such as lxc:web.
	likeIPv6 = regexp.MustCompile(`^:|::|:$|^[[:xdigit:]]*(:[[:xdigit:]]*){2,}(%.*)?$`)
)

// checkIPv4 refuses numbers with dots that ssh would read as another address than people do. It uses inet_aton(3), which
// takes a leading zero for octal. Fewer than four numbers may be a shorthand or an ssh alias, so those only get a note from package ssh.
func checkIPv4(host string) error {
	parts := strings.Split(host, ".")
	var decimal, actual []string
	for _, part := range parts {
		meant, err := strconv.ParseUint(part, 10, 8)
		if err != nil || len(parts) > 4 {
			return errors.New("is not an IPv4 address, which has four numbers from 0 to 255")
		}
		decimal = append(decimal, strconv.FormatUint(meant, 10))
		if read, err := strconv.ParseUint(part, 0, 8); err == nil {
			actual = append(actual, strconv.FormatUint(read, 10))
		}
	}
	switch {
	case len(actual) < 4:
		return fmt.Errorf("has leading zeros, which ssh takes for octal numbers; write %q", strings.Join(decimal, "."))
	case !slices.Equal(actual, decimal):
		return fmt.Errorf("has leading zeros, which mean octal, so ssh would connect to %s; write %q", strings.Join(actual, "."), strings.Join(decimal, "."))
	}
	return nil
}

func isAddress(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}

// suggestion is `, as "web"`, when that is a host.
func suggestion(host string) string {
	if name, _, found := cutPort(host); found {
		host = name
	}
	if host == "" || strings.ContainsAny(host, "@/") || CheckHost(host) != nil {
		return ""
	}
	return fmt.Sprintf(", as %q", unbracket(host))
}

// cutPort parts web:22 and [::1]:22. An IPv6 address without brackets has no
// port: nobody could tell where it begins.
func cutPort(host string) (name, port string, found bool) {
	i := strings.LastIndexByte(host, ':')
	if i < 1 {
		return "", "", false
	}
	name, port = host[:i], host[i+1:]
	digits := port != "" && strings.Trim(port, "0123456789") == ""
	return name, port, digits && (!strings.Contains(name, ":") || unbracket(name) != name)
}

// CheckUser says what is wrong with a login name; empty is right. It takes what ssh_valid_ruser in OpenSSH's readconf.c takes,
// such as ann@corp.example and `CORP\Ann Lee`.
func CheckUser(user string) error {
	if err := schema.Padded("user", user); err != nil {
		return err
	}
	if !schema.Matches("user", user) || strings.HasSuffix(user, `\`) || hasControl(user) {
		return fmt.Errorf("%sexpected %s", schema.Shown("user", user), schema.Description("user"))
	}
	return nil
}

// CheckKey says what is wrong with the path of a private key; empty is right.
// The text is never repeated: it may be the key itself.
func CheckKey(path string) error {
	switch {
	case schema.IsPrivateKey(path):
		return errors.New("this is the private key itself; expected the path of its file (replace this key, because it has been exposed)")
	case !schema.Matches("key", path) || hasControl(path):
		return cmp.Or(schema.Padded("key", path), fmt.Errorf("expected %s", schema.Description("key")))
	}
	return nil
}

// unbracket removes the brackets of an IPv6 address.
func unbracket(host string) string {
	inner, ok := strings.CutPrefix(host, "[")
	inner, closed := strings.CutSuffix(inner, "]")
	if ok && closed && strings.Contains(inner, ":") {
		return inner
	}
	return host
}

// hasControl also finds the NUL byte, which neither Nix nor the schema's patterns can express.
func hasControl(s string) bool {
	return strings.ContainsFunc(s, func(r rune) bool { return r < 0x20 || r == 0x7f })
}
