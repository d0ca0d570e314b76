package danger

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

const (
	myKey    = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAEB me"
	otherKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAIC other"

	myMAC = "02:00:00:00:00:01"

	firewall  = unitsFolder + "firewall.service"
	nftables  = unitsFolder + "nftables.service"
	addresses = unitsFolder + "network-addresses-eth0.service"
	postgres  = unitsFolder + "postgresql.service"
	openPort  = "ip46tables -A nixos-fw -p tcp --dport 22 -j nixos-fw-accept\n"
	dataLine  = "/dev/disk/by-label/data /data ext4 defaults 0 2\n"
	wheel     = `{"name":"wheel","members":["ann"]}`
)

// usual is a change that changes nothing, on a host to which ann logs in with her key.
func usual() *Change {
	s := System{Files: map[string]string{
		unitsFolder + "sshd.service": "",
		sshdConfig:                   "PermitRootLogin prohibit-password\nPort 22\nAuthorizedKeysFile %h/.ssh/authorized_keys /etc/ssh/authorized_keys.d/%u\n",
		keysFolder + "ann":           myKey + "\n",
		accountsFile:                 `{"mutableUsers":true,"users":[{"name":"root"},{"name":"ann","group":"users","shell":"/bin/bash"}],"groups":[` + wheel + `]}`,
		sudoers:                      "root ALL=(ALL:ALL) SETENV: ALL\n%wheel  ALL=(ALL:ALL)    NOPASSWD:SETENV: ALL\nDefaults:root,%wheel env_keep+=TERMINFO\n",
		firewall: "[Service]\n\n#!/bin/bash\nip46tables -A nixos-fw -i lo -j nixos-fw-accept\n" +
			"ip46tables -A nixos-fw -m conntrack --ctstate ESTABLISHED,RELATED -j nixos-fw-accept\n" + openPort +
			"ip6tables -A nixos-fw -p icmpv6 -j nixos-fw-accept\nip46tables -A nixos-fw -j nixos-fw-log-refuse\nip46tables -A INPUT -j nixos-fw\n",
		addresses: `if out=$(ip addr replace "192.0.2.10/24" dev "eth0" 2>&1); then`,
		fstab:     "/dev/disk/by-label/nixos / ext4 defaults 0 1\n" + dataLine + "tmpfs /scratch tmpfs defaults 0 0\n",
		postgres:  `Environment="PGDATA=/var/lib/postgresql/16"`,
		version:   "26.05.20260610.abc1234",
		hostname:  "web\n",
	}}
	s.System = &system.System{Units: usualUnits(), Files: map[string]string{}}
	return &Change{
		Old: s, New: clone(s), MayBeOutdated: true, Node: "web", Nodes: []string{"web", "db"}, Login: Login{User: "ann", Elevation: "sudo", PasswordsOf: []string{"ann"}},
		Host: Host{
			Server: "sshd", Local: netip.MustParseAddrPort("192.0.2.10:22"), Peer: netip.MustParseAddrPort("198.51.100.7:50000"), Via: []string{"eth0"},
			Key: fingerprint(myKey), KeyFiles: map[string][]string{"%h/.ssh/authorized_keys": nil, "/etc/ssh/authorized_keys.d/%u": nil},
			LocalUser: true, Groups: []string{"users", "wheel"}, Interfaces: []string{"lo", "eth0", "enp0s3"}, Mounted: []string{"/", "/data", "/scratch"},
			Cards: map[string]Card{"eth0": {MAC: myMAC, Module: "e1000", AltNames: []string{"enp0s3"}, Predictable: []string{"enp0s3"}}},
			Kinds: map[string][]string{}, Copies: map[Copy]CopyFacts{},
			HasFiles: map[string]bool{"/backup": false, "/x": false, "/vault": false, "/srv": false}, Date: "2026-07-01",
			Paths: map[string]string{
				"/dev/disk/by-label/nixos": "1", "/dev/disk/by-label/data": "2", "/dev/disk/by-uuid/2": "2", "/dev/sdc": "3",
				"/var/lib/postgresql/16/PG_VERSION": "a", "/var/lib/moved/PG_VERSION": "b",
			},
		},
	}
}

func clone(s System) System {
	model := *s.System
	model.Units, model.Files = maps.Clone(model.Units), maps.Clone(model.Files)
	s.System, s.Files = &model, maps.Clone(s.Files)
	return s
}

