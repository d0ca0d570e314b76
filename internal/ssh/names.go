package ssh

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"strings"
)

// view is how the user's own ssh is set for a host, also under the names that DNS could have chosen for it.
type view struct {
	userConfig
	// names are those among which DNS chooses; nil if it has no say.
	names []string
	// strictElsewhere is a setting by which ssh is strict under one of them.
	strictElsewhere string
}

// view asks the user's ssh about a host, and notes what it revokes under any name. e is how our ssh reads the host, and via
// is the jump host before it.
func (kc keyChecker) view(ctx context.Context, to Hop, via string, e Effective) (v view, err error) {
	if v.userConfig, err = kc.config().userConfig(ctx, loginOf(to.Host, via, e)); err != nil {
		return v, err
	}
	kc.revokedKeys().noteRevoked(slices.Concat(kc.places.All(), v.revoking))
	if err := kc.addFilesOfAddress(ctx, &v, loginOf(to.Host, via, e), e.Get("hostname")); err != nil {
		return v, err
	}
	if v.names, err = kc.config().otherNames(ctx, to, e); err != nil {
		return v, err
	}
	for _, name := range v.names {
		// As if DNS had chosen that name, and as if the user had typed it.
		for _, typed := range []string{to.Host, name} {
			at := loginOf(typed, via, e)
			at.canonical = name
			other, err := kc.config().userConfig(ctx, at)
			if err != nil {
				return v, err
			}
			if other.strict != "" {
				v.strictElsewhere = other.strict + " for " + name
			}
			kc.revokedKeys().noteRevoked(other.revoking)
			v.revocationList = cmp.Or(v.revocationList, other.revocationList)
		}
	}
	if v.names != nil { // also its own, since DNS may answer differently at the connection
		kc.revokedKeys().lendList(to.Host, cmp.Or(e.revocationList(), v.revocationList))
	}
	return v, nil
}

// addFilesOfAddress adds the user's files for the host's address, if an option or the client configuration may have set that.
// The user's ssh then knows the host only by the address.
func (kc keyChecker) addFilesOfAddress(ctx context.Context, v *view, to login, address string) error {
	if address == to.host || kc.files.clientConfig == "" && !hasOption(kc.Settings, "HostName") {
		return nil
	}
	to.canonical = address
	there, err := kc.config().userConfig(ctx, to)
	kc.revokedKeys().noteRevoked(there.revoking)
	if v.strict == "" {
		v.userFiles, v.globalFiles = slices.Concat(v.userFiles, there.userFiles), slices.Concat(v.globalFiles, there.globalFiles)
	}
	return err
}

// askedDNS finds in ssh's log the name for which it has tried a domain. It tries none for an address, a long name, or mostly
// behind a proxy.
var askedDNS = regexp.MustCompile(`resolve_canonicalize: attempting "([^"]+)" =>`)

// anchoredName is in that log if the name ends in a dot. ssh removes the dot only if DNS knows the name.
const anchoredName = "resolve_canonicalize: name is fully qualified"

// otherNames are those among which DNS chooses for a host, with CanonicalizeHostname.
func (cfg configurer) otherNames(ctx context.Context, to Hop, e Effective) (names []string, err error) {
	if !e.canonicalizes() {
		return nil, nil
	}
	_, log, err := cfg.client.askWithLog(ctx, append([]string{"-vvv", "-F", cfg.file("config"), "-N"}, to.args()...)...)
	if strings.Contains(log, anchoredName) {
		name := strings.TrimSuffix(e.Get("hostname"), ".")
		return []string{name, name + "."}, nil
	}
	asked := askedDNS.FindStringSubmatch(log)
	if asked == nil {
		return nil, err
	}
	short := asked[1]
	for _, domain := range strings.Fields(e.Get("canonicaldomains")) {
		names = append(names, short+"."+domain)
	}
	return append(names, short), nil
}
