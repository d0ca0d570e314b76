package storefiles

import (
	"crypto/ed25519"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
)

// inner makes another system in the closure of this one, and returns its toplevel.
func (d *draft) inner(hostName string, fill func(*draft)) string {
	inner := newDraft(d.t, d.dir)
	inner.hostName, inner.top["boot.json"] = hostName, "{}"
	fill(inner)
	system := inner.system("26.05")
	for _, root := range system.Closure {
		if d.sizes[root] == 0 {
			d.closure, d.sizes[root] = append(d.closure, root), system.Sizes[root]
		}
	}
	return system.Toplevel
}

func (d *draft) specialisation(name string, fill func(*draft)) string {
	toplevel := d.inner("web", fill)
	d.top["specialisation/"+name] = "->" + toplevel
	d.top["boot.json"] = fmt.Sprintf(`{"org.nixos.specialisation.v1":{%q:{"init":"%s/activate"}}}`, name, toplevel)
	return toplevel
}

func (d *draft) container(name, hostName string, fill func(*draft)) {
	toplevel := d.inner(hostName, fill)
	conf := d.inEtc("nixos-containers/"+name+".conf", "SYSTEM_PATH="+toplevel+"\n")
	d.unit("container@"+name+".service", "X-Restart-Triggers="+d.file("X-Restart-Triggers-"+name, toplevel+" "+conf)+"\n")
}

func (d *draft) users(names ...string) {
	var users []string
	for _, name := range names {
		users = append(users, fmt.Sprintf(`{"name":%q}`, name))
	}
	d.activate += d.file("users-groups.json", `{"users":[`+strings.Join(users, ",")+`]}`) + "\n"
}

// compared makes a system with v "one" and one with v "two", and compares them. If fill returns a specialisation, that is what runs.
func compared(t *testing.T, fill func(d *draft, v string) (running string)) (*files.Comparison, string) {
	t.Helper()
	dir := storeDir(t)
	var both []files.System
	for _, v := range []string{"one", "two"} {
		d := newDraft(t, dir)
		running := fill(d, v)
		s := d.system("26.05")
		if running != "" {
			s.Base, s.Toplevel = s.Toplevel, running
		}
		both = append(both, s)
	}
	both[0].Store, both[1].Store = There{Host: localShell{}, Dir: dir}, Here{Dir: dir}
	c, err := compareWithUnits(t, both[0], both[1])
	if err != nil {
		t.Fatal(err)
	}
	return c, dir
}

func TestNestedSystems(t *testing.T) {
	variants := func(d *draft, v string) string {
		common := func(d *draft) {
			d.inEtc("motd", v+"\n")
			d.inEtc("same", "same\n")
		}
		common(d)
		d.users("root", v)
		return d.specialisation("debug", func(d *draft) {
			common(d)
			d.inEtc("debug.conf", v+"\n")
			d.users("root", v, "debug-"+v)
		})
	}
	for _, tt := range []struct {
		name string
		make func(d *draft, v string) (running string)
		want []string
	}{
		{"a specialisation repeats nothing of the host", func(d *draft, v string) string {
			variants(d, v)
			return ""
		}, []string{
			"etc /etc/motd changed -one +two", "specialisation debug: etc /etc/debug.conf changed -one +two", "user one removed", "user two added",
			"specialisation debug: user debug-one removed", "specialisation debug: user debug-two added", "specialisation debug changed",
		}},
		{"the host runs a specialisation", variants, []string{
			"etc /etc/debug.conf changed -one +two", "etc /etc/motd changed -one +two",
			"user debug-one removed", "user debug-two added", "user one removed", "user two added", "base system rebuilt",
		}},
		{"the host leaves its specialisation", func(d *draft, v string) string {
			return map[string]string{"one": variants(d, "one")}[v]
		}, []string{"etc /etc/debug.conf removed -one", "user debug-one removed"}},
		{"a new specialisation", func(d *draft, v string) string {
			d.top["boot.json"] = "{}"
			d.inEtc("same", "same\n")
			if v == "two" {
				d.specialisation("debug", func(d *draft) {
					d.inEtc("same", "same\n")
					d.inEtc("debug.conf", "on\n")
				})
			}
			return ""
		}, []string{"specialisation debug: etc /etc/debug.conf added +on", "specialisation debug added"}},
		{"containers with the same change, and a new host name", func(d *draft, v string) string {
			d.users("root")
			for _, name := range []string{"a", "b"} {
				d.container(name, name+v, func(d *draft) {
					d.inEtc("hostname", v+"\n")
					d.users(map[string][]string{"one": {"root"}, "two": {"root", "bob"}}[v]...)
				})
			}
			return ""
		}, []string{
			"container a: etc /etc/hostname changed -one +two", "container b: etc /etc/hostname changed -one +two",
			"container a: user bob added", "container b: user bob added", "container a changed", "container b changed",
			"rehashed /etc/nixos-containers/a.conf", "rehashed /etc/nixos-containers/b.conf", "rehashed container@a.service", "rehashed container@b.service",
		}},
		{"a container comes and another goes", func(d *draft, v string) string {
			toplevel := d.inner(v, func(d *draft) {
				d.inEtc("inner", v+"\n")
				d.users(v)
			})
			d.inEtc("nixos-containers/"+v+".conf", toplevel+"\n")
			return ""
		}, []string{
			"etc /etc/nixos-containers/one.conf removed -/…-nixos-system", "etc /etc/nixos-containers/two.conf added +/…-nixos-system",
			"container one removed", "container two added",
		}},
		{"a virtual machine, and a system that only a package refers to", func(d *draft, v string) string {
			d.unit("vm.service", "ExecStart=run "+d.inner("vm", func(d *draft) { d.users("root", "vm-"+v) })+"/activate\n")
			d.inner("image", func(d *draft) { d.inEtc("inner", v+"\n") })
			return ""
		}, []string{
			"system image: etc /etc/inner changed -one +two", "system vm: user vm-one removed", "system vm: user vm-two added",
			"system image changed", "system vm changed", "rehashed vm.service",
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c, dir := compared(t, tt.make)
			c.Changes.Changed = slices.DeleteFunc(c.Changes.Changed, func(f files.Change) bool { return f.Summarized })
			if diff := cmp.Diff(tt.want, told(c, dir)); diff != "" {
				t.Errorf("-want +got\n%s", diff)
			}
		})
	}
}

