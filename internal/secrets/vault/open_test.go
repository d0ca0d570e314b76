package vault

import (
	"bytes"
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"filippo.io/age/armor"
	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
)

// place is a deployer with a home.
type place struct {
	t     *testing.T
	home  string
	local child.Local
}

func newPlace(t *testing.T) place {
	home := t.TempDir()
	return place{t, home, child.Local{Dir: home, Env: []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home}}}
}

func (p place) write(name, text string) string {
	p.t.Helper()
	path := filepath.Join(p.home, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		p.t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		p.t.Fatal(err)
	}
	return path
}

func encrypted(t *testing.T, text string, armored bool, recipients ...age.Recipient) string {
	t.Helper()
	var out bytes.Buffer
	to := nopCloser{&out}
	var from = []interface{ Close() error }{}
	var w interface {
		Write([]byte) (int, error)
		Close() error
	} = to
	if armored {
		w = armor.NewWriter(&out)
		from = append(from, w)
	}
	plain, err := age.Encrypt(w, recipients...)
	if err != nil {
		t.Fatal(err)
	}
	_, _ = plain.Write([]byte(text))
	for _, c := range append([]interface{ Close() error }{plain}, from...) {
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
	}
	return out.String()
}

type nopCloser struct{ *bytes.Buffer }

func (nopCloser) Close() error { return nil }

func newKey(t *testing.T) *age.X25519Identity {
	t.Helper()
	//lint:ignore SA1019 most users have such keys
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	return key
}

// newSSHKey returns the file of an ssh key, and its recipient.
func newSSHKey(t *testing.T, passphrase string) (string, age.Recipient) {
	t.Helper()
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	var block *pem.Block
	if passphrase == "" {
		block, err = ssh.MarshalPrivateKey(crypto.PrivateKey(private), "")
	} else {
		block, err = ssh.MarshalPrivateKeyWithPassphrase(crypto.PrivateKey(private), "", []byte(passphrase))
	}
	if err != nil {
		t.Fatal(err)
	}
	key, err := ssh.NewPublicKey(public)
	if err != nil {
		t.Fatal(err)
	}
	//lint:ignore SA1019 most users have such keys
	recipient, err := agessh.NewEd25519Recipient(key)
	if err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(block)), recipient
}

const text = "hunter2 is\nthe password\n\n"

func node(name string, source nodemap.Source) nodemap.Node {
	return nodemap.Node{Name: name, Secrets: map[string]nodemap.Secret{"db": {Source: source}}}
}

