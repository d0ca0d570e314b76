package ssh

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
)

// pinHop has ssh accept only pinned keys from a jump host that has the address and the port of a pinned node. e is how
// ssh reads the jump host. As with a node, files that the operator has chosen win.
func (id *Identity) pinHop(ctx context.Context, hop *checked, e Effective) error {
	if id.Settings.OtherPins == nil || !hop.ours {
		return nil
	}
	for other := range id.Settings.OtherPins {
		same, err := id.isHop(ctx, other, hop.host, e)
		if err != nil {
			return err
		}
		if same {
			hop.pin.HostKeys, hop.pin.PinOrigin = union(hop.pin.HostKeys, other.HostKeys), cmp.Or(hop.pin.PinOrigin, other.PinOrigin)
		}
	}
	if hop.pin.HostKeys == nil {
		return nil
	}
	var lines strings.Builder
	for _, key := range hop.pin.HostKeys {
		lines.WriteString(hop.name + " " + key + "\n") // by name: two ports of one host share their files
	}
	file, err := (&RunDir{Path: id.dir}).Write(fmt.Sprint("pin", len(id.checked)), lines.String())
	hop.files, hop.known, hop.config = []string{file}, &hostkeys.Entry{File: file, Key: hop.pin.HostKeys[0]}, userConfig{}
	return err
}

// isHop reports whether another node leads to the jump host of this name. Nobody has reviewed a node that is not
// selected, so ssh gets none of its texts.
func (id *Identity) isHop(ctx context.Context, other Settings, name string, e Effective) (bool, error) {
	addresses := append([]string{cmp.Or(optionValue(other, "HostName"), other.Host)}, other.Fallbacks...)
	for _, name := range slices.Compact([]string{name, e.Get("hostname")}) {
		if !slices.ContainsFunc(addresses, func(address string) bool { return strings.EqualFold(address, name) }) {
			continue
		}
		port, _ := strconv.ParseUint(optionValue(other, "Port"), 10, 16) // without one, the client configuration decides
		at, err := id.askHop(ctx, Hop{Host: name, Port: int(port)})
		if err != nil || at.Get("hostname") == e.Get("hostname") && at.Get("port") == e.Get("port") {
			return err == nil, err
		}
	}
	return false, nil
}

// optionValue is the value of a node's first option with this keyword; empty if it has none.
func optionValue(s Settings, keyword string) string {
	for _, item := range s.Options {
		if key, value, _ := strings.Cut(item, "="); strings.EqualFold(strings.TrimSpace(key), keyword) {
			return strings.Trim(value, ` "`)
		}
	}
	return ""
}
