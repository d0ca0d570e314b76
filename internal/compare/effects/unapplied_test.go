package effects

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

func TestUnappliedChanges(t *testing.T) {
	file := func(head string) func(string) string {
		return func(bob string) string { return `{` + head + `"users":[{"name":"bob"` + bob + `}]}` }
	}
	mutable, immutable, userborn := file(`"mutableUsers":true,`), file(`"mutableUsers":false,`), file("")
	const nobody = `{"mutableUsers":true,"users":[]}`
	const oldHash, newHash, inFile = `,"hashedPassword":"old"`, `,"hashedPassword":"new"`, `,"hashedPasswordFile":"/run/bob"`
	digest := func(hash string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(hash))) }
	has := func(lines ...string) *Host {
		return ParseHost("uid bob\t1200\ngid media\t900\n" + strings.Join(lines, "\n") + "\nend\n")
	}
	usual, empty := has("password bob\t"+digest("old")), ParseHost("uid root\t0\nend\n")
	for name, c := range map[string]struct {
		before, after string
		host          *Host
		// want is the end of the note.
		want string
	}{
		"another uid":                 {mutable(`,"uid":1200`), mutable(`,"uid":1500`), usual, "usermod -u 1500 bob"},
		"also without mutableUsers":   {immutable(`,"uid":1200`), immutable(`,"uid":1500`), usual, "usermod -u 1500 bob"},
		"also with userborn":          {userborn(`,"uid":1200`), userborn(`,"uid":1500`), usual, "usermod -u 1500 bob"},
		"also with sysusers":          {`u bob 1200:users "Bob" /home`, `u bob 1500:users "Bob" /home`, usual, "usermod -u 1500 bob"},
		"sysusers leaves it open":     {`u bob 1200:users`, `u bob /var/lib/nixos/uid/bob:users`, usual, ""},
		"the host gives no answer":    {mutable(`,"uid":1200`), mutable(`,"uid":1500`), nil, "usermod -u 1500 bob"},
		"a first uid":                 {mutable(`,"uid":null`), mutable(`,"uid":1500`), usual, "usermod -u 1500 bob"},
		"which the user has":          {mutable(""), mutable(`,"uid":1200`), usual, ""},
		"or may have":                 {mutable(""), mutable(`,"uid":1500`), nil, ""},
		"back to the uid that stayed": {mutable(`,"uid":1500`), mutable(`,"uid":1200`), usual, ""},
		"no uid any more":             {mutable(`,"uid":1500`), mutable(""), usual, ""},
		"a new user":                  {nobody, mutable(`,"uid":1500` + newHash), empty, ""},
		"and no answer":               {nobody, mutable(`,"uid":1500` + newHash), nil, ""},
		"one that was made by hand":   {nobody, mutable(newHash), usual, "passwd bob"},
		"another gid":                 {`{"groups":[{"name":"media"}]}`, `{"groups":[{"name":"media","gid":1500}]}`, usual, "groupmod -g 1500 media"},
		"an unread file":              {"", mutable(`,"uid":1500`), usual, ""},

		"another password":               {mutable(oldHash), mutable(newHash), usual, "mutableUsers is true; run this on the host: passwd bob"},
		"the hashes can't be read":       {mutable(oldHash), mutable(newHash), has(), "passwd bob"},
		"nor the host":                   {mutable(oldHash), mutable(newHash), nil, "passwd bob"},
		"a plain one":                    {mutable(`,"password":"a"`), mutable(`,"password":"b"`), usual, "passwd bob"},
		"the user has set it":            {mutable(oldHash), mutable(newHash), has("password bob\t" + digest("new")), ""},
		"the user has set another":       {mutable(oldHash), mutable(oldHash), has("password bob\t" + digest("own")), ""},
		"declared passwords":             {immutable(oldHash), immutable(newHash), usual, ""},
		"they become declared":           {mutable(oldHash), immutable(newHash), usual, ""},
		"userborn sets it":               {userborn(oldHash), userborn(newHash), usual, ""},
		"but no initial one":             {userborn(`,"initialPassword":"a"`), userborn(`,"initialPassword":"b"`), usual, "only for new accounts; run this on the host: passwd bob"},
		"an initial one is removed":      {mutable(`,"initialPassword":"a"`), mutable(""), usual, ""},
		"a password is removed":          {mutable(oldHash), mutable(""), usual, "passwd -l bob"},
		"or locked":                      {mutable(oldHash), mutable(`,"hashedPassword":"!"`), usual, "passwd -l bob"},
		"as it is on the host":           {mutable(oldHash), mutable(`,"hashedPassword":"!"`), has("password bob\tlocked"), ""},
		"a file that is yet to come":     {mutable(oldHash), mutable(inFile), usual, "passwd bob"},
		"a file with the present one":    {mutable(oldHash), mutable(inFile), has("password bob\tabc", "password-file /run/bob\tabc"), ""},
		"a file, and no readable hashes": {mutable(oldHash), mutable(inFile), has(), "passwd bob"},
	} {
		got := c.host.Confirm(UnappliedChanges(c.before, c.after))
		isRight := len(got) == 0 && c.want == ""
		if len(got) == 1 && c.want != "" {
			isRight = strings.HasPrefix(got[0].Note(), "not applied: ") && strings.HasSuffix(got[0].Note(), c.want)
		}
		if !isRight {
			t.Errorf("%s: got %+v", name, got)
		}
	}
	if ParseHost("uid bob\t1200\n") != nil {
		t.Error("half an answer counts")
	}
}

