package othertools

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
)

// clan is a machine of a clan. The rules are those of clan_lib/machines/update.py and clan_lib/ssh/remote.py in clan-core.
type clan struct {
	// Addresses are in the order in which clan tries them. BuildHosts has at most one.
	Addresses, BuildHosts []ClanAddress
	// Uploads are the vars that clan copies to the host, and Missing those that it would have to generate first.
	Uploads, Missing []string
	OtherTags        []string

	node nodemap.Node
	// earlier is the map, in which the nodes before this one are translated.
	earlier nodemap.Map
}

// ClanAddress is one way to a machine of a clan: either a URI, or a peer of a network.
type ClanAddress struct {
	Origin     string
	URI        string
	Host, User string
	Port       int
	// Unusable says why only clan can use this address.
	Unusable string
}

// endpoint is a parsed [ClanAddress].
type endpoint struct {
	user, host string
	// flags are those that clan passes to ssh.
	flags []string
}

func (e endpoint) sameLogin(other endpoint) bool {
	return e.user == other.user && slices.Equal(e.flags, other.flags)
}

// parse reads [ssh://][USER@]HOST[:PORT][?KEY=VALUE&…], or the fields of a peer. Its errors don't repeat the URI, whose
// options may contain a secret.
func (a ClanAddress) parse() (endpoint, error) {
	e := endpoint{user: cmp.Or(a.User, nodemap.Root), host: strings.TrimSpace(a.Host)}
	if a.URI == "" {
		// Every peer has a port. Leaving out the default lets it match a URI without one.
		if a.Port != 22 {
			e.flags = []string{"-p", strconv.Itoa(a.Port)}
		}
		return e, nil
	}
	address, query, _ := strings.Cut(strings.TrimPrefix(a.URI, "ssh://"), "?")
	if user, rest, found := strings.Cut(address, "@"); found {
		e.user, address = user, rest
	}
	host, port, _ := strings.Cut(address, ":")
	if inner, isIPv6 := strings.CutPrefix(address, "["); isIPv6 {
		host, port, _ = strings.Cut(inner, "]")
		port = strings.TrimPrefix(port, ":")
	}
	number, err := strconv.ParseUint(cmp.Or(port, "0"), 10, 16)
	if err != nil || e.user == "" || host == "" || strings.ContainsAny(host, "@/") {
		return e, errors.New("expected [USER@]HOST[:PORT][?OPTION=VALUE], with an IPv6 address in brackets")
	}
	name, _, _ := strings.Cut(host, "%") // the name of an interface keeps its case
	e.host = strings.ToLower(name) + host[len(name):]
	if number != 0 {
		e.flags = []string{"-p", strconv.FormatUint(number, 10)}
	}
	for option := range strings.SplitSeq(query, "&") {
		if option == "" {
			continue
		}
		if !strings.Contains(option, "=") {
			return e, errors.New("an option after the ? has no value; expected OPTION=VALUE")
		}
		e.flags = append(e.flags, "-o", option)
	}
	return e, nil
}

// ClanWouldUse describes the first of a machine's addresses. It is empty if there is none, or if that is root@NAME.
func ClanWouldUse(name string, addresses []ClanAddress) string {
	if len(addresses) == 0 {
		return ""
	}
	e, err := addresses[0].parse()
	switch {
	case cmp.Or(err, settings.CheckHost(e.host), settings.CheckUser(e.user)) != nil || addresses[0].Unusable != "":
		return "the address from " + addresses[0].Origin
	case e.user == nodemap.Root && strings.EqualFold(e.host, name) && (len(e.flags) == 0 || slices.Equal(e.flags, []string{"-p", "22"})):
		return ""
	}
	text := e.user + "@" + e.host
	if len(e.flags) > 0 && e.flags[0] == "-p" {
		text += " port " + e.flags[1]
	}
	if slices.Contains(e.flags, "-o") {
		text += " with ssh options"
	}
	return text
}