func TestOpen(t *testing.T) {
	mine, other := newKey(t), newKey(t)
	sshKey, forSSH := newSSHKey(t, "")
	lockedKey, forLocked := newSSHKey(t, "open sesame")
	passphrase, err := age.NewScryptRecipient("x")
	if err != nil {
		t.Fatal(err)
	}
	passphrase.SetWorkFactor(1)
	keys := "# created: today\r\n# public key: age1…\r\n\r\n" + other.String() + "\r\n" + mine.String() + "\r\n"
	const keysFile = ".config/sops/age/keys.txt"
	ageFile := func(text string) map[string]string { return map[string]string{"x.age": text} }
	with := func(files map[string]string, name, text string) map[string]string { files[name] = text; return files }
	forMine := func() map[string]string { return ageFile(encrypted(t, text, false, mine.Recipient())) }
	x := nodemap.Source{Age: "x.age"}
	plain, plainFile := func(text string) map[string]string { return map[string]string{"plain": text} }, nodemap.Source{File: "plain"}
	sh := func(script string) nodemap.Source { return nodemap.Source{Command: []string{"sh", "-c", script}} }

	for _, tt := range []struct {
		name   string
		files  map[string]string
		source nodemap.Source
		env    string
		// err is what the error says; empty for none.
		err string
	}{
		{"several keys, comments and CRLF", with(ageFile(encrypted(t, text, false, newKey(t).Recipient(), mine.Recipient())), keysFile, keys), x, "", ""},
		{"armored", with(ageFile(encrypted(t, text, true, mine.Recipient())), keysFile, keys), x, "", ""},
		{"armored on Windows", with(ageFile("\n"+strings.ReplaceAll(encrypted(t, text, true, mine.Recipient()), "\n", "\r\n")), keysFile, keys), x, "", ""},
		{"an ssh key", with(ageFile(encrypted(t, text, false, forSSH)), ".ssh/id_ed25519", sshKey), x, "", ""},
		{"an ssh key elsewhere", with(ageFile(encrypted(t, text, false, forSSH)), "my key", sshKey), x, "DEPLOY_SSH_AGE_KEY_FILE=my key", ""},
		{"a locked key that isn't needed", with(with(ageFile(encrypted(t, text, false, mine.Recipient(), forLocked)), ".ssh/id_ed25519", lockedKey), keysFile, keys), x, "", ""},
		{"a locked key", with(with(ageFile(encrypted(t, text, false, forLocked)), ".ssh/id_ed25519", lockedKey), keysFile, keys), x, "", "id_ed25519 opens it, but has a passphrase"},
		{"no key at all", ageFile(encrypted(t, text, false, mine.Recipient())), x, "", "you have no key to open it"},
		{"the wrong key", with(ageFile(encrypted(t, text, false, mine.Recipient())), keysFile, other.String()), x, "", "none of your keys opens it (HOME/.config/sops/age/keys.txt)"},
		{"a key of a plugin", with(ageFile(encrypted(t, text, false, mine.Recipient())), keysFile, "AGE-PLUGIN-YUBIKEY-1QYQSQQ\n"), x, "", "line 1 of HOME/.config/sops/age/keys.txt needs the program age-plugin-yubikey"},
		{"no key file where one is named", ageFile(encrypted(t, text, false, mine.Recipient())), x, "DEPLOY_SSH_AGE_KEY_FILE=/nowhere", "DEPLOY_SSH_AGE_KEY_FILE: open /nowhere: no such file"},
		{"a damaged key", with(ageFile(encrypted(t, text, false, mine.Recipient())), "k", "\nAGE-SECRET-KEY-1HUNTER2"), x, "DEPLOY_SSH_AGE_KEY_FILE=k", "line 2 of HOME/k is no private key"},
		{"an endless key file", forMine(), x, "DEPLOY_SSH_AGE_KEY_FILE=/dev/zero", "the limit for a secret is 1 MiB"},
		{"sops: an endless command", forMine(), x, "SOPS_AGE_KEY_CMD=yes hunter2", "the limit for a secret is 1 MiB"},
		{"sops: keys in a line", forMine(), x, "SOPS_AGE_KEY=# mine\n" + other.String() + " " + mine.String(), ""},
		{"sops: a file", with(forMine(), "k", keys), x, "SOPS_AGE_KEY_FILE=k", ""},
		{"sops: a command", with(forMine(), "my $k", keys), x, `SOPS_AGE_KEY_CMD=cat "my $k"`, ""},
		{"sops: an ssh key", with(ageFile(encrypted(t, text, false, forSSH)), "k", sshKey), x, "SOPS_AGE_SSH_PRIVATE_KEY_FILE=k", ""},
		{"sops: an ssh key of a command", with(ageFile(encrypted(t, text, false, forSSH)), "k", sshKey), x, "SOPS_AGE_SSH_PRIVATE_KEY_CMD=cat k", ""},
		{"sops: a missing file that isn't needed", with(forMine(), keysFile, keys), x, "SOPS_AGE_KEY_FILE=/nowhere", ""},
		{"sops: the wrong key", forMine(), x, "SOPS_AGE_KEY=" + other.String(), "none of your keys opens it ($SOPS_AGE_KEY)"},
		{"sops: a damaged key", forMine(), x, "SOPS_AGE_KEY=AGE-SECRET-KEY-1HUNTER2", "line 1 of $SOPS_AGE_KEY is no private key"},
		{"sops: a key for a file", forMine(), x, "SOPS_AGE_KEY_FILE=AGE-SECRET-KEY-1HUNTER2", "$SOPS_AGE_KEY_FILE gives no key: no such file"},
		{"sops: a key for a command", forMine(), x, "SOPS_AGE_KEY_CMD=AGE-SECRET-KEY-1HUNTER2", "its first word is no program"},
		{"sops: a command that fails", forMine(), x, "SOPS_AGE_KEY_CMD=sh -c 'echo hunter2 >&2; exit 3'", "$SOPS_AGE_KEY_CMD gives no key: it ended with exit code 3"},
		{"sops: a command of the map gets the keys", nil, sh(`printf %s "$SOPS_AGE_KEY"`), "SOPS_AGE_KEY=" + text, ""},
		{"an encrypted key file", with(ageFile(encrypted(t, text, false, mine.Recipient())), "k", encrypted(t, mine.String(), true, passphrase)), x, "DEPLOY_SSH_AGE_KEY_FILE=k", "k is encrypted with a passphrase"},
		{"a passphrase", with(ageFile(encrypted(t, text, false, passphrase)), keysFile, keys), x, "", "it is encrypted with a passphrase"},
		{"cut off", with(ageFile(encrypted(t, text, false, mine.Recipient())[:210]), keysFile, keys), x, "", "it is damaged"},
		{"plain text as age", ageFile("hunter2\n"), x, "", "not an age file; if it is the plain text"},
		{"sops as age", ageFile("{\"db\": \"ENC[AES256_GCM,data:x]\"}"), x, "", `one of sops; write command = [ "sops"`},
		{"an empty file", ageFile(""), x, "", "deploy-ssh secrets edit x.age"},
		{"an empty secret", with(ageFile(encrypted(t, "", false, mine.Recipient())), keysFile, keys), x, "", "the secret is empty"},
		{"no file", nil, x, "", "no such file"},
		{"a folder", nil, nodemap.Source{Age: "."}, "", "is a directory"},

		{"a command", nil, sh("printf 'hunter2 is\nthe password\n\n'; echo noise >&2"), "", ""},
		{"prints nothing", nil, sh("true"), "", "the secret is empty"},
		{"prints only a line's end", nil, sh("echo"), "", "the secret is empty"},
		{"fails with the secret in its words", nil, sh("echo hunter2; echo 'bad: hunter2' >&2; exit 3"), "", "exit code 3"},
		{"asks", nil, sh("read answer </dev/tty && echo hunter2"), "", "unlock it first"},
		{"reads its input", nil, sh("read answer; echo hunter2 >&2; exit 1"), "", "exit code 1"},
		{"hangs", nil, sh("echo hunter2; exec sleep 100"), "", "took longer than 2s"},
		{"keeps printing", nil, sh("while :; do yes hunter2; done"), "", "the limit for a secret is 1 MiB"},
		{"is not there", nil, nodemap.Source{Command: []string{"no-such-program", "x"}}, "", "no program no-such-program"},

		{"a file", map[string]string{"plain": text}, nodemap.Source{File: "plain"}, "", ""},
		{"an encrypted file as plain text", ageFile(encrypted(t, text, false, mine.Recipient())), nodemap.Source{File: "x.age"}, "", "write age instead of file"},
		{"YAML of sops", plain("a: " + bySops + "\nsops:\n    mac: " + bySops), plainFile, "", `"sops" "--decrypt"`},
		{"JSON of sops", plain(`{"data": "` + bySops + `", "sops": {"mac": "` + bySops + `"}}`), plainFile, "", "encrypted with sops"},
		{"dotenv of sops", plain("A=" + bySops + "\nsops_mac=" + bySops), plainFile, "", "encrypted with sops"},
		{"INI of sops", plain("[sops]\nmac      = " + bySops), plainFile, "", "encrypted with sops"},
		{"a locked git-crypt file", map[string]string{"plain": locked}, nodemap.Source{File: "plain"}, "", "git-crypt unlock"},
		{"a key file of colmena that sops has encrypted", map[string]string{"plain": "sops_mac=" + bySops}, nodemap.Source{File: "plain", AsItIs: true}, "", "keyCommand"},
		{"a locked key file of colmena", map[string]string{"plain": locked}, nodemap.Source{File: "plain", AsItIs: true}, "", "git-crypt unlock"},
		{"a command that prints a locked file", map[string]string{"plain": locked}, sh("cat plain"), "", "git-crypt unlock"},
		{"a locked age file", ageFile(locked), x, "", "git-crypt unlock"},
		{"a pointer of Git LFS", map[string]string{"plain": pointer}, nodemap.Source{File: "plain"}, "", "git lfs pull"},
		{"a pointer for an age file", ageFile(pointer), x, "", "git lfs pull"},
		{"a pointer inside an age file", with(ageFile(encrypted(t, pointer, false, mine.Recipient())), keysFile, keys), x, "", "git lfs pull"},
		{"too long", map[string]string{"plain": strings.Repeat("x", int(input.Secret.Bytes)+1)}, nodemap.Source{File: "plain"}, "", "it has 1048577 bytes, but the limit for a secret is 1 MiB"},
		{"not resolved", nil, nodemap.Source{Secret: "other"}, "", "doesn't say where"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			p := newPlace(t)
			for name, text := range tt.files {
				p.write(name, text)
			}
			p.local.Env = append(p.local.Env, tt.env)
			v, err := open(t.Context(), p.local, []nodemap.Node{node("web", tt.source)}, nil, 2*time.Second)
			if tt.err != "" {
				if err == nil || !strings.Contains(strings.ReplaceAll(err.Error(), p.home, "HOME"), tt.err) || !strings.Contains(err.Error(), "nodes.web.secrets.db: ") {
					t.Fatalf("error %v, want one with %q", err, tt.err)
				}
				// The map has the command itself.
				if why := err.(*Error).Problems[0].Why.Error(); strings.Contains(strings.ToLower(why), "hunter") {
					t.Errorf("the error has the secret: %s", why)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			got, err := v.Fill(nodemap.Text{{Text: "<"}, {Secret: &tt.source}, {Text: ">"}})
			if err != nil || got.Reveal() != "<"+text+">" {
				t.Errorf("%q, %v", got.Reveal(), err)
			}
			if tt.source.Command == nil && strings.Contains(fmt.Sprintf("%v %+v %#v", v, v, *v), "hunter") {
				t.Error("a vault shows its secrets")
			}
		})
	}
}

const bySops = "ENC[AES256_GCM,data:Iy/g,iv:eMie,tag:6hEH,type:str]"

func TestWhatIsNotRefusedAsAFileOfSops(t *testing.T) {
	const whole = "A=" + bySops + "\nsops_mac=" + bySops
	for name, tt := range map[string]struct {
		text   string
		source nodemap.Source
	}{
		"a command sends one":     {whole, nodemap.Source{Command: []string{"cat", "plain"}}},
		"an archive has one":      {"app.env\x00\x00" + whole, nodemap.Source{File: "plain"}},
		"a value looks encrypted": {"hmac: " + bySops + "\nmac: 02:00:00:00:00:01", nodemap.Source{File: "plain"}},
	} {
		p := newPlace(t)
		p.write("plain", tt.text)
		if got, err := (reader{local: p.local}).read(t.Context(), tt.source); err != nil || got.Reveal() != tt.text {
			t.Errorf("%s: got %q, %v", name, got.Reveal(), err)
		}
	}
}

// Each source is read once for all nodes, and all that fail are reported together.
func TestOpenManyNodes(t *testing.T) {
	p := newPlace(t)
	count := nodemap.Source{Command: []string{"sh", "-c", "echo x >>count; echo hunter2"}}
	var nodes []nodemap.Node
	for i := range 7 {
		n := node(fmt.Sprint("n", i), count)
		n.After = []nodemap.Step{{Name: "login", Stdin: nodemap.Text{{Secret: &nodemap.Source{Secret: "db", Command: count.Command}}}}}
		nodes = append(nodes, n)
	}
	if _, err := Open(t.Context(), p.local, nodes, nil); err != nil {
		t.Fatal(err)
	}
	if read, _ := os.ReadFile(filepath.Join(p.home, "count")); string(read) != "x\n" {
		t.Errorf("the command ran %d times", len(read)/2)
	}
	for i := range nodes {
		nodes[i].Secrets["other"] = nodemap.Secret{Source: nodemap.Source{File: "/nowhere"}}
	}
	nodes[0].Secrets["third"] = nodemap.Secret{Source: nodemap.Source{File: "/elsewhere"}}
	_, err := Open(t.Context(), p.local, nodes, nil)
	want := `no host was contacted, because 2 secrets can't be read
nodes.n0.secrets.other, nodes.n1.secrets.other, nodes.n2.secrets.other, nodes.n3.secrets.other, nodes.n4.secrets.other and 2 more: the file /nowhere: no such file or directory
nodes.n0.secrets.third: the file /elsewhere: no such file or directory`
	if err == nil || err.Error() != want {
		t.Errorf("error\n%v\nwant\n%s", err, want)
	}
	if v, err := Open(t.Context(), p.local, []nodemap.Node{{Name: "none"}}, nil); v != nil || err != nil {
		t.Errorf("without secrets: %v, %v", v, err)
	}
}
