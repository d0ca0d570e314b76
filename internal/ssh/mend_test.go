package ssh

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input/inputtest"
)

func TestKeyFromAVariable(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(privateKey(t, ""))
	if err != nil {
		t.Fatal(err)
	}
	signer, err := ssh.ParsePrivateKey(text)
	if err != nil {
		t.Fatal(err)
	}
	port := listening(t, func(line net.Conn) {
		config := &ssh.ServerConfig{PublicKeyCallback: func(_ ssh.ConnMetadata, key ssh.PublicKey) (*ssh.Permissions, error) {
			if !slices.Equal(key.Marshal(), signer.PublicKey().Marshal()) {
				return nil, errors.New("another key")
			}
			return nil, nil
		}}
		config.AddHostKey(signer)
		if conn, _, _, err := ssh.NewServerConn(line, config); err == nil {
			_ = conn.Wait()
		}
	})
	host, clean := &reinstalled{port: port}, string(text)
	forms := inputtest.Files(clean)
	for form, text := range map[string]string{
		"no final newline": forms["no final newline"], "CRLF": forms["CRLF"], "UTF-16": forms["UTF-16LE"],
		"byte order mark": forms["byte order mark"], "Notepad": forms["Notepad"],
	} {
		t.Run(form, func(t *testing.T) {
			t.Parallel()
			key := write(t, text)
			if _, err := host.connect(t, []string{"XDG_STATE_HOME=" + t.TempDir()}, Settings{Key: key, Options: []string{"IdentityAgent=none"}}); err != nil {
				t.Error(err)
			}
			if now, _ := os.ReadFile(key); string(now) != text {
				t.Error("the user's file was changed")
			}
		})
	}
	open := write(t, forms["CRLF"])
	if err := os.Chmod(open, 0o644); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		settings Settings
		want     string
	}{
		"open":         {Settings{Key: open}, "too open"},
		"empty":        {Settings{Key: write(t, "\n")}, "it is empty"},
		"cut off":      {Settings{Key: write(t, clean[:100])}, input.KeyForm},
		"in one line":  {Settings{Key: write(t, strings.ReplaceAll(clean, "\n", " "))}, input.KeyForm},
		"escaped":      {Settings{Key: write(t, strings.ReplaceAll(clean, "\n", `\n`))}, input.KeyForm},
		"quoted":       {Settings{Key: write(t, `"`+clean+`"`)}, input.KeyForm},
		"base64":       {Settings{Key: write(t, base64.StdEncoding.EncodeToString(text))}, input.KeyForm},
		"in an option": {Settings{Options: []string{"IdentityFile=" + quoted(write(t, forms["Notepad"]))}}, input.KeyForm},
	} {
		tt.settings.Host = "web1"
		_, err := client(t).Prepare(t.Context(), "web1", tt.settings)
		if err == nil || !strings.Contains(err.Error(), tt.want) || !strings.Contains(err.Error(), tt.settings.Key) {
			t.Errorf("%s: got %v, want %q and the user's file", name, err, tt.want)
		}
	}
}

func TestClientConfigurationWithAMark(t *testing.T) {
	t.Parallel()
	forms := inputtest.Files("Host web1\nPort 2222\n")
	for _, form := range []string{"Notepad", "UTF-16LE"} {
		if got := prepared(t, Settings{Host: "web1", ClientConfig: write(t, forms[form])}).Effective.Get("port"); got != "2222" {
			t.Errorf("%s: the port is %s", form, got)
		}
	}
}

