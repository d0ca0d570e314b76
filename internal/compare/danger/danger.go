// Package danger finds the changes between two systems that would cut off our login to a host, stop its next boot, or hide its
// data. It is pure: package system reads the systems, and the caller asks the host.
//
// A false alarm is a bug, so a rule reports a danger only if the old system passes its test and the new one clearly fails it.
// That no rule reports anything is no proof of safety.
package danger

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Danger is a change that would harm a host.
type Danger struct {
	// Name is that of the rule that found it, such as "firewall". Names are stable.
	Name string `json:"name"`
	// Subject is what the change gives up, such as the old folder. An acceptance can name it, as in NAME:SUBJECT.
	Subject string `json:"subject,omitempty"`
	// Kind is "lock-out", "boot", "data", "wrong-system", or "unknown" if the check itself has failed.
	Kind Kind `json:"kind"`
	// Text is one sentence with the evidence.
	Text string `json:"text"`
	// Advice says how to make such a change safely; empty if there is nothing to add.
	Advice string `json:"advice,omitempty"`
	// Accepted is set if the operator has accepted it.
	Accepted bool `json:"accepted,omitempty"`
	// Spares is set for a lock-out that the operator may be prepared for, as with a second key.
	Spares bool `json:"-"`
	// StopsRollback is set if a service would lose data. No other danger refuses a rollback, which is for emergencies.
	StopsRollback bool `json:"-"`
	// CausedByStep is set if a step in `before` would do the harm, so that the refusal can't wait for the steps.
	CausedByStep bool `json:"-"`
}

// Kind is the harm that a [Danger] would do.
type Kind string

const (
	LockOut     Kind = "lock-out"
	Boot        Kind = "boot"
	Data        Kind = "data"
	WrongSystem Kind = "wrong-system"
	Unknown     Kind = "unknown"
)

// Unchecked names the danger of a system that could not be checked. It only exists with `refuseDangers = true`.
const Unchecked = "unchecked"

// AutoUpgrade names the one boot danger that does no harm at the next boot itself.
const AutoUpgrade = "auto-upgrade"

// OlderNixpkgs names the danger of an outdated checkout.
const OlderNixpkgs = "older-nixpkgs"

// StopsBoot reports whether the host may not come back from a reboot.
func (d Danger) StopsBoot() bool { return d.Kind == Boot && d.Name != AutoUpgrade }

// CutsOff reports whether our login stops working as soon as the new system runs.
func (d Danger) CutsOff() bool { return d.Kind == LockOut || d.Name == "missing-interface" }

// failedMounts also fail an activation, which starts new mounts. The host then enters emergency mode.
var failedMounts = []string{"missing-device", "no-file-system", "file-system-type"}

// FailsDeploy reports whether accepting the danger is of no use to a deploy that activates the system, or reboots into it.
func (d Danger) FailsDeploy(activates, reboots bool) bool {
	locksOut := (activates || reboots) && d.CutsOff() && !d.Spares
	return locksOut || (activates && slices.Contains(failedMounts, d.Name)) || (reboots && d.StopsBoot())
}

// Change is all that the rules look at.
type Change struct {
	Old, New System
	Login    Login
	Host     Host
	// Node is the name of the node, and Nodes are all names in the map.
	Node  string
	Nodes []string
	// IsStranger says that nothing shows the host to be the node's machine.
	IsStranger bool
	// Rollback says that the new system is meant to be an older one.
	Rollback bool
	// MayBeOutdated says that nothing shows an older nixpkgs to be meant, as the revert of an update would be.
	MayBeOutdated bool
	// Unstarted are the services that have never run the version which the old system has.
	Unstarted []string
	// AfterStep says that a step has run, which may have converted the data that it has moved.
	AfterStep bool
	// Modules are the node's lines for its data.
	Modules Modules
	// Steps are those in `before` that may still act in this deploy. Secrets are the files that it writes before the activation.
	Steps   []nodemap.Step
	Secrets []string
	// EarlyScripts is what the new system runs before it writes the accounts, if [Change.NeedsEarlyScripts].
	EarlyScripts string
	// BeforeFailure is the last good system if the deploy of the old one has failed, and [Change.NeedsBeforeFailure].
	BeforeFailure *system.System

	compared *dataChanges
}