// reread gives the model the services, mounts and rules of the edited texts. Edits put the files that only the model reads into its own Files.
func (s System) reread() {
	const toplevel = "/nix/store/system"
	store := &memoryStore{texts: map[string]string{}}
	for name, u := range s.Units {
		if !u.NoFile && !u.Masked {
			store.texts[path.Join(toplevel, unitsFolder, name)] = u.Text
		}
		for other := range strings.FieldsSeq(u.Requires) {
			store.texts[path.Join(toplevel, unitsFolder, name+".requires", other)] = ""
		}
	}
	for _, texts := range []map[string]string{s.Files, s.System.Files} {
		for name, text := range texts {
			store.texts[path.Join(toplevel, name)] += text
		}
	}
	r := system.NewReader(system.Wanted{Files: []string{accountsFile}})
	if err := r.Read(context.Background(), store, toplevel); err != nil {
		panic(err)
	}
	read := r.Systems[toplevel]
	s.Services, s.Mounts, s.Tmpfiles, s.Homes = read.Services, read.Mounts, read.Tmpfiles, read.Homes
}

type edit func(*Change)

func replace(file, old, new string) edit {
	return func(c *Change) {
		if !strings.Contains(c.New.Files[file], old) {
			panic(file + " lacks " + old)
		}
		c.New.Files[file] = strings.Replace(c.New.Files[file], old, new, 1)
	}
}

func add(file, text string) edit { return func(c *Change) { c.New.Files[file] += text + "\n" } }
func remove(file string) edit    { return func(c *Change) { delete(c.New.Files, file) } }

// both makes an edit in the old system too.
func both(e edit) edit {
	return func(c *Change) {
		e(c)
		c.Old = clone(c.New)
	}
}

func iptables(rule string) edit { return replace(firewall, openPort, rule+"\n") }

func networkd(text string) edit {
	return func(c *Change) {
		delete(c.New.Files, addresses)
		c.New.Files[networkFolder+"10-lan.network"] = text
	}
}

func over(device string) edit { return func(c *Change) { c.Host.Via = []string{device} } }

func overIPv6(c *Change) {
	c.Login.ByName, c.Host.IPv4 = true, c.Host.Local.Addr()
	c.Host.Local, c.Host.Peer = netip.MustParseAddrPort("[2001:db8::1]:22"), netip.MustParseAddrPort("[2001:db8::2]:50000")
}

func withFallback(c *Change) { c.Login.HasFallback = true }

func asRoot(c *Change) { c.Login, c.Host.Groups = Login{User: "root"}, []string{"root"} }

func inContainer(c *Change)      { c.Host.Container = true }
func overTailscaleSSH(c *Change) { c.Host.Server = "tailscaled" }

// unknownConnection is what the host reports with run0.
func unknownConnection(c *Change) {
	c.Host.Server, c.Host.Key, c.Host.Via = "", "", nil
	c.Host.Local, c.Host.Peer = netip.AddrPort{}, netip.AddrPort{}
}

// formerly adds a line to a file of the old system only.
func formerly(file, text string) edit { return func(c *Change) { c.Old.Files[file] += text + "\n" } }

// inStore returns a store path whose hash repeats one letter.
func inStore(letter, name string) string {
	return "/nix/store/" + strings.Repeat(letter, 32) + "-" + name
}

func (m match) String() string { return []string{"no", "maybe", "yes"}[m] }

// ruleCase is a situation and what the rules should say about it. want has the names of the dangers, and then those of the doubts, each
// with a question mark. It may end with a colon and a part of the message.
type ruleCase struct {
	name, want string
	edits      []edit
}

func keepAsked[T any](answers map[string]T, asked []string) {
	maps.DeleteFunc(answers, func(question string, _ T) bool { return !slices.Contains(asked, question) })
}

// changed applies edits to the usual change. As in a deploy, the rules get only the facts and initrds that they ask for.
func changed(edits ...edit) *Change {
	c := usual()
	for _, e := range edits {
		e(c)
	}
	c.Old.reread()
	c.New.reread()
	if !c.NeedsNewInitrd() {
		c.New.Initrd = nil
	}
	q := c.Questions()
	keepAsked(c.Host.Owners, q.Owners)
	keepAsked(c.Host.Paths, q.Paths)
	keepAsked(c.Host.Modified, q.Paths)
	keepAsked(c.Host.Types, q.Paths)
	keepAsked(c.Host.HasFiles, q.Folders)
	keepAsked(c.Host.Kinds, q.Folders)
	keepAsked(c.Host.Views, q.Sources)
	keepAsked(c.Host.SQLite, q.SQLite)
	keepAsked(c.Host.Clusters, q.Clusters)
	copies := map[Copy]CopyFacts{}
	for _, pair := range q.Copies {
		facts, isGiven := c.Host.Copies[pair]
		if !isGiven {
			facts = factsOf(complete, pair.From)
		}
		copies[pair] = facts
	}
	c.Host.Copies = copies
	extents := map[string]Extent{}
	for _, pair := range c.Questions().Extents {
		for _, folder := range []string{pair.From, pair.To} {
			extents[folder] = cmp.Or(c.Host.Extents[folder], Extent{Files: 1, Bytes: 9})
		}
	}
	c.Host.Extents = extents
	keepAsked(c.Host.HostKeys, q.HostKeys)
	keepAsked(c.Host.KeyFiles, q.KeyFiles)
	keepAsked(c.Host.Drivers, q.Early)
	if !q.ZFS {
		c.Host.Datasets = nil
	}
	if !c.NeedsEarlyScripts() {
		c.EarlyScripts = ""
	}
	if !c.NeedsOldInitrd() {
		c.Old.Initrd = nil
	}
	return c
}