// savedAs writes deploy-ssh's own file of saved keys, and returns it with the environment that leads to it.
func savedAs(t *testing.T, text string) (file string, env []string) {
	t.Helper()
	state := t.TempDir()
	file = filepath.Join(state, "deploy-ssh", "known_hosts")
	if err := errors.Join(os.Mkdir(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
	return file, []string{"XDG_STATE_HOME=" + state, "TMPDIR=" + t.TempDir()}
}

// However a file was saved, its key lets the host in and keeps another one out.
func TestKnownHostsAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	for form, save := range map[string]func(line string) string{
		"Notepad":              func(line string) string { return inputtest.Files(line)["Notepad"] },
		"UTF-16":               func(line string) string { return inputtest.Files(line)["UTF-16LE"] },
		"two files with marks": func(line string) string { return "\ufeffother " + otherKey + "\n\ufeff" + line },
	} {
		t.Run(form, func(t *testing.T) {
			t.Parallel()
			h := newReinstalled(t)
			file, env := savedAs(t, save(fmt.Sprintf("[127.0.0.1]:%d %s\n", h.port, h.install(t))))
			if _, err := h.connect(t, env, Settings{}); err != nil {
				t.Fatalf("with the saved key: %v", err)
			}
			h.install(t)
			h.logins.Store(0)
			if _, err := h.connect(t, env, Settings{}); err == nil || !strings.Contains(err.Error(), file+" line ") || h.logins.Load() != 0 {
				t.Errorf("with another key: %v, %d logins", err, h.logins.Load())
			}
			// ssh reads the file of an option itself.
			_, err := client(t).Prepare(t.Context(), "web1", Settings{Host: "127.0.0.1", Options: []string{fmt.Sprint("Port=", h.port), "UserKnownHostsFile=" + file}})
			if err == nil || !strings.Contains(err.Error(), "ssh doesn't see the host key in line") {
				t.Errorf("named by an option: %v", err)
			}
		})
	}
}

func TestDamagedLineIsNoFirstUse(t *testing.T) {
	t.Parallel()
	for text, refused := range map[string]bool{
		"web1 " + otherKey[:40] + "\n" + otherKey[40:]:         true,
		"10.0.0.2, web1 " + otherKey:                           true,
		"other " + revokedKey + "web1 " + otherKey:             true,
		"other " + otherKey[:40]:                               false,
		"web1 " + otherKey[:40] + "\nweb1 " + revokedKey:       false,
		"other " + revokedKey + " # once web1 " + otherKey[:9]: false,
	} {
		file, env := savedAs(t, text+"\n")
		c := client(t)
		c.Local.Env = append(os.Environ(), env...)
		_, err := c.Prepare(t.Context(), "web1", Settings{Host: "web1"})
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "line 1 of "+file+" is for web1") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// PowerShell's >> adds UTF-16 to any file. The host's key may be in that part, so the host is not new.
func TestMixedEncodingsAreNoFirstUse(t *testing.T) {
	t.Parallel()
	added := inputtest.UTF16(binary.LittleEndian, "web1 "+otherKey+"\r\n")
	for text, refused := range map[string]bool{
		"other " + otherKey + "\n" + added: true,
		"web1 " + otherKey + "\n" + added:  false,
		"other " + otherKey + "\n":         false,
	} {
		file, env := savedAs(t, text)
		c := client(t)
		c.Local.Env = append(os.Environ(), env...)
		_, err := c.Prepare(t.Context(), "web1", Settings{Host: "web1"})
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "ssh can't read all of "+file) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestLinesThatEndInCRAreNoFirstUse(t *testing.T) {
	t.Parallel()
	for text, refused := range map[string]bool{
		"# our hosts\rweb1 " + otherKey + "\r":                  true,
		"other " + otherKey + " note\r web1 " + otherKey + "\n": true,
		"# our hosts\r\nother " + otherKey + "\r\n":             false,
		"other " + otherKey + "\r\r\n":                          false,
		"other " + otherKey + "\r":                              false,
		"web1 " + otherKey + "\n# a\r# b\r":                     false,
	} {
		file, env := savedAs(t, text)
		c := client(t)
		c.Local.Env = append(os.Environ(), env...)
		_, err := c.Prepare(t.Context(), "web1", Settings{Host: "web1"})
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), file+" end in CR alone") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestFirstKeyGetsALineOfItsOwn(t *testing.T) {
	t.Parallel()
	h := newReinstalled(t)
	file, env := savedAs(t, "other "+otherKey)
	if _, err := h.connect(t, env, Settings{}); err != nil {
		t.Fatal(err)
	}
	if text, _ := os.ReadFile(file); !strings.HasPrefix(string(text), "other "+otherKey+"\n") || strings.Count(string(text), "\n") != 2 {
		t.Errorf("the file has %q", text)
	}
}

func TestRevocationWithAMark(t *testing.T) {
	t.Parallel()
	h := newReinstalled(t)
	key := h.install(t)
	_, env := savedAs(t, "\ufeff@revoked * "+key+"\r\n")
	if _, err := h.connect(t, env, Settings{HostKeys: []string{key}}); err == nil || h.logins.Load() != 0 {
		t.Errorf("got %v, %d logins", err, h.logins.Load())
	}
}
