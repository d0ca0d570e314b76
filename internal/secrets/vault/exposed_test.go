package vault

import (
	"crypto/ed25519"
	"encoding/pem"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

func TestFindPlain(t *testing.T) {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	open, err := ssh.MarshalPrivateKey(key, "")
	if err != nil {
		t.Fatal(err)
	}
	locked, err := ssh.MarshalPrivateKeyWithPassphrase(key, "", []byte("passphrase"))
	if err != nil {
		t.Fatal(err)
	}
	public, err := ssh.NewPublicKey(key.Public())
	if err != nil {
		t.Fatal(err)
	}
	folder, source := t.TempDir(), t.TempDir()
	write := func(dir, name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, text := range map[string]string{
		"token": "a token", "password": "a password", "input": "an input", "shown": "shown by cat", "empty": "\n",
		"age": ageIntro + "\nrest", "sops": "a: ENC[AES256_GCM,data:x]",
		"id": string(pem.EncodeToMemory(open)), "locked": string(pem.EncodeToMemory(locked)), "id.pub": string(ssh.MarshalAuthorizedKey(public)),
	} {
		write(folder, name, text)
		write(source, name, text)
	}
	write(folder, "ignored", "ignored by git")
	write(source, "same size", "ignored by GIT")
	write(folder, "outside", "has a copy")
	write(source, "copy", "has a copy")
	if err := os.Symlink(filepath.Join(folder, "ignored"), filepath.Join(source, "link")); err != nil {
		t.Fatal(err)
	}

	web := nodemap.Node{
		Name: "web", Secrets: map[string]nodemap.Secret{"cat": {Source: nodemap.Source{Command: []string{"/bin/cat", "shown"}}}},
		SSH:     nodemap.SSH{Key: "id.pub", Options: []string{"IdentityFile=locked", `IdentityFile="~/id"`}},
		Elevate: nodemap.Elevation{{Program: nodemap.Sudo, Password: nodemap.Password{File: "password"}}},
		After:   []nodemap.Step{{Name: "load", Stdin: nodemap.Text{{Secret: &nodemap.Source{File: "input"}}}}},
	}
	for _, name := range []string{"token", "empty", "age", "sops", "ignored", "outside", "missing"} {
		web.Secrets[name] = nodemap.Secret{Source: nodemap.Source{File: name}}
	}
	got, err := FindPlain(child.Local{Dir: folder, Env: []string{"HOME=" + folder}}, PlainFilesOf([]nodemap.Node{web}), source)
	want := []PlainFile{
		{"secrets.outside of node web", "copy"}, {"the SSH key of node web", "id"}, {`steps."load" of node web`, "input"},
		{"the sudo password of node web", "password"}, {"secrets.cat of node web", "shown"}, {"secrets.token of node web", "token"},
	}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("%v; -want +got\n%s", err, diff)
	}
}