func TestANewHashInTheSameFile(t *testing.T) {
	const bob = `"users":[{"name":"bob","hashedPasswordFile":"/run/bob"}]}`
	has := func(shadow, file string) *Host {
		return ParseHost("uid bob\t1200\npassword bob\t" + shadow + "\npassword-file /run/bob\t" + file + "\nend\n")
	}
	for name, c := range map[string]struct {
		head          string
		before, after *Host
		want          int
	}{
		"it is rotated":              {`{"mutableUsers":true,`, has("a", "a"), has("a", "b"), 1},
		"the user has set another":   {`{"mutableUsers":true,`, has("own", "a"), has("own", "a"), 0},
		"the user has set the new":   {`{"mutableUsers":true,`, has("b", "a"), has("b", "b"), 0},
		"the file was missing":       {`{"mutableUsers":true,`, has("a", ""), has("a", "b"), 0},
		"the host gives no answer":   {`{"mutableUsers":true,`, has("a", "a"), nil, 0},
		"the activation applies it":  {`{"mutableUsers":false,`, has("a", "a"), has("a", "b"), 0},
		"userborn applies it always": {`{`, has("a", "a"), has("a", "b"), 0},
	} {
		noted := c.before.NoteFiles(SamePasswordFiles(c.head+bob, c.head+bob))
		if got := c.after.Confirm(c.after.Rotated(noted)); len(got) != c.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestRemovedSysctls(t *testing.T) {
	own := func(text string) *system.System { return with(SysctlFolder+"60-nixos.conf", text) }
	for name, c := range map[string]struct {
		before, after *system.System
		want          string
	}{
		"one is removed":     {own("vm.swappiness=1; net.ipv4.ip_forward = 1"), own("vm.swappiness=1"), "the removal of the sysctl net.ipv4.ip_forward"},
		"another value":      {own("vm.swappiness=1"), own("vm.swappiness=2; vm.other=1"), ""},
		"another spelling":   {own("vm.swappiness=1"), own("-vm/swappiness=1"), ""},
		"an interface goes":  {own("net.ipv4.conf.eth0.proxy_arp=0; net.ipv6.conf.eth0/1.use_tempaddr=2; net.ipv4.conf.all.forwarding=0"), own(""), ""},
		"a comment":          {own("# a=1"), own(""), ""},
		"systemd's file has": {own("net.ipv4.conf.eth0.rp_filter=0"), with(SysctlFolder+"50-default.conf", "net.ipv4.conf.*.rp_filter = 2"), ""},
	} {
		if got := strings.Join(RemovedSysctls(c.before, c.after), ", "); got != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestChangedModules(t *testing.T) {
	conf := func(text string) *system.System { return with(ModprobeFile, text) }
	const small, large, changed = "options kvm-intel a=1 b=1", "options kvm_intel a=2 b=1", "the options of the kernel module kvm_intel"
	loaded, unloaded := ParseHost("modules  zfs kvm_intel\nend\n"), ParseHost("modules \nend\n")
	for name, c := range map[string]struct {
		before, after, booted *system.System
		host                  *Host
		want                  string
	}{
		"other options":          {conf(small), conf(large), conf(small), loaded, changed},
		"the first ones":         {conf(""), conf(large), conf(""), loaded, changed},
		"none any more":          {conf(small), conf(""), nil, loaded, changed},
		"it isn't loaded":        {conf(small), conf(large), nil, unloaded, ""},
		"the host doesn't say":   {conf(small), conf(large), nil, nil, changed},
		"back to those in force": {conf(large), conf(small), conf(small), loaded, ""},
		"another order":          {conf(small), conf("# hi; options kvm_intel b=1; options kvm_intel a=1"), nil, loaded, ""},
		"blacklisted":            {conf(""), conf("blacklist zfs; blacklist floppy"), conf(""), loaded, "the blacklisting of the kernel module zfs"},
		"allowed again":          {conf("blacklist zfs"), conf(""), nil, loaded, ""},
	} {
		if got := strings.Join(ChangedModules(c.before, c.after, c.booted, c.host), ", "); got != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