// Login is how we get onto the host.
type Login struct {
	User string
	// Elevation is the program that makes the user root; empty without one.
	Elevation   string
	HasPassword bool
	// PasswordsOf are the users whose passwords that program, or each of a chain, may ask for.
	PasswordsOf []string
	// HasOneKey is set if ssh offers only the node's key.
	HasOneKey bool
	// ForwardsAgent is set if that program could ask our SSH agent instead.
	ForwardsAgent bool
	// ByName is set if we connect to a name, which may have several addresses. HasFallback is set if the node itself lists several.
	ByName, HasFallback bool
	// Local is set if the host is the deployer itself. Its connection is then the operator's SSH session, whose user and key sudo hides.
	Local bool
	// HostKeys are those that we trust, each as "type base64"; nil if we would accept others too.
	HostKeys []string
	// Ciphers and KeyExchanges are the algorithms that our ssh offers.
	Ciphers, KeyExchanges []string
}

// Host has the facts that the rules need. What is unknown stays empty.
type Host struct {
	// Server is what has let us in: "sshd" or "tailscaled".
	Server string
	// SSHDFault is why the running sshd could not start again.
	SSHDFault string
	// Local and Peer are the two ends of our connection, as the host sees them.
	Local, Peer netip.AddrPort
	// UDP is set by a rule that asks about the packets of a tunnel instead of our connection.
	UDP bool
	// Leased is set if the local address has a limited lifetime, as one from DHCP has.
	Leased bool
	// Gateway is the next hop to us, unless we are in the host's own network.
	Gateway netip.Addr
	// IPv4 is the address that the host has beside Local, if that is one of IPv6.
	IPv4 netip.Addr
	// Via are the interfaces that the connection uses: the one with its address, and the one with the route to us.
	Via []string
	// Key is the fingerprint of the key that sshd has accepted, or [CertificateLogin] or [OtherLogin].
	Key string
	// KeyFiles has the lines of the files of [Questions.KeyFiles], by pattern.
	KeyFiles map[string][]string
	// LocalUser is set if the login user is in /etc/passwd.
	LocalUser bool
	// Locked is set if that user's password is locked.
	Locked bool
	// Date is today's, such as 2026-07-01.
	Date string
	// HostKeys has the public key for each file of [Questions.HostKeys], or an empty string if the file is missing.
	HostKeys map[string]string
	// Groups are those of the login user.
	Groups []string
	// Interfaces has the names of all network interfaces, with their alternative names.
	Interfaces []string
	// Paths identifies those of [Questions.Paths] that exist. Two names of one file system have the same value, and one that
	// did not answer has [noAnswer].
	Paths map[string]string
	// Modified has the times of those that are files.
	Modified map[string]time.Time
	// Cards describes the network interfaces, by name.
	Cards map[string]Card
	// Types has the kind of file system on each device of [Questions.Paths], or [NoFileSystem].
	Types map[string]string
	// Subvolumes has the last part of the name of each subvolume, for those of the devices that are a mounted btrfs.
	Subvolumes map[string][]string
	// HasFiles says for each of [Questions.Folders] whether it is or has a regular file. Kinds says which of them are links, files or empty files.
	HasFiles map[string]bool
	Kinds    map[string][]string
	// Copies has the answers to [Questions.Copies].
	Copies map[Copy]CopyFacts
	// Extents has both folders of each of [Questions.Extents], and Owners the user who has the most files in each of [Questions.Owners].
	Extents map[string]Extent
	Owners  map[string]string
	// Views says where each of [Questions.Sources] is mounted now.
	Views map[string][]View
	// SQLite has the SQLite files in each of [Questions.SQLite], and Clusters the data folders of PostgreSQL in each of [Questions.Clusters].
	SQLite, Clusters map[string][]string
	// Drivers has the kernel modules that each of [Questions.Early] needs, and Containers the UUIDs of the LUKS devices that it is on.
	Drivers, Containers map[string][]string
	// Volatile are those of [Questions.Volatile] and [Questions.KeyFiles] that have files on a tmpfs.
	Volatile []string
	// Tunnels has the service on the host that has opened our connection to sshd, if there is one.
	Tunnels []string
	// Mounted are the mount points in use.
	Mounted []string
	// Datasets has the mountpoint property of each ZFS dataset.
	Datasets map[string]string
	// Encrypted is set if the host has a LUKS device. Closed is set if one of those, or a member of LVM or RAID, is not in use, so
	// that it may hold devices that we can't see.
	Encrypted, Closed bool
	// Listeners are the sockets of its units, if [Questions.Ports] is set.
	Listeners []Listener
	// Container is set if the host has no devices of its own.
	Container bool
}