// selfLinked adds a folder with two links to itself.
func (d *draft) selfLinked(name string, content map[string]string) string {
	root := d.path(name, content)
	for _, link := range []string{"current", "latest"} {
		if err := os.Symlink(root, filepath.Join(root, link)); err != nil && !os.IsExist(err) {
			d.t.Fatal(err)
		}
	}
	return root
}

func TestLinksThatLeadInCircles(t *testing.T) {
	c, dir := compared(t, func(d *draft, v string) string {
		d.etc["etc/app"] = "->" + d.selfLinked("app", map[string]string{"conf": v + "\n"})
		if v == "two" {
			d.etc["etc/new"] = "->" + d.selfLinked("new", map[string]string{"conf": "new\n"})
		}
		return ""
	})
	want := []string{
		"etc /etc/app/conf changed -one +two", "etc /etc/new/conf added +new", "etc /etc/new/current added a link to /…-new",
		"etc /etc/new/latest added a link to /…-new", "rehashed /etc/app/current", "rehashed /etc/app/latest",
	}
	if diff := cmp.Diff(want, told(c, dir)); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}

func TestLinksThatMultiplyNames(t *testing.T) {
	for links, reason := range map[int]string{1: "too deeply nested", 2: "too many files changed"} {
		c, _ := compared(t, func(d *draft, v string) string {
			next := d.path("end", map[string]string{"file": v})
			for range 80 {
				content := map[string]string{}
				for i := range links {
					content[fmt.Sprint(i)] = "->" + next
				}
				next = d.path("level", content)
			}
			d.etc["etc/maze"] = "->" + next
			return ""
		})
		if !slices.ContainsFunc(c.Changes.Uncompared, func(u files.Uncompared) bool { return u.Reason == reason }) {
			t.Errorf("with %d links, nothing is %q", links, reason)
		}
	}
}

func TestCertificatesOfALargeBundle(t *testing.T) {
	certificate := func(name string) string {
		key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
		template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}}
		der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
		if err != nil {
			t.Fatal(err)
		}
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	}
	usual := strings.Repeat(certificate("usual"), 1000)
	for _, names := range []map[string]string{{"one": "Old CA", "two": "New CA"}, {"one": "Old CA", "two": "A new CA with a longer name"}} {
		c, _ := compared(t, func(d *draft, v string) string {
			bundle := d.path("nss-cacert-3.1", map[string]string{"ca-bundle.crt": usual + certificate(names[v])})
			d.etc["etc/ssl/a.crt"], d.etc["etc/ssl/b.crt"] = "->"+bundle+"/ca-bundle.crt", "->"+bundle+"/ca-bundle.crt"
			return ""
		})
		var got []string
		for _, item := range c.Changes.Items {
			got = append(got, fmt.Sprint(item.Kind, " ", item.Name, " ", item.State))
		}
		if diff := cmp.Diff([]string{"certificate " + names["two"] + " added", "certificate Old CA removed"}, got); diff != "" {
			t.Errorf("-want +got\n%s", diff)
		}
		if slices.ContainsFunc(c.Changes.Changed, func(f files.Change) bool { return !f.Summarized }) {
			t.Errorf("the bundle is listed too: %+v", c.Changes.Changed)
		}
	}
}

func TestCredentialsInDiffs(t *testing.T) {
	c, dir := compared(t, func(d *draft, v string) string {
		d.unit("app.service", "Environment=URL=postgres://app:hunter@"+v+"/app\nEnvironment=\"DB_PASSWORD="+v+"\"\n")
		return ""
	})
	want := []string{`unit app.service changed -Environment=URL=postgres://app:xxxxx@one/app -Environment="DB_PASSWORD=xxxxx" ` +
		`+Environment=URL=postgres://app:xxxxx@two/app +Environment="DB_PASSWORD=xxxxx" (changed)`}
	if diff := cmp.Diff(want, told(c, dir)); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}