func (n *clan) translate(t *translation) {
	t.Place = "passthru.deploy-ssh"
	target := n.target(t)
	n.buildHost(t, target)
	t.otherTags(n.OtherTags)

	if len(n.Missing) > 0 {
		// No flag lifts this one: clan leaves such a var out of the system, and it may be a password or a host key.
		var never nodemap.WayOut
		t.refuseDeploy(never, "clan has not generated these vars yet: %s; run `clan vars generate %s`", some(n.Missing), n.node.Name)
	}
	if len(n.Uploads) > 0 {
		t.refuseDeploy(nodemap.NoSecrets, "only clan can upload these vars: %s; run `clan vars upload %s`, and then deploy with --no-secrets", some(n.Uploads), n.node.Name)
	}
}

// target translates the machine's addresses, and returns the first one. The others become its fallback hosts.
func (n *clan) target(t *translation) (first endpoint) {
	var skipped []string
	for _, a := range n.Addresses {
		e, err := a.parse()
		switch {
		case a.Unusable != "":
			skipped = append(skipped, a.Origin+" "+a.Unusable)
		case err != nil && first.host == "":
			t.refuse(nodemap.OwnHost, "%s: %v; correct it, or add %s.host", a.Origin, err, t.Place)
			return endpoint{}
		case first.host == "":
			first = e
			t.host(e.host, a.Origin)
			t.user(e.user, a.Origin)
			t.unset = append(t.unset, "elevate")
			if address, _, _ := strings.Cut(a.URI, "?"); e.user == nodemap.Root && !strings.Contains(address, "@") {
				t.unset = append(t.unset, "ssh.user")
			}
			t.flags(e.flags, a.Origin) // ssh takes the user of USER@HOST before that of an option
			if e.user != nodemap.Root {
				t.elevate([]string{nodemap.Sudo}, "clan's default for users other than root")
			}
		case err == nil && e.sameLogin(first) && settings.CheckHost(e.host) == nil:
			t.fallbackHosts = append(t.fallbackHosts, e.host)
		default:
			skipped = append(skipped, a.Origin+" differs from the first address in its user, port or options")
		}
	}
	if first.host == "" {
		why := cmp.Or(strings.Join(skipped, ", and "), "clan has no address for this machine")
		t.refuse(nodemap.OwnHost, "%s; set inventory.machines.%s.deploy.targetHost, or use --target-host", why, n.node.Name)
		return first
	}
	for _, why := range skipped {
		t.note("%s, so deploy-ssh doesn't try that address", why)
	}
	return first
}

// buildHost translates where the system is built. Without a build host, clan builds on the target.
func (n *clan) buildHost(t *translation, target endpoint) {
	if len(n.BuildHosts) == 0 {
		set(t, &t.Deploy.BuildOnTarget, "buildOnTarget", true, "clan's default without a buildHost")
		t.unset = append(t.unset, "buildOnTarget")
		return
	}
	origin := n.BuildHosts[0].Origin
	e, err := n.BuildHosts[0].parse()
	isTarget := err == nil && e.host == target.host && e.sameLogin(target)
	isHere := err == nil && e.host == "localhost" // clan ignores the user and the port then
	if isHere || isTarget {
		set(t, &t.Deploy.BuildOnTarget, "buildOnTarget", !isHere, origin)
		return
	}

	name, flags := e.user+"@"+e.host, ReadFlags(e.flags)
	_, _, invalid := settings.ParseBuildHost(name)
	options, known := n.earlier.TheirBuildHost(name)
	switch {
	case err != nil:
	case invalid != nil:
		err = errors.New("the user or the host is not valid")
	case flags.Unknown != "":
		err = fmt.Errorf("deploy-ssh has no option for %s", flags.Unknown)
	case known && !slices.Equal(options, flags.Options):
		err = fmt.Errorf("another machine builds on %s with a different port or options", name)
	}
	if err != nil {
		t.refuseDeploy(nodemap.OwnBuildHost, "%s: %v; correct it, or set %s.deploy.buildHost", origin, err, t.Place)
		return
	}
	set(t, &t.Deploy.BuildHost, "buildHost", name, origin)
	set(t, &t.Deploy.BuildOnTarget, "buildOnTarget", false, origin)
	t.BuildHostOptions = flags.Options
}
