package storefiles

import (
	"context"
	"errors"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

func factsText(user string, q danger.Questions) string {
	pairs := func(copies []danger.Copy) string {
		return strings.Join(lists.Map(copies, func(c danger.Copy) string { return c.From + "\t" + c.To }), "\n")
	}
	vars := shell.Vars{
		"copies": pairs(q.Copies), "extents": pairs(q.Extents), "search": scripts.Program("folders.sh", nil),
		"user": user, "zfs": q.ZFS, "ports": q.Ports, "paths": strings.Join(q.Paths, "\n"), "key_files": strings.Join(q.KeyFiles, "\n"),
		"host_keys": strings.Join(q.HostKeys, "\n"), "folders": strings.Join(q.Folders, "\n"), "early": strings.Join(q.Early, "\n"),
		"volatile": strings.Join(q.Volatile, "\n"), "sources": strings.Join(q.Sources, "\n"), "sqlite": strings.Join(q.SQLite, "\n"),
		"clusters": strings.Join(q.Clusters, "\n"), "owners": strings.Join(q.Owners, "\n"),
	}
	return scripts.Program("facts.sh", vars).Then(scripts.Program("disks.sh", vars)).String()
}

// Facts asks the host what the rules for dangers need to know.
func (f There) Facts(ctx context.Context, user string, q danger.Questions) (danger.Host, error) {
	var answer strings.Builder
	script := remote.Script{Doing: "asking the host about its login and its devices", Text: factsText(user, q), Output: &answer, Most: mostFilesAnswer}
	if err := f.Host.Run(ctx, script); err != nil {
		return danger.Host{}, err
	}
	return parseFacts(answer.String())
}

// acceptedKey matches sshd's line about a login with a plain key, and scope the interface that ss adds to some addresses.
var (
	acceptedKey = regexp.MustCompile(`^Accepted publickey .* ssh2: [\w-]+ (SHA256:\S+)$`)
	scope       = regexp.MustCompile(`%[^:\]]*`)
)

func withFact(card danger.Card, name, value string) danger.Card {
	switch name {
	case "mac":
		card.MAC = value
	case "card-module":
		card.Module = value
	case "altname":
		card.AltNames = append(card.AltNames, value)
	case "predictable":
		card.Predictable = append(card.Predictable, value)
	}
	return card
}

// parseListener reads "tcp|udp ADDRESS UNIT". ss writes a star for a socket that takes both IPv4 and IPv6.
func parseListener(line string) []danger.Listener {
	word := strings.Fields(scope.ReplaceAllString(strings.Replace(line, "*", "0.0.0.0", 1), ""))
	if len(word) != 3 {
		return nil
	}
	address, err := netip.ParseAddrPort(word[1])
	if err != nil {
		return nil
	}
	return []danger.Listener{{Unit: word[2], Address: address, UDP: word[0] == "udp"}}
}

// parseView reads "ROOT POINT", in which findmnt has escaped spaces and other bytes as \xNN.
func parseView(line string) danger.View {
	unescape := func(text string) string {
		plain, _ := strconv.Unquote(`"` + strings.ReplaceAll(text, `"`, `\"`) + `"`)
		return plain
	}
	root, point, _ := strings.Cut(line, " ")
	return danger.View{Root: unescape(root), Point: unescape(point)}
}

func parseFacts(answer string) (danger.Host, error) {
	if !strings.HasSuffix("\n"+answer, "\nend\n") {
		return danger.Host{}, errors.New("the host's answer about its login and its devices is incomplete")
	}
	h := danger.Host{
		KeyFiles: map[string][]string{}, Paths: map[string]string{}, Datasets: map[string]string{}, Types: map[string]string{},
		HostKeys: map[string]string{}, HasFiles: map[string]bool{}, Cards: map[string]danger.Card{}, Modified: map[string]time.Time{},
		Kinds: map[string][]string{}, Copies: parseCopies(answer), Views: map[string][]danger.View{},
		SQLite: map[string][]string{}, Clusters: map[string][]string{}, Extents: map[string]danger.Extent{}, Owners: map[string]string{},
		Subvolumes: map[string][]string{}, Drivers: map[string][]string{}, Containers: map[string][]string{},
	}
	tables := map[string]map[string]string{"path": h.Paths, "dataset": h.Datasets, "type": h.Types, "host-key": h.HostKeys, "owner": h.Owners}
	listTables := map[string]map[string][]string{"subvolume": h.Subvolumes, "driver": h.Drivers, "container": h.Containers, "kind": h.Kinds, "cluster": h.Clusters}
	plainLists := map[string]*[]string{"via": &h.Via, "group": &h.Groups, "mounted": &h.Mounted, "volatile": &h.Volatile, "tunnel": &h.Tunnels}
	var keyFile, card string
	var containers, parents []string
	for line := range strings.Lines(answer) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		first, second, _ := strings.Cut(value, "\t")
		switch name {
		case "server":
			h.Server = value
		case "sshd-fault":
			h.SSHDFault = value
		case "accepted":
			h.Key = danger.OtherLogin
			if m := acceptedKey.FindStringSubmatch(value); m != nil {
				h.Key = m[1]
			} else if strings.Contains(value, "-CERT ") {
				h.Key = danger.CertificateLogin
			}
		case "connection":
			local, peer, _ := strings.Cut(scope.ReplaceAllString(value, ""), " ")
			h.Local, _ = netip.ParseAddrPort(local) // without them the rules about the connection stay quiet
			h.Peer, _ = netip.ParseAddrPort(peer)
		case "listener":
			h.Listeners = append(h.Listeners, parseListener(value)...)
		case "ipv4":
			h.IPv4, _ = netip.ParseAddr(value)
		case "local-user":
			h.LocalUser = true
		case "key-file":
			keyFile, h.KeyFiles[value] = value, nil
		case "key":
			h.KeyFiles[keyFile] = append(h.KeyFiles[keyFile], value)
		case "gateway":
			h.Gateway, _ = netip.ParseAddr(value)
		case "leased":
			h.Leased = true
		case "locked":
			h.Locked = true
		case "interface":
			card, h.Interfaces = value, append(h.Interfaces, value)
		case "altname":
			h.Interfaces = append(h.Interfaces, value)
			fallthrough
		case "mac", "card-module", "predictable":
			h.Cards[card] = withFact(h.Cards[card], name, value)
		case "modified":
			h.Modified[first], _ = time.Parse("2006-01-02 15:04:05 -0700", second)
		case "has-files":
			h.HasFiles[first] = second == "yes"
		case "view":
			h.Views[first] = append(h.Views[first], parseView(second))
		case "sqlite":
			h.SQLite[first] = lists.Without(append(h.SQLite[first], second), []string{""})
		case "extent":
			addExtent(h.Extents, first, second)
		case "path", "dataset", "type", "host-key", "owner":
			tables[name][first] = second
		case "subvolume", "driver", "container", "kind", "cluster":
			listTables[name][first] = append(listTables[name][first], second)
		case "block":
			fields := append(strings.Split(value, " "), "", "")
			parents = append(parents, fields[1])
			h.Encrypted = h.Encrypted || fields[2] == "crypto_LUKS"
			if slices.Contains([]string{"crypto_LUKS", "LVM2_member", "linux_raid_member"}, fields[2]) {
				containers = append(containers, fields[0])
			}
		default:
			if list := plainLists[name]; list != nil {
				*list = append(*list, strings.ReplaceAll(value, `\040`, " "))
			}
		}
	}
	h.Via = slices.Compact(h.Via)
	h.Closed = slices.ContainsFunc(containers, func(device string) bool { return !slices.Contains(parents, device) })
	return h, nil
}
