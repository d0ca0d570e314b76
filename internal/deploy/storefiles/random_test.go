package storefiles

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// hide puts a store path behind a random chain of files, folders and links, and returns a path that leads to it.
func hide(d *draft, random *rand.Rand, file string) string {
	for range random.IntN(4) {
		switch name := []string{"config", "start.sh", "dir"}[random.IntN(3)]; random.IntN(4) { // names repeat, as in real systems
		case 0:
			file = d.file(name, "include "+file+"\n")
		case 1:
			file = d.path(name, map[string]string{"bin/run": "exec " + file + "\n"}) + "/bin/run"
		case 2:
			file = d.file(name, "root "+d.path("folder", map[string]string{"a/b": "see " + file + "\n", "c": "same\n"})+";\n")
		default:
			file = d.file(name, "\x00"+file+"\x00")
		}
	}
	return file
}

// randomSystem has 30 things in random places. The seed decides what and where they are, and edited which of them differ.
func randomSystem(d *draft, seed uint64, edited []bool, libc string) files.System {
	d.container("box", "box", func(d *draft) { randomThings(d, seed, edited, libc, 2) })
	d.specialisation("debug", func(d *draft) {
		d.container("box", "box", func(d *draft) { randomThings(d, seed, edited, libc, 2) })
		randomThings(d, seed, edited, libc, 0, 1)
	})
	randomThings(d, seed, edited, libc, 0)
	return d.system("26.05")
}

// thingScopes are the systems that the things belong to in turn. The specialisation also has the host's.
var thingScopes = []string{"", "specialisation debug", "container box"}

// randomThings adds the things of some of the [thingScopes].
func randomThings(d *draft, seed uint64, edited []bool, libc string, scopes ...int) {
	library := d.path("glibc-2.40", map[string]string{"lib": strings.Repeat(libc, 20_000)})
	var users, parameters []string
	for i, isEdited := range edited {
		if !slices.Contains(scopes, i%len(thingScopes)) {
			continue
		}
		random := rand.New(rand.NewPCG(seed, uint64(i)))
		name, value := fmt.Sprintf("thing%02d", i), fmt.Sprint(i, " ", isEdited, "\n")
		text := value + library + "\n"
		file := ""
		switch random.IntN(13) {
		case 0:
			d.inEtc(name, text)
		case 1:
			d.unit(name+".service", text)
		case 2:
			d.programs["bin/"+name] = "->" + d.path(name, map[string]string{"bin/" + name: text}) + "/bin/" + name
		case 3:
			if tool := d.path("tool-1."+fmt.Sprint(i), map[string]string{"bin/" + name: ""}); isEdited {
				d.programs["bin/"+name] = "->" + tool + "/bin/" + name
			}
		case 4:
			users = append(users, fmt.Sprintf(`{"name":%q,"home":%q}`, name, value))
		case 5:
			parameters = append(parameters, fmt.Sprint(name, "=", isEdited))
		case 6:
			file = d.file(name+".age", "age-encryption.org/v1\n"+value)
		case 7:
			file = d.file(name, "\x00"+text)
		case 8:
			file = d.path("www", map[string]string{"pages/" + name: text, "index": name})
		case 9:
			file = d.file(name, strings.Repeat(value, 30_000))
		case 10:
			d.inEtc("systemd/user/"+name+".service", text)
		case 11:
			d.etc["etc/loop"+fmt.Sprint(i)] = "->" + d.selfLinked("loop", map[string]string{name: text})
		default:
			file = d.file(name, text)
		}
		if file == "" {
			continue
		}
		switch file = hide(d, random, file); random.IntN(5) {
		case 0:
			d.inEtc(fmt.Sprint("user", i), file+"\n")
		case 1:
			d.unit(fmt.Sprint("user", i, ".service"), "ExecStart="+file+"\n")
		case 2:
			d.activate += file + "\n"
		case 3:
			d.top[fmt.Sprint("extra", i)] = file
		default: // only something that is never opened refers to it
		}
	}
	d.activate += d.file("users-groups.json", `{"users":[`+strings.Join(users, ",")+`]}`) + "\n"
	d.top["kernel-params"] = strings.Join(parameters, " ")
}

// Whatever is edited, and however it is reached, the comparison names it, in the system that it belongs to. It names nothing else, also if all hashes change.
func TestRandomEditsAreNamed(t *testing.T) {
	first := tooltest.Seed(t)
	for seed := first; seed < first+tooltest.Cases(25); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			dir, random := storeDir(t), rand.New(rand.NewPCG(seed, 1))
			edited := make([]bool, 30)
			for range 1 + random.IntN(8) {
				edited[random.IntN(len(edited))] = true
			}
			before := randomSystem(newDraft(t, dir), seed, make([]bool, len(edited)), "a")
			after := randomSystem(newDraft(t, dir), seed, edited, []string{"a", "b"}[seed%2])
			before.Store, after.Store = There{Host: localShell{}, Dir: dir}, Here{Dir: dir}
			c, err := files.Compare(t.Context(), before, after, packages.Diff(before.Closure, after.Closure).Changed)
			if err != nil {
				t.Fatal(err)
			}
			var names []string
			for _, change := range c.Changes.Changed {
				names = append(names, change.Name+" in "+change.Scope)
			}
			for _, item := range c.Changes.Items {
				names = append(names, item.Name+" in "+item.Scope)
			}
			for i, want := range edited {
				name := fmt.Sprintf("thing%02d", i)
				for _, n := range names {
					// It is unknown whose a file is that nothing visible refers to.
					unreached := slices.ContainsFunc(c.Changes.Changed, func(f files.Change) bool { return f.Name+" in " == n && f.Kind == files.Referred && f.UsedBy == nil })
					if strings.Contains(n, name) && !strings.HasSuffix(n, " in "+thingScopes[i%len(thingScopes)]) && !unreached {
						t.Errorf("%s is not in its own system:\n%s", n, strings.Join(told(c, dir), "\n"))
					}
				}
				if got := slices.ContainsFunc(names, func(n string) bool { return strings.Contains(n, name) }); got != want {
					t.Errorf("%s: named %v, edited %v:\n%s", name, got, want, strings.Join(told(c, dir), "\n"))
				}
			}
		})
	}
}

func TestAFolderWithTooManyFilesIsNotCompared(t *testing.T) {
	if tooltest.Quick(t) {
		t.Skip("it makes many files")
	}
	dir := storeDir(t)
	var both []files.System
	for i, count := range []int{1, files.MostEntries} {
		d, content := newDraft(t, dir), map[string]string{}
		for k := range count {
			content[fmt.Sprint(k)] = ""
		}
		d.inEtc("site", d.path("www", content))
		d.inEtc("other", fmt.Sprintln(i))
		both = append(both, d.system("1"))
	}
	for i := range 2 {
		before, after := both[i], both[1-i]
		before.Store, after.Store = There{Host: localShell{}, Dir: dir}, Here{Dir: dir}
		c, err := files.Compare(t.Context(), before, after, nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := told(c, dir); len(got) != 3 || !strings.HasPrefix(got[0], "etc /etc/other changed") || got[1] != "uncompared www: more than 20000 files" {
			t.Errorf("%q", got)
		}
	}
}
