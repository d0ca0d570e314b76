package storefiles

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// draft makes a system in a folder that stands in for a store, laid out as NixOS does it.
type draft struct {
	t          testing.TB
	dir        string
	closure    []string
	sizes      map[string]int64
	etc, units map[string]string
	// top are the entries of the system itself, and programs those of its PATH.
	top, programs      map[string]string
	activate, hostName string
}

func newDraft(t testing.TB, dir string) *draft {
	return &draft{t: t, dir: dir, hostName: "web", sizes: map[string]int64{}, etc: map[string]string{}, units: map[string]string{}, top: map[string]string{}, programs: map[string]string{}}
}

// path adds a store path, whose hash depends on its content. The name "" is the path itself, and a text "->X" is a link.
func (d *draft) path(name string, content map[string]string) string {
	hashed := strings.ReplaceAll(fmt.Sprint(name, content), d.dir, "") // so that a seed gives the same hashes in each run
	root := fmt.Sprintf("%s/%.16x-%s", d.dir, sha256.Sum256([]byte(hashed)), name)
	if d.sizes[root] > 0 {
		return root
	}
	d.closure = append(d.closure, root)
	for _, text := range content {
		d.sizes[root] += int64(len(text)) + 150
	}
	if _, err := os.Lstat(root); err == nil {
		return root
	}
	for name, text := range content {
		file := filepath.Join(root, name)
		err := os.MkdirAll(filepath.Dir(file), 0o755)
		if target, isLink := strings.CutPrefix(text, "->"); err == nil && isLink {
			err = os.Symlink(target, file)
		} else if err == nil {
			err = os.WriteFile(file, []byte(text), 0o444)
		}
		if err != nil {
			d.t.Fatal(err)
		}
	}
	return root
}

func (d *draft) file(name, text string) string { return d.path(name, map[string]string{"": text}) }

func (d *draft) inEtc(name, text string) string {
	file := d.file("etc-"+filepath.Base(name), text)
	d.etc["etc/"+name] = "->" + file
	return file
}

func (d *draft) mode(name, mode string) {
	d.etc["etc/"+name+".mode"], d.etc["etc/"+name+".uid"], d.etc["etc/"+name+".gid"] = mode+"\n", "+0\n", "+0\n"
}

func (d *draft) unit(name, text string) {
	d.units[name] = "->" + d.path("unit-"+name, map[string]string{name: text}) + "/" + name
}

func (d *draft) system(label string) files.System {
	d.units["default.target"] = "->multi-user.target"
	d.etc["etc/systemd/system"] = "->" + d.path("system-units", d.units)
	etc := d.path("etc", d.etc)
	d.programs["bin/sh"] = "->" + d.path("bash-5.3", map[string]string{"bin/sh": "\x00"}) + "/bin/sh"
	d.top["sw"] = "->" + d.path("system-path", d.programs)
	d.top["etc"], d.top["activate"] = "->"+etc+"/etc", "setup "+etc+"/etc\n"+d.activate
	toplevel := d.path("nixos-system-"+d.hostName+"-"+label, d.top)
	return files.System{Toplevel: toplevel, Label: label, Closure: d.closure, Sizes: d.sizes}
}

// countingShell counts exchanges.
type countingShell struct{ scripts *int }

func (c countingShell) Run(ctx context.Context, s remote.Script) error {
	*c.scripts++
	return localShell{}.Run(ctx, s)
}