func check(t *testing.T, cases []ruleCase) {
	for _, tt := range cases {
		t.Run(tt.name, func(t *testing.T) {
			c := changed(tt.edits...)
			dangers, doubts := c.Find()
			var names, texts []string
			for _, d := range dangers {
				names, texts = append(names, d.Name), append(texts, d.Text, d.Advice)
			}
			for _, d := range doubts {
				names, texts = append(names, d.Name+"?"), append(texts, d.Text)
			}
			got, message := strings.Join(names, " "), strings.Join(texts, " ")
			want, part, _ := strings.Cut(tt.want, ": ")
			if got != want || !strings.Contains(message, part) {
				t.Errorf("expected %q, got %q: %s", tt.want, got, message)
			}
			if want != "" && !c.Differs() {
				t.Error("the host would not have been asked")
			}
		})
	}
}

var allCases = slices.Concat(accountCases, bootCases, contentsCases, dataCases, diskCases, firewallCases, graphCases, hostKeyCases,
	initrdCases, interfaceCases, keyCases, networkCases, nftablesCases, routeCases, sshdCases, sshdStartCases, downgradeCases, vpnCases, wipedCases,
	arrivalCases, databaseCases, lossCases, clusterCases, passwordCases, ownerCases)

// However broken a system looks, deploying it again is no danger.
func TestNoChangeIsNoDanger(t *testing.T) {
	for _, tt := range allCases {
		if tt.want == "" {
			continue
		}
		c := changed(tt.edits...)
		c.New.Initrd = nil
		c.Old = c.New
		if found := slices.Concat(c.Find()); len(found) > 0 || c.Differs() {
			t.Errorf("%s: differs is %v, and the rules found %v", tt.name, c.Differs(), found)
		}
	}
}

// The kind decides whether a deploy asks first, and whether status warns against a reboot.
func TestEveryRuleHasItsKind(t *testing.T) {
	tested := []string{Unchecked}
	for kind, names := range map[Kind]string{
		LockOut:     "firewall sshd ssh-port ssh-settings login-user login-key host-key root-access address route vpn",
		Boot:        "missing-interface interface-name missing-device no-file-system file-system-type initrd ordering-cycle not-at-boot late-key auto-upgrade",
		Data:        "unmount other-device hidden-files state-directory postgresql database downgrade older-nixpkgs",
		WrongSystem: "host-name",
	} {
		for _, name := range strings.Fields(names) {
			i := slices.IndexFunc(allCases, func(tt ruleCase) bool { return strings.HasPrefix(tt.want+":", name+":") })
			if i < 0 {
				t.Fatalf("no case for %s", name)
			}
			dangers, _ := changed(allCases[i].edits...).Find()
			stopsBoot := kind == Boot && name != "auto-upgrade"
			if len(dangers) != 1 || dangers[0].Kind != kind || dangers[0].StopsBoot() != stopsBoot {
				t.Errorf("%s: expected the kind %s, got %v", name, kind, dangers)
			}
			tested = append(tested, name)
		}
	}
	if !sameWords(Names(), strings.Join(tested, " ")) {
		t.Errorf("expected the names %q, got %q", tested, Names())
	}
}

// sameWords ignores the order.
func sameWords(got []string, want string) bool {
	return slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(strings.FieldsSeq(want)))
}

func TestLockOutsThatBeginAtBoot(t *testing.T) {
	for _, e := range []edit{keyToEtc, tmpfsRoot("size=2G")} {
		if dangers, _ := changed(onTmpfs, e).Find(); len(dangers) != 1 || !dangers[0].StopsBoot() {
			t.Errorf("expected a boot danger, got %v", dangers)
		}
	}
}