// noAnswer is in [Host.Paths] for a path whose file system hangs, or into which we may not look.
const noAnswer = "unknown"

// Questions are what [Host] depends on.
type Questions struct {
	Paths []string
	// KeyFiles are patterns of sshd's AuthorizedKeysFile.
	KeyFiles []string
	// HostKeys are files with private keys of sshd.
	HostKeys []string
	// Folders may also be devices, which stand for the top of their file systems.
	Folders []string
	Copies  []Copy
	// Extents are the copies whose files the host counts, on both sides.
	Extents []Copy
	// Owners are folders whose files may belong to a service.
	Owners []string
	// Sources are the devices and datasets of new mounts.
	Sources []string
	// SQLite and Clusters are folders that may have such databases.
	SQLite, Clusters []string
	// Volatile are folders that may be on a tmpfs.
	Volatile []string
	// Early are the mount points that the initrd mounts.
	Early []string
	ZFS   bool
	Ports bool
}

// finding is the text of a danger, and its advice.
type finding struct {
	text, advice string
	// recipe replaces the rule's entry in recipes.
	recipe string
	// subject is what is given up. It must be the same on every deployer, and in every commit that makes this change.
	subject string
	// unsure makes it a note, as when the rule had to give up on something that has changed.
	unsure bool
	// atBoot makes a boot danger of a lock-out that only begins then, when no rollback timer runs.
	atBoot       bool
	spares       bool
	causedByStep bool
}

type rule struct {
	name string
	kind Kind
	find func(*Change) []finding
}

var rules = []rule{
	{"firewall", LockOut, onEveryWay(closesPort)},
	{"sshd", LockOut, combine(disablesSSHD, restartsBrokenSSHD)},
	{"ssh-port", LockOut, onEveryWay(combine(movesSSHD, listensTooEarly))},
	{"ssh-settings", LockOut, forbidsLogin},
	{"login-user", LockOut, removesUser},
	{"login-key", LockOut, combine(onEveryWay(removesKey), opensRoot)},
	{"host-key", LockOut, dropsHostKey},
	{"root-access", LockOut, combine(removesElevation, losesPassword)},
	{"address", LockOut, onEveryWay(removesAddress)},
	{"route", LockOut, onEveryWay(losesRoute)},
	{"vpn", LockOut, onEveryWay(removesVPN)},
	{"missing-interface", Boot, needsMissingInterface},
	{"interface-name", Boot, renamesInterface},
	{"missing-device", Boot, needsMissingDevice},
	{"file-system-type", Boot, combine(changesType, addsForeignOption, addsUnmountable)},
	{"no-file-system", Boot, needsBlankDevice},
	{"initrd", Boot, combine(breaksInitrd, losesRootParameter)},
	{"ordering-cycle", Boot, addsCycle},
	{"not-at-boot", Boot, onEveryWay(leavesUnstarted)},
	{"late-key", Boot, mountsKeyLate},
	{AutoUpgrade, Boot, upgradesFromStaleSource},
	{"unmount", Data, unmounts},
	{"other-device", Data, mountsAnotherDevice},
	{"hidden-files", Data, coversFiles},
	{"state-directory", Data, combine(movesState, losesPlace, wipesState, copiesFolderInUse)},
	{"postgresql", Data, combine(emptiesPostgreSQL, changesCollations)},
	{"database", Data, leavesDatabase},
	{"downgrade", Data, opensNewerData},
	{OlderNixpkgs, Data, downgrades},
	{"host-name", WrongSystem, takesAnotherName},
}

// Names returns all names that a [Danger] can have.
func Names() []string {
	return append(lists.Map(rules, func(r rule) string { return r.name }), Unchecked)
}

