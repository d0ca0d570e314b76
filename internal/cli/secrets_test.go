package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// desk is where somebody edits secrets.
type desk struct {
	t          *testing.T
	dir        string
	recipients vault.Recipients
	stderr     bytes.Buffer
}

func newDesk(t *testing.T) *desk {
	//lint:ignore SA1019 most users have such keys
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	d := &desk{t: t, dir: t.TempDir(), recipients: vault.Recipients{key.Recipient()}}
	if err := os.WriteFile(filepath.Join(d.dir, "keys"), []byte(key.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return d
}

func (d *desk) audience() audience { return audience{".#nodes", d.recipients} }

func (d *desk) process(editor string) Process {
	d.stderr.Reset()
	return Process{
		Dir: d.dir, Stdout: &d.stderr, Stderr: &d.stderr, Stdin: strings.NewReader("from stdin"),
		Env: []string{"PATH=" + os.Getenv("PATH"), "HOME=" + d.dir, "DEPLOY_SSH_AGE_KEY_FILE=keys", "EDITOR=" + editor, "DIR=" + d.dir, "TMPDIR=" + d.dir},
	}
}

// text is the secret of a file.
func (d *desk) text(name string) string {
	d.t.Helper()
	file, err := vault.OpenFile(vault.NewKeys(d.t.Context(), d.process("").local()), name)
	if err != nil {
		d.t.Fatal(err)
	}
	return file.Text.Reveal()
}

func (d *desk) left() []string {
	var all []string
	for _, dir := range memoryDirs(func(string) string { return "" }) {
		found, _ := filepath.Glob(filepath.Join(dir, "deploy-ssh.*", "edit", "*"))
		all = append(all, found...)
	}
	return all
}

func TestEditSecret(t *testing.T) {
	const first = "one\ntwo\n"
	for _, tt := range []struct {
		name, editor, before string
		want                 string // the secret afterwards
		says                 string
	}{
		{"a new file", `printf '%s' "hunter2" >`, "", "hunter2", "wrote db.age, which 1 recipient of .#nodes can read"},
		{"a line end of the editor", `echo hunter2 >`, "", "hunter2\n", "ends with a newline"},
		{"arguments and quotes", `sh -c 'echo "three  four" >>"$1"' --wait`, first, first + "three  four\n", "wrote db.age"},
		{"unchanged", "cat", first, first, "db.age is unchanged"},
		{"an editor that replaces the file", `sh -c 'cp "$1" "$1~"; echo new >"$1.new"; mv "$1.new" "$1"' x`, first, "new\n", "wrote db.age"},
		{"only the editor's line end is new", `echo >>`, "hunter2", "hunter2", "db.age is unchanged"},
		{"an editor that fails", `sh -c 'echo new >"$1"; exit 3' x`, first, first, "exit status 3; nothing was changed"},
		{"an editor that isn't there", "no-such-editor", first, first, "nothing was changed"},
		{"a removed text", "rm", first, first, "nothing was changed"},
		{"an emptied text", "cp /dev/null", first, first, "the content is empty, so db.age was not written"},
		{"two at once", `sh -c 'cp "$DIR/other.age" "$DIR/db.age"; echo new >"$1"' x`, first, "other", "somebody else has changed it meanwhile; your text is encrypted in"},
		{"private", `sh -c 'ls -ld "$1" "$(dirname "$1")" "$(dirname "$(dirname "$1")")" | cut -c -10 >"$1".modes; mv "$1".modes "$1"' x`, first, "drwx------\ndrwx------\n-rw-------\n", "wrote"},
		{"no core dumps", `A=b sh -c 'ulimit -c >"$1"' x`, first, "0\n", "wrote"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			d := newDesk(t)
			for name, text := range map[string]string{"db.age": tt.before, "other.age": "other"} {
				p := d.process("")
				p.Stdin = strings.NewReader(text)
				if text != "" {
					if err := editSecret(t.Context(), p, name, d.audience(), true); err != nil {
						t.Fatal(err)
					}
				}
			}
			p := d.process(tt.editor)
			if err := editSecret(t.Context(), p, "db.age", d.audience(), false); err != nil {
				d.stderr.WriteString(err.Error())
			}
			said := d.stderr.String()
			if !strings.Contains(said, tt.says) || strings.Contains(said, "hunter") {
				t.Errorf("it said %q, want %q", said, tt.says)
			}
			if got := d.text("db.age"); got != tt.want {
				t.Errorf("the secret is %q, want %q", got, tt.want)
			}
			if left := d.left(); left != nil {
				t.Errorf("left in memory: %s", left)
			}
		})
	}
}

func TestKeyOfSopsIsHidden(t *testing.T) {
	//lint:ignore SA1019 most users have such keys
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	Run(t.Context(), Process{Args: []string{"apply", "--goal", key.String()}, Env: []string{"SOPS_AGE_KEY=" + key.String()}, Stdout: &out, Stderr: &out})
	if said := out.String(); !strings.Contains(said, "AGE-SECRET-KEY-1xxxxx") {
		t.Errorf("it said %q", said)
	}
}

// A signal ends the editor, and the text goes away.
func TestEditInterrupted(t *testing.T) {
	d := newDesk(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	started := filepath.Join(d.dir, "started")
	var waiting conc.WaitGroup
	defer waiting.Wait()
	waiting.Go(func() {
		for ctx.Err() == nil {
			if _, err := os.Stat(started); err == nil {
				cancel()
			}
			time.Sleep(time.Millisecond)
		}
	})
	err := editSecret(ctx, d.process(`sh -c 'echo hunter2 >"$1"; touch "$DIR/started"; exec sleep 100' x`), "db.age", d.audience(), false)
	if err == nil || d.left() != nil {
		t.Errorf("error %v; left in memory: %s", err, d.left())
	}
	if _, err := os.Stat(filepath.Join(d.dir, "db.age")); err == nil {
		t.Error("an interrupted edit wrote the file")
	}
}

// Ctrl-\ reaches the editor and this process. It ends only the editor.
func TestEditQuit(t *testing.T) {
	d := newDesk(t)
	err := editSecret(t.Context(), d.process(`sh -c 'echo hunter2 >"$1"; kill -QUIT $PPID; sleep 0.2; exit 131' x`), "db.age", d.audience(), false)
	if err == nil || d.left() != nil {
		t.Errorf("error %v; left in memory: %s", err, d.left())
	}
}

// Nobody locks themselves out, and no work is lost because the file can't be written.
func TestRefusedEdits(t *testing.T) {
	d := newDesk(t)
	//lint:ignore SA1019 most users have such keys
	other, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, file, says string
		recipients       vault.Recipients
	}{
		{"not a recipient", "db.age", "none of the map's recipients is you", vault.Recipients{other.Recipient()}},
		{"below a file", "plain/db.age", "plain", d.recipients},
		{"in the store", "/nix/store/00000000000000000000000000000000-x/db.age", "is a copy in the Nix store", d.recipients},
		{"plain text", "plain", "not an age file; if it is the plain text", d.recipients},
	} {
		if err := os.WriteFile(filepath.Join(d.dir, "plain"), []byte("hunter2"), 0o600); err != nil {
			t.Fatal(err)
		}
		err := editSecret(t.Context(), d.process(`touch "$DIR/started"; cat`), tt.file, audience{recipients: tt.recipients}, false)
		if err == nil || !strings.Contains(err.Error(), tt.says) || strings.Contains(err.Error(), "hunter") {
			t.Errorf("%s: %v", tt.name, err)
		}
		if _, err := os.Stat(filepath.Join(d.dir, "started")); err == nil {
			t.Errorf("%s: the editor started", tt.name)
		}
	}
}

func TestRekey(t *testing.T) {
	tooltest.NeedEvenIfShort(t, "git")
	d, colleague := newDesk(t), newDesk(t)
	git := exec.Command("git", "init", "-q", d.dir)
	if out, err := git.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if err := editSecret(t.Context(), d.process(""), "db.age", d.audience(), true); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(d.stderr.String(), "git add db.age") {
		t.Errorf("no word of git add: %s", &d.stderr)
	}
	both := audience{".#team", append(d.recipients, colleague.recipients...)}
	if err := rekey(t.Context(), d.process(""), []string{"db.age", "none.age"}, both); err == nil || !strings.Contains(err.Error(), "none.age: no such file") {
		t.Errorf("a missing file: %v", err)
	}
	if err := os.WriteFile(filepath.Join(d.dir, "empty.age"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := rekey(t.Context(), d.process(""), []string{"empty.age"}, both); err == nil || !strings.Contains(err.Error(), "empty.age is empty") {
		t.Errorf("an empty file: %v", err)
	}
	if err := rekey(t.Context(), d.process(""), []string{"db.age"}, both); err != nil || !strings.Contains(d.stderr.String(), "for 2 recipients of .#team") {
		t.Fatalf("%v: %s", err, &d.stderr)
	}
	text, err := os.ReadFile(filepath.Join(d.dir, "db.age"))
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(colleague.dir, "db.age"), text, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := colleague.text("db.age"); got != "from stdin" {
		t.Errorf("the colleague reads %q", got)
	}
}

// A colleague can commit a file of any name, and a glob can make an argument of it.
func TestNoFileChoosesTheRecipients(t *testing.T) {
	for _, tt := range []struct{ committed, line, want string }{
		{"a.age", "a.age", "[a.age] .#nodes []"},
		{"a.age", "a.age b.age ../x#fleet", "[a.age b.age] ../x#fleet []"},
		{"a.age", "a.age .#n -- --impure --x", "[a.age] .#n [--impure --x]"},
		{"a.age", "a.age -- --override-input x#", "[a.age] .#nodes [--override-input x#]"},
		{"a.age", "a.age .#prod .#test", `expected one node map, got ".#prod" and ".#test"`},
		{".#prod", "a.age .#prod", `".#prod" has a #`},
		{"evil#x.age", "a.age evil#x.age", `"evil#x.age" has a #`},
		{"a.age", "a.age " + strings.Repeat("deep/", 1000) + "evil#x.age", "can also be a file here"},
		{"--", "a.age -- --file evil", `"--" is a file here`},
	} {
		d := newDesk(t)
		cmd := newSecretsRekey(d.process(""))
		if err := errors.Join(os.WriteFile(filepath.Join(d.dir, tt.committed), nil, 0o600), cmd.ParseFlags(strings.Fields(tt.line))); err != nil {
			t.Fatal(err)
		}
		files, request, err := filesAndMap(cmd, d.process(""), cmd.Flags().Args())
		got := fmt.Sprint(files, " ", request.Ref, " ", request.Args)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%.80s: %s, want %s", tt.line, got, tt.want)
		}
	}
}

func TestNoFilePassesForAFlag(t *testing.T) {
	for line, want := range map[string]int{"secrets rekey a.age -h": 2, "secrets edit -h": 2, "secrets rekey --help": 0, "apply -h": 0} {
		var out strings.Builder
		p := Process{Args: strings.Fields(line), Dir: t.TempDir(), Stdout: &out, Stderr: &out}
		if err := os.WriteFile(p.path("-h"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if got := Run(t.Context(), p); got != want || strings.Contains(out.String(), "rename the file") != (want != 0) {
			t.Errorf("%s: exit code %d, want %d:\n%s", line, got, want, &out)
		}
	}
}

// A colleague can commit links and large files among the secrets.
func TestRekeyFollowsNoLinkOut(t *testing.T) {
	tooltest.Linux(t, "it makes a path of 4,080 bytes")
	d := newDesk(t)
	for _, name := range []string{"other/prod.age", "mine/db.age"} {
		if err := editSecret(t.Context(), d.process(""), name, d.audience(), true); err != nil {
			t.Fatal(err)
		}
	}
	lay := exec.CommandContext(t.Context(), "sh", "-ec", `ln -s mine alias; cd mine; touch flake.nix ../other/flake.nix; ln -s db.age same.age
		ln -s ../other/prod.age out.age; ln -s out.age chain.age; ln -s ../other folder; ln -s /dev/zero zero.age; mkfifo pipe.age; truncate -s 1G large.age
		cd ..; mkdir -p repo/.git repo/prod; touch repo/prod/flake.nix; cp mine/db.age repo; ln -s ../db.age repo/prod; ln -s ../mine repo/here; ln -s .git repo/git
		mkdir -p repo/nested/.git; cp mine/db.age repo/nested; ln -s nested/db.age repo/nested.age
		mkdir -p repo/hg/.hg repo/jj/.jj repo/bare/objects; touch repo/bare/HEAD; for r in hg jj bare; do cp mine/db.age repo/$r; ln -s $r/db.age repo/$r.age; done
		cd repo; for _ in $(seq 16); do deep=$deep$(printf %0254d 0)/ up=../$up; done; mkdir -p $deep; ln -s $up../other ${deep}l; ln -s ${deep}l deep; ln -s ../gone gone.age`)
	lay.Dir = d.dir
	if out, err := lay.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var long bytes.Buffer
	if w, err := age.Encrypt(&long, d.recipients...); err == nil {
		_, _ = w.Write(make([]byte, 1<<20+2))
		_ = w.Close()
	}
	if err := os.WriteFile(d.dir+"/mine/long.age", long.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := editSecret(t.Context(), d.process(""), "alias/more/new.age", d.audience(), true); err != nil {
		t.Errorf("a new file behind the user's own link: %v", err)
	}
	linked := d.process("")
	linked.Dir, linked.Env = d.dir+"/repo/here", append(linked.Env, "DEPLOY_SSH_AGE_KEY_FILE="+d.dir+"/keys")
	if err := rekey(t.Context(), linked, []string{"db.age"}, d.audience()); err != nil {
		t.Errorf("in a linked working directory: %v", err)
	}
	for name, says := range map[string]string{
		"mine/same.age": "", "alias/db.age": "", "other/prod.age": "", "repo/prod/db.age": "", "mine/long.age": "long.age: it has 1048578 bytes, but the limit for a secret",
		"mine/out.age": "leads out of", "alias/chain.age": "leads out of", "mine/folder/prod.age": "leads out of", "mine/folder/new.age": "leads out of",
		"repo/deep/prod.age": "name too long", "repo/deep/new.age": "name too long", "repo/gone.age": "following the links",
		"repo/here/../db.age": "is ambiguous", "repo/here/more/../../db.age": "is ambiguous", "repo/prod/../db.age": "", "alias/more/../db.age": "",
		"repo/nested.age": "leads out of", "repo/nested/db.age": "",
		"repo/hg.age": "leads out of", "repo/jj.age": "leads out of", "repo/bare.age": "leads out of", "repo/hg/db.age": "",
		"repo/git/new.age": "leads out of", "mine/zero.age": "leads out of", "mine/pipe.age": "not a regular file", "mine/large.age": "it has 1073741824 bytes, but the limit for an encrypted secret is 2 MiB",
	} {
		_, err := vault.OpenFile(vault.NewKeys(d.t.Context(), d.process("").local()), name)
		if (err == nil) != (says == "") || err != nil && !strings.Contains(err.Error(), says) {
			t.Errorf("%s: %v, want %q", name, err, says)
		}
	}
}

// A merge brings a link while the editor is open.
func TestEditFollowsNoNewLink(t *testing.T) {
	for _, name := range []string{"repo/secrets/new.age", "repo/secrets/deep/new.age"} {
		d := newDesk(t)
		open := t.TempDir()
		if err := errors.Join(os.MkdirAll(d.dir+"/repo/.git", 0o700), os.Mkdir(d.dir+"/outside", 0o700), os.Chmod(open, 0o777)); err != nil {
			t.Fatal(err)
		}
		p := d.process(`sh -c 'ln -s ../outside repo/secrets; printf new >"$1"' x`)
		p.Env[len(p.Env)-1] = "TMPDIR=" + open
		err := editSecret(t.Context(), p, name, d.audience(), false)
		if made, _ := os.ReadDir(d.dir + "/outside"); err == nil || len(made) > 0 {
			t.Fatalf("%s: %v; outside the checkout: %v", name, err, made)
		}
		_, rescued, found := strings.Cut(err.Error(), "deploy-ssh secrets edit ")
		if !found || strings.HasPrefix(rescued, open) || d.text(rescued) != "new" {
			t.Errorf("%s: the text is in no safe place: %v", name, err)
		}
		_ = os.Remove(rescued)
	}
}

// Each user who can read a folder can lock it.
func TestEditInALockedFolder(t *testing.T) {
	d := newDesk(t)
	dir, err := os.Open(d.dir)
	if err == nil {
		err = syscall.Flock(int(dir.Fd()), syscall.LOCK_SH)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = dir.Close() }()
	release := time.AfterFunc(time.Minute, func() { _ = dir.Close() })
	err = editSecret(t.Context(), d.process(""), "db.age", d.audience(), true)
	if held := release.Stop(); err != nil || !held || d.text("db.age") != "from stdin" {
		t.Errorf("%v; ended while the lock was held: %t", err, held)
	}
	file, err := vault.OpenFile(vault.NewKeys(d.t.Context(), d.process("").local()), "new.age")
	if err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(200*time.Millisecond, func() { _, _ = os.Symlink("gone", d.dir+"/new.age"), dir.Close() })
	if file.Write(redact.New("new"), d.recipients) == nil {
		t.Error("it wrote, although the lock's holder had changed the path")
	}
}