func TestOtherWaysToTheHost(t *testing.T) {
	onlyIPv4 := iptables("iptables -A nixos-fw -p tcp --dport 22 -j ACCEPT")
	check(t, []ruleCase{
		{"a name that also has IPv4", "firewall?: other address: the firewall", []edit{overIPv6, onlyIPv4}},
		{"a literal IPv6 address", "firewall", []edit{overIPv6, onlyIPv4, func(c *Change) { c.Login.ByName = false }}},
		{"a host without IPv4", "firewall", []edit{overIPv6, onlyIPv4, func(c *Change) { c.Host.IPv4 = netip.Addr{} }}},
		{"a name that we reach over IPv4", "firewall", []edit{
			iptables("iptables -A nixos-fw -s 10.0.0.0/8 -j ACCEPT"), func(c *Change) { c.Login.ByName, c.Host.IPv4 = true, c.Host.Local.Addr() },
		}},
		{"we may come from another network", "firewall?", []edit{withFallback, iptables("iptables -A nixos-fw -s 10.0.0.0/8 -j ACCEPT")}},
		{"the open address may be the node's other one", "firewall?", []edit{withFallback, iptables("iptables -A nixos-fw -d 10.0.0.1 -j ACCEPT")}},
		{"our key is for another network", "login-key?", []edit{withFallback, keyWith(`from="10.*"`)}},
		{"our key is gone at every address", "login-key", []edit{withFallback, remove(keysFolder + "ann")}},
		{"one of two addresses removed", "address?", []edit{withFallback, remove(addresses)}},
		{"one of two routes removed", "route?", []edit{withFallback, routed, replace(addresses, defaultRoute, "")}},
	})
	_, doubts := changed(withFallback, iptables("iptables -A nixos-fw -j guard")).Find()
	if len(doubts) != 1 || strings.Contains(doubts[0].Text, "other address") {
		t.Errorf("expected the firewall's own doubt, got %v", doubts)
	}
}

func TestAnOrdinaryEditAsksNothing(t *testing.T) {
	if changed(replace(version, "0610", "0701")).Differs() {
		t.Error("a newer label alone asks the host")
	}
	if changed(unit("app.service", "StateDirectory=app", "multi-user.target")).Differs() {
		t.Error("a new service makes us ask the host")
	}
	q := changed(add(sshdConfig, "X11Forwarding no")).Questions()
	if asked := slices.Concat(q.Paths, q.HostKeys, q.Folders, q.Early); len(asked) > 0 || q.ZFS || len(q.KeyFiles) != 2 {
		t.Errorf("expected only the two key files, got %+v", q)
	}
}

func TestQuestionsAboutDisks(t *testing.T) {
	for _, tt := range []struct {
		name         string
		edit         edit
		paths, early string
		zfs          bool
	}{
		{"another disk", replace(fstab, "disk/by-label/data", "sdc"), "/dev/disk/by-label/data /dev/sdc", "", false},
		{"a dataset added", add(fstab, "tank/a /a zfs\n/dev/sdc /x ext4"), "/dev/sdc", "", true},
		{"a dataset removed", formerly(fstab, "tank/a /a zfs"), "", "", true},
		{"a new initrd", opens("root UUID=3"), "/dev/disk/by-uuid/3", "/", false},
		{"PostgreSQL moved", replace(postgres, "/var/lib/postgresql/16", "/pg"), "/pg/PG_VERSION /pg/global/pg_control /var/lib/postgresql/16/PG_VERSION /var/lib/postgresql/16/global/pg_control", "", false},
		{"PostgreSQL removed", remove(postgres), "", "", false},
		{"PostgreSQL added", func(c *Change) { delete(c.Old.Files, postgres) }, "", "", false},
	} {
		if q := changed(tt.edit).Questions(); !sameWords(q.Paths, tt.paths) || !sameWords(q.Early, tt.early) || q.ZFS != tt.zfs {
			t.Errorf("%s: %+v", tt.name, q)
		}
	}
}

func FuzzRules(f *testing.F) {
	for _, text := range []string{"", "Match", "\n#!\niptables ! -s", "table inet x {\nchain y { hook input a; policy drop; tcp dport { accept", "a=(", "x y"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, file := range append(slices.Sorted(maps.Keys(usual().New.Files)), nftables, doasConf, crypttab, networkFolder+"a.network") {
			c := usual()
			c.New.Files[file] = text
			c.New.setUnit("sshd.service", text)
			tmpfiles(text)(c)
			c.New.reread()
			c.Questions()
			for _, d := range slices.Concat(c.Find()) {
				if d.Text == "" {
					t.Errorf("%s has no text", d.Name)
				}
			}
		}
	})
}