// Differs reports whether anything changes that a rule looks at. Otherwise the host need not be asked.
func (c *Change) Differs() bool {
	// Many systems get a new label with each commit, and only an older one matters.
	before, after := maps.Clone(c.Old.Files), maps.Clone(c.New.Files)
	for _, file := range []string{version, osRelease, sysctlConf} { // the last only excuses other changes
		delete(before, file)
		delete(after, file)
	}
	if !maps.Equal(before, after) || downgrades(c) != nil {
		return true
	}
	if c.NeedsNewInitrd() || c.concernsData() {
		return true
	}
	return !maps.Equal(c.Old.Units, c.New.Units) && (addsCycle(c) != nil || len(c.unstarted()) > 0)
}

// mostRounds lets the host say where a new disk is mounted, what the copy there looks like, and how large it is.
const mostRounds = 3

// Ask gets the host's facts. It asks again if the answers lead to more questions.
func (c *Change) Ask(facts func(Questions) (Host, error)) (err error) {
	c.Host = Host{}
	q := c.Questions()
	for range mostRounds {
		asked := q
		if c.Host, err = facts(asked); err != nil {
			return err
		}
		if q = c.Questions(); reflect.DeepEqual(asked, q) {
			break
		}
	}
	return nil
}

// Questions says what to ask the host.
func (c *Change) Questions() Questions {
	q := Questions{KeyFiles: slices.Concat(c.oldKeyFiles(), c.newKeyFiles()), HostKeys: c.hostKeyQuestions(), Folders: c.dataFolders()}
	q.Copies = slices.DeleteFunc(c.copies(), func(pair Copy) bool { return !isMounted(pair.To) || pair.To == pair.From })
	q.Paths, q.Clusters, q.SQLite = c.clusterFiles(), c.clusterParents(), c.sqliteFolders()
	q.Paths = append(q.Paths, c.newPasswordFiles()...)
	q.Extents, q.Owners = c.flawedCopies(), c.claimedFolders()
	q.Ports = c.Old.firewall() != c.New.firewall()
	if c.New.Initrd.isRead() {
		q.Early = []string{"/"}
		for point, m := range c.New.Mounts {
			if m.IsEarly() {
				q.Early = append(q.Early, point)
			}
		}
	}
	for _, m := range c.changedMounts() {
		q.Paths = append(q.Paths, m.old.Path(), m.new.Path())
		q.Sources = append(q.Sources, sourceOf(m.new))
		q.ZFS = q.ZFS || m.old.Kind == "zfs" || m.new.Kind == "zfs"
	}
	for _, m := range slices.Concat(c.newCrypttab(), c.New.Initrd.encrypted()) {
		q.Paths = append(q.Paths, m.Path())
	}
	for _, u := range MajorDowngrades(c.Old.System, c.New.System) {
		for _, folder := range c.New.Services[u.Service].Folders(system.Guessed) {
			q.Folders = append(q.Folders, c.preview(folder))
		}
	}
	for _, list := range []*[]string{&q.Paths, &q.KeyFiles, &q.HostKeys, &q.Folders, &q.Early, &q.Sources, &q.SQLite, &q.Clusters} {
		*list = lists.Without(lists.Union(*list), []string{""})
	}
	return q
}

// Find applies all rules. doubts says where a rule had to give up on something that has changed.
func (c *Change) Find() (dangers, doubts []Danger) { return c.apply(rules) }

func (c *Change) apply(rules []rule) (dangers, doubts []Danger) {
	for _, rule := range rules {
		if c.Login.Local && slices.Contains([]string{"ssh-settings", "login-user", "login-key"}, rule.name) {
			continue
		}
		for _, f := range rule.find(c) {
			if c.Login.Local && rule.kind == LockOut && rule.name != "root-access" { // no test login notices it
				f.spares, f.advice = true, "A local deploy has no guard, so first make sure that you have another way in."
			}
			d := c.danger(rule.name, rule.kind, f)
			if f.unsure {
				doubts = append(doubts, d)
			} else {
				dangers = append(dangers, d)
			}
		}
	}
	return dangers, doubts
}