func storeDir(t testing.TB) string {
	tooltest.Linux(t, "the script that reads a host's files needs GNU's tools")
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// told is a comparison in lines, with the lines that its diffs add and remove.
func told(comparison *files.Comparison, dir string) (all []string) {
	c := comparison.Changes
	in := func(scope string) string { return strings.TrimPrefix(scope+": ", ": ") }
	for _, f := range c.Changed {
		words := []string{in(f.Scope) + string(f.Kind), f.Name, string(f.State), strings.Join(f.UsedBy, ","), f.Package, f.Note, string(f.Withheld)}
		for i, line := range strings.Split(f.Unified, "\n") {
			if i > 1 && strings.IndexAny(line, "+-") == 0 {
				words = append(words, line)
			}
		}
		all = append(all, strings.ReplaceAll(strings.Join(slices.DeleteFunc(words, func(w string) bool { return w == "" }), " "), dir, ""))
	}
	for _, i := range c.Items {
		all = append(all, strings.Join(append([]string{in(i.Scope) + string(i.Kind), i.Name, string(i.State)}, i.Details...), " "))
	}
	for _, n := range c.Nested {
		all = append(all, n.Scope+" "+string(n.State))
	}
	for _, u := range c.Uncompared {
		all = append(all, "uncompared "+u.Name+": "+u.Reason)
	}
	for _, name := range c.Rehashed {
		all = append(all, "rehashed "+name)
	}
	for _, d := range c.Disrupted {
		all = append(all, fmt.Sprint(d))
	}
	return all
}

func TestComparedFiles(t *testing.T) {
	outside := filepath.Join(t.TempDir(), "outside")
	if err := os.MkdirAll(outside, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(outside+"/file", []byte("hunter2\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	key := func(middle string) string {
		row := strings.Repeat("A", 64) + "\n"
		return "-----BEGIN PRIVATE KEY-----\n" + strings.Repeat(row, 5) + strings.Repeat(middle, 20) + "\n" + strings.Repeat(row, 5) + "-----END PRIVATE KEY-----\n"
	}
	tool := func(d *draft, version string) string {
		return d.path("tool-"+version, map[string]string{"bin/tool": version, "lib/up.service": "Nice=" + version + "\n"})
	}
	// Each case is made twice: with v "one", and with v "two".
	for _, tt := range []struct {
		name string
		make func(d *draft, v string, isNew bool)
		want []string
	}{
		{"an edited, an added and a removed file", func(d *draft, v string, _ bool) {
			d.inEtc("same", "same\n")
			d.inEtc("app/it's a \\ name", "a\n"+v+"\n")
			d.inEtc(v, "text\n")
			d.inEtc("empty-"+v, "")
		}, []string{"etc /etc/app/it's a \\ name changed -one +two", "etc /etc/empty-one removed", "etc /etc/empty-two added", "etc /etc/one removed -text", "etc /etc/two added +text"}},
		{"a configuration behind a unit's script", func(d *draft, v string, _ bool) {
			script := d.path("unit-script-app-start", map[string]string{"bin/app-start": "exec app -c '" + d.file("app.conf", "workers "+v+"\n") + "'\n"})
			d.unit("app.service", "ExecStart="+script+"/bin/app-start\n")
		}, []string{"store app.conf changed app.service -workers one +workers two", "rehashed app.service"}},
		{"configurations with the same name", func(d *draft, v string, _ bool) {
			d.unit("a.service", "ExecStart=a "+d.file("config.yml", "a "+v+"\n"))
			d.unit("b.service", "ExecStart=b "+d.file("config.yml", "b "+v+"\n"))
		}, []string{"store config.yml changed a.service -a one +a two", "store config.yml changed b.service -b one +b two", "rehashed a.service", "rehashed b.service"}},
		{"a new unit", func(d *draft, _ string, isNew bool) {
			if isNew {
				d.unit("new.service", "ExecStart="+d.file("new.sh", "true\n")+"\n")
				d.units["multi-user.target.wants/new.service"] = "->../new.service"
			}
		}, []string{"unit new.service added +ExecStart=/…-new.sh", "store new.sh added new.service +true"}},
		{"an update", func(d *draft, v string, _ bool) {
			tool := tool(d, map[string]string{"one": "1.0", "two": "1.1"}[v])
			d.unit("app.service", "PATH="+tool+"/bin\n")
			d.units["up.service"] = "->" + tool + "/lib/up.service"
			d.inEtc("profile", "PATH="+tool+"/bin\nEDITOR="+v+"\n")
			d.inEtc("issue", "NixOS 26.05."+v+"\n")
		}, []string{"etc /etc/profile changed -EDITOR=one +EDITOR=two", "unit up.service changed tool -Nice=1.0 +Nice=1.1", "rehashed /etc/issue", "rehashed app.service"}},
		{"another version, while both stay", func(d *draft, v string, _ bool) {
			d.unit("app.service", map[string]string{"one": tool(d, "1.0"), "two": tool(d, "1.1")}[v]+"\n")
		}, []string{"unit app.service changed -/…-tool-1.0 +/…-tool-1.1"}},
		{"modes", func(d *draft, v string, isNew bool) {
			private := d.inEtc("private", "hunter "+v+" "+d.file("included", "hunter "+v+"\n")+"\n")
			d.mode("private", "0440")
			d.unit("app.service", "ExecStart=app "+private+"\n")
			d.inEtc("opened", "hunter "+v+"\n")
			d.mode("opened", map[string]string{"one": "0600", "two": "0644"}[v])
			d.inEtc("public", v+"\n")
			d.mode("public", "0444")
			d.top["copy"] = "->" + d.path("lowerdir", map[string]string{"odd": "hunter " + v + "\n"})
			d.inEtc("odd", "hunter "+v+"\n")
			d.mode("odd", "u=r")
			kept := d.inEtc("kept", "hunter\n")
			if d.mode("kept", "0400"); isNew {
				d.inEtc("user", kept+"\n")
			}
		}, []string{
			"etc /etc/odd changed private", "etc /etc/opened changed mode 0600 → 0644 private", "etc /etc/private changed app.service private",
			"etc /etc/public changed -one +two", "etc /etc/user added +/…-etc-kept", "store included changed /etc/private,app.service private",
			"system copy/odd changed private", "rehashed app.service",
		}},
		{"secrets by their form", func(d *draft, v string, _ bool) {
			d.inEtc("key.pem", key(v))
			d.inEtc("users", "ann:$6$salt$"+strings.Repeat(v, 20)+"\nshell "+v+"\n")
			d.unit("app.service", "X-Restart-Triggers="+d.file("X-Restart-Triggers-app", "hunter "+v)+"\n")
		}, []string{"etc /etc/key.pem changed secret", "etc /etc/users changed -shell one +shell two", "store X-Restart-Triggers-app changed app.service trigger", "rehashed app.service"}},
		{"large and binary", func(d *draft, v string, _ bool) {
			d.inEtc("binary", "\x00"+v)
			d.inEtc("large", strings.Repeat(v+"\n", 50_000))
			d.etc["etc/moved"] = "->" + d.file("moved-"+v, strings.Repeat("same\n", 50_000))
		}, []string{"etc /etc/binary changed binary", "etc /etc/large changed 200.0 kB large"}},
		{"links out of the closure", func(d *draft, v string, isNew bool) {
			d.etc["etc/link"] = "->/run/" + v
			if isNew {
				d.etc["etc/direct"], d.etc["etc/folder"] = "->"+outside+"/file", "->"+d.file("folder", "->"+outside)
				d.etc["etc/indirect"] = "->" + d.file("indirect", "->"+outside+"/file")
				d.etc["etc/stranger"] = "->" + newDraft(d.t, d.dir).file("stranger", "hunter2\n")
			}
		}, []string{
			"etc /etc/direct added a link to " + outside + "/file", "etc /etc/folder added a link to " + outside,
			"etc /etc/indirect added a link to " + outside + "/file",
			"etc /etc/link changed link /run/one → /run/two", "etc /etc/stranger added a link to /…-stranger",
		}},
		{"folders", func(d *draft, v string, isNew bool) {
			d.etc["etc/rules.d"] = "->" + d.path("rules", map[string]string{"a/1.rules": v + "\n", "2.rules": "same\n"})
			many := map[string]string{}
			for i := range 301 {
				many[fmt.Sprint(i)] = "same\n"
			}
			many["7"] = v + "\n"
			d.etc["etc/many"] = "->" + d.path("many", many)
		}, []string{"etc /etc/rules.d/a/1.rules changed -one +two", "etc /etc/many/7 changed -one +two"}},
		{"a web root", func(d *draft, v string, _ bool) {
			root := d.path("www", map[string]string{"index.html": v + "\n", "a -> b.css": "same\n", v + " -> .png": "\x00", "link": "->x -> " + v})
			d.unit("nginx.service", "ExecStart=nginx "+d.file("nginx.conf", "root "+root+";\n")+"\n")
		}, []string{
			"store www/index.html changed nginx.service -one +two", "store www/link changed nginx.service link x -> one → x -> two",
			"store www/one -> .png removed nginx.service binary", "store www/two -> .png added nginx.service binary", "rehashed nginx.service",
		}},
		{"a file beside the one that is named", func(d *draft, v string, _ bool) {
			d.inEtc("app", d.path("conf", map[string]string{"main": "include other\n", "other": v + "\n"})+"/main\n")
		}, []string{"store conf/other changed /etc/app -one +two", "rehashed /etc/app"}},
		{"the flake's source", func(d *draft, v string, _ bool) {
			d.inEtc("registry", d.path("source", map[string]string{"hosts/web.nix": "hunter " + v, "token": "hunter " + v}))
		}, []string{"store source/hosts/web.nix changed /etc/registry source", "store source/token changed /etc/registry source", "rehashed /etc/registry"}},
		{"two files that trade places", func(d *draft, v string, _ bool) {
			both := map[string]string{"one": d.file("conf", "one\n"), "two": d.file("conf", "two\n")}
			d.inEtc("app", both[v]+"\n")
		}, []string{"etc /etc/app changed now refers to another conf", "store conf changed /etc/app -one +two"}},
		{"two packages that trade places", func(d *draft, v string, _ bool) {
			both := map[string]string{"one": d.path("env-3", map[string]string{"bin/x": "a"}), "two": d.path("env-3", map[string]string{"bin/x": "b"})}
			d.inEtc("app", both["one"]+" "+both["two"]+" "+both[v]+"\n")
			d.programs["bin/x"] = "->" + both[v] + "/bin/x"
		}, []string{"etc /etc/app changed now refers to another env-3", "program x changed now refers to another env-3"}},
		{"sources, however they are reached", func(d *draft, v string, _ bool) {
			d.etc["etc/nixos"] = "->" + d.path("abc-source", map[string]string{"token": "hunter " + v})
			d.inEtc("app", d.file("web.nix", "hunter "+v))
		}, []string{"etc /etc/nixos/token changed source", "store web.nix changed /etc/app source", "rehashed /etc/app"}},
		{"credentials and triggers in any unit", func(d *draft, v string, _ bool) {
			d.inEtc("systemd/user/a.service", "SetCredential=same:hunter\nSetCredential=password:hunter \\\n"+v+"\nX-Restart-Triggers=hunter "+v+"\n")
		}, []string{"etc /etc/systemd/user/a.service changed -SetCredential=password:… -X-Restart-Triggers=… +SetCredential=password:… (changed) +X-Restart-Triggers=… (changed)"}},
		{"a file that only a package refers to", func(d *draft, v string, _ bool) {
			d.path("wrapper-"+map[string]string{"one": "1", "two": "2"}[v], map[string]string{"bin/x": d.file("init.lua", "hunter "+v)})
		}, []string{"store init.lua changed unread"}},
		{"a name with a number in it", func(d *draft, v string, _ bool) {
			d.activate = d.path("renew-2fa", map[string]string{"bin/renew": v + "\n"}) + "/bin/renew\n"
		}, []string{"store renew changed activation script -one +two"}},
		{"encrypted secrets", func(d *draft, v string, _ bool) {
			sops := "db:\n    password: ENC[AES256_GCM,data:" + v + "]\nsame: ENC[AES256_GCM,data:x]\n" + v + ": ENC[AES256_GCM,data:y]\nsops:\n    mac: ENC[AES256_GCM,data:" + v + "]\n"
			d.activate = d.file("token.age", "age-encryption.org/v1\n"+v) + " " + d.file("secrets.yaml", sops) + "\n"
		}, []string{"store secrets.yaml changed activation script db/password changed, one removed, two added encrypted", "store token.age changed activation script encrypted"}},
		{"programs", func(d *draft, v string, isNew bool) {
			jq := d.path("jq-1.8", map[string]string{"bin/jq": "\x00"})
			font := d.path("font-2", map[string]string{"share/font": "\x00"})
			d.programs["bin/hello"] = "->" + d.path("hello", map[string]string{"bin/hello": "echo " + v + "\n"}) + "/bin/hello"
			if isNew {
				d.programs["bin/jq"], d.programs["share/font"] = "->"+jq+"/bin/jq", "->"+font+"/share/font"
			} else {
				d.etc["etc/profiles/per-user/ann"] = "->" + d.path("user-environment", map[string]string{"bin": "->" + jq + "/bin"})
			}
		}, []string{"program hello changed -echo one +echo two", "package font added", "program jq added", "program jq removed for ann"}},
		{"links to documentation", func(d *draft, _ string, isNew bool) {
			manual := d.path("manual-1", map[string]string{"page": ""})
			for i := range 800 {
				d.programs[fmt.Sprint("share/man/", i)] = "->" + manual + "/page"
			}
			if isNew {
				d.programs["share/man/another"] = "->" + manual + "/page"
			}
		}, []string{"system sw changed links to other files of the installed packages"}},
		{"users and kernel parameters", func(d *draft, v string, _ bool) {
			d.activate = d.file("users-groups.json", strings.ReplaceAll(
				`{"groups":[{"name":"wheel","members":["V"]}],"users":[{"name":"V","uid":null},{"name":"ann","password":"hunter-V","shell":"/bin/V"}]}`, "V", v))
			d.top["kernel-params"] = "quiet " + map[string]string{"one": "", "two": "mitigations=off"}[v]
		}, []string{
			"store users-groups.json changed activation script secret", "system kernel-params changed -quiet  +quiet mitigations=off", "group wheel changed gains two loses one",
			"kernel-parameter mitigations=off added", "user ann changed password changed shell one → two", "user one removed", "user two added",
		}},
		{"JSON on one line", func(d *draft, v string, _ bool) {
			d.inEtc("app.json", `{"a":1,"b":{"c":"`+v+`"},"d":2}`)
		}, []string{`etc /etc/app.json changed -  "c": "one" +  "c": "two"`}},
		{"a home", func(d *draft, v string, _ bool) {
			d.top["home-files"] = "->" + d.path("home-manager-files", map[string]string{".config/git/config": "->" + d.file("hm_gitconfig", v+"\n")})
		}, []string{"home ~/.config/git/config changed -one +two"}},
		{"a specialisation", func(d *draft, v string, _ bool) {
			shared := "->" + d.inEtc("shared", v+"\n")
			etc := d.path("etc", map[string]string{"etc/shared": shared, "etc/key": "hunter " + v, "etc/key.mode": "0400", "etc/key.uid": "0"})
			d.top["specialisation/debug"] = "->" + d.path("nixos-system-web-debug", map[string]string{"etc": "->" + etc + "/etc"})
		}, []string{"etc /etc/shared changed -one +two", "specialisation debug: etc /etc/key changed private", "specialisation debug changed"}},
		{"sshd and the network", func(d *draft, v string, isNew bool) {
			triggers := d.file("X-Restart-Triggers-sshd", d.inEtc("ssh/sshd_config", "Port "+v+"\n"))
			d.unit("sshd.service", "[Unit]\nX-Restart-Triggers="+triggers+"\n")
			d.unit("firewall.service", "[Service]\nExecStart="+v+"\nX-ReloadIfChanged=true\n")
			d.unit("iwd.service", "[Unit]\nDescription="+v+"\n")
			d.unit("NetworkManager.service", "[Service]\nExecStart="+v+"\n")
			d.units["NetworkManager.service.d/overrides.conf"] = "->" + d.file("overrides", "[Service]\nX-RestartIfChanged=false\n")
			if !isNew {
				d.unit("dhcpcd.service", "Nice=1\n")
			}
		}, []string{
			"etc /etc/ssh/sshd_config changed sshd.service -Port one +Port two", "unit NetworkManager.service changed -ExecStart=one +ExecStart=two",
			"unit dhcpcd.service removed -Nice=1", "unit firewall.service changed -ExecStart=one +ExecStart=two", "unit iwd.service changed -Description=one +Description=two",
			"rehashed sshd.service", "{dhcpcd.service network stop}", "{firewall.service network reload}", "{sshd.service sshd restart}",
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			dir := storeDir(t)
			var both []files.System
			for i, v := range []string{"one", "two"} {
				d := newDraft(t, dir)
				tt.make(d, v, i == 1)
				both = append(both, d.system("26.05."+v))
			}
			for _, newStore := range []files.Store{Here{Dir: dir}, There{Host: localShell{}, Dir: dir}} {
				exchanges := 0
				both[0].Store, both[1].Store = There{Host: countingShell{&exchanges}, Dir: dir}, newStore
				changes, err := compareWithUnits(t, both[0], both[1])
				if err != nil || (exchanges > 2 && tt.name != "folders" && tt.name != "programs") || exchanges > 5 {
					t.Fatalf("%v after %d exchanges", err, exchanges)
				}
				if diff := cmp.Diff(tt.want, told(changes, dir)); diff != "" {
					t.Errorf("with %T (-want +got)\n%s", newStore, diff)
				}
			}
		})
	}
}

// withHugeFiles are two systems with a file that is only measured, and one that is read for its digest.
func withHugeFiles(t testing.TB) (before, after files.System) {
	dir := storeDir(t)
	var both []files.System
	for i := range int64(2) {
		d := newDraft(t, dir)
		for name, size := range map[string]int64{"huge": 8 << 30, "large": 32 << 20} {
			file := d.inEtc(name, fmt.Sprint(i))
			if err := os.Chmod(file, 0o644); err != nil {
				t.Fatal(err)
			}
			if err := os.Truncate(file, size); err != nil {
				t.Fatal(err)
			}
		}
		both = append(both, d.system("1"))
	}
	both[0].Store, both[1].Store = There{Host: localShell{}, Dir: dir}, Here{Dir: dir}
	return both[0], both[1]
}

func TestHugeFilesTakeNoMemory(t *testing.T) {
	before, after := withHugeFiles(t)
	var from, to runtime.MemStats
	runtime.ReadMemStats(&from)
	changes, err := files.Compare(t.Context(), before, after, nil)
	runtime.ReadMemStats(&to)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"etc /etc/large changed 33.6 MB large", "uncompared /etc/huge: too large, 8589.9 MB"}, told(changes, filepath.Dir(after.Toplevel))); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	if used := to.TotalAlloc - from.TotalAlloc; used > 8<<20 {
		t.Errorf("the comparison allocated %d bytes", used)
	}
}

func BenchmarkCompareHugeFiles(b *testing.B) {
	before, after := withHugeFiles(b)
	b.ReportAllocs()
	for b.Loop() {
		if _, err := files.Compare(b.Context(), before, after, nil); err != nil {
			b.Fatal(err)
		}
	}
}

// saying is a host with one answer to everything.
type saying string

func (s saying) Run(_ context.Context, script remote.Script) error {
	_, err := fmt.Fprint(script.Output, "cat\n", base64.StdEncoding.EncodeToString([]byte(s)))
	return err
}

func TestBrokenAnswersAboutFiles(t *testing.T) {
	for _, answer := range []string{"", "/a\n", "/a\ntext 5 /a\ntexts\nabc", "/a\ntext 1 /a\ntexts\nabc", "/a\ntext -1 /a\ntexts\n", "/a\x00f name"} {
		store := There{Host: saying(answer), Dir: "/nix/store"}
		_, readErr := store.Read(t.Context(), []string{"/a"}, files.MostText)
		if _, listErr := store.List(t.Context(), []files.Folder{{Path: "/a"}}); readErr == nil || listErr == nil {
			t.Errorf("%q: errors %v and %v", answer, readErr, listErr)
		}
	}
}