func (c *Change) danger(name string, kind Kind, f finding) Danger {
	d := Danger{Name: name, Kind: kind, Text: f.text, Advice: f.advice, Spares: f.spares, StopsRollback: c.losesData(name, f.subject)}
	d.Subject = escapeSubject(cmp.Or(f.subject, c.loginSubject(name), c.Node))
	d.CausedByStep = f.causedByStep
	if f.atBoot {
		d.Kind = Boot
	}
	if recipe := cmp.Or(f.recipe, recipes[name]); recipe != "" && !c.Rollback {
		d.Advice = strings.TrimSpace(d.Advice + " See docs/data.md#" + recipe + ".")
	}
	return d
}

// losesData reports whether a danger is about the data of a service. A rollback often removes a mount that came with a new service.
func (c *Change) losesData(name, subject string) bool {
	if name != "unmount" && name != "other-device" && name != "hidden-files" {
		return name == "downgrade" || name == "postgresql" || name == "state-directory" || name == "database"
	}
	return c.hasDataAt(c.New, subject)
}

// loginSubject is the part of our login that the rules of a name are about.
func (c *Change) loginSubject(name string) string {
	switch name {
	case "firewall", "sshd", "ssh-port":
		return fmt.Sprint(c.Host.Local.Port())
	case "ssh-settings", "login-user", "login-key", "root-access":
		return c.Login.User
	case "address", "route", "vpn":
		return c.Host.Local.Addr().String()
	}
	return ""
}

// anyInterface is in [Host.Via] for a connection that we haven't seen.
const anyInterface = "?"

// onEveryWay turns a danger into a doubt if ssh would try another way that may still work: the node's next address, or IPv4 after IPv6.
// Whoever comes over IPv4 has no working IPv6, which ssh prefers.
func onEveryWay(find func(*Change) []finding) func(*Change) []finding {
	return func(c *Change) []finding {
		other, port := *c, c.Host.Local.Port()
		other.Host.Peer = netip.AddrPort{}
		switch {
		case c.Login.HasFallback:
			other.Host.Server, other.Host.Local, other.Host.Via = "sshd", netip.AddrPortFrom(netip.IPv4Unspecified(), port), []string{anyInterface}
		case c.Login.ByName && c.Host.Local.Addr().Is6() && c.Host.IPv4.IsValid():
			other.Host.Local = netip.AddrPortFrom(c.Host.IPv4, port)
		default:
			return find(c)
		}
		all := find(c)
		if slices.ContainsFunc(find(&other), func(f finding) bool { return !f.unsure }) {
			return all
		}
		for i, f := range all {
			if !f.unsure {
				all[i] = doubt("whether you can log in at the host's other address: " + f.text)[0]
			}
		}
		return all
	}
}

func combine(parts ...func(*Change) []finding) func(*Change) []finding {
	return func(c *Change) (all []finding) {
		for _, find := range parts {
			all = append(all, find(c)...)
		}
		return all
	}
}

func found(text, advice string) []finding { return []finding{{text: text, advice: advice}} }

func foundAbout(subject, text, advice string) []finding {
	return []finding{{subject: subject, text: text, advice: advice}}
}

// noteAbout tells what we have seen, and refuses nothing.
func noteAbout(subject, text string) []finding {
	return []finding{{subject: subject, text: text, unsure: true}}
}

func foundAtBoot(text, advice string) []finding {
	return []finding{{text: text, advice: advice, atBoot: true}}
}

func doubt(question string) []finding {
	return []finding{{text: "could not check " + question, unsure: true}}
}

// match is an answer that may be unknown.
type match int

const (
	no match = iota
	maybe
	yes
)

func (m match) not() match { return yes - m }

func matchIf(condition bool) match {
	if condition {
		return yes
	}
	return no
}

// inNetwork matches an address against another one, or against a prefix.
func inNetwork(address netip.Addr, text string) match {
	if !address.IsValid() || address.IsUnspecified() {
		return maybe
	}
	if prefix, err := netip.ParsePrefix(text); err == nil {
		return matchIf(prefix.Contains(address))
	}
	if other, err := netip.ParseAddr(text); err == nil {
		return matchIf(other == address)
	}
	return maybe
}

// anyOf is the best match of some items.
func anyOf(items []string, matches func(string) match) (best match) {
	for _, item := range items {
		best = max(best, matches(item))
	}
	return best
}
