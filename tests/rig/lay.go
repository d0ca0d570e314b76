package rig

import (
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/tests/await"
)

// rsaKeyFile is the second host key, as NixOS has one. The usual name stays free for tests that put a key of their own there.
const rsaKeyFile = "/etc/ssh/ssh_host_rsa2048_key"

// lay writes what makes each host itself, before its first boot.
func (r *Rig) lay(config Config) error {
	key, public, err := newKey()
	if err != nil {
		return err
	}
	r.DeployerKey = public + " root@" + deployerName

	var hosts strings.Builder
	hosts.WriteString("127.0.0.1 localhost\n::1 localhost\n")
	for _, h := range r.Hosts() {
		fmt.Fprintf(&hosts, "%s %s\n%s %s\n", h.Addr, h.Name, h.Addr6, h.Name)
	}

	targets := append([]Target{{Name: deployerName}}, config.Targets...)
	for i, h := range r.Hosts() {
		t := targets[i]
		hostKey, hostPublic, err := newKey()
		if err != nil {
			return err
		}
		h.HostKey = hostPublic
		rsaKey, rsaPublic, err := newRSAKey()
		if err != nil {
			return err
		}
		files := map[string]File{
			// Without an id a host takes its first boot for an installation.
			"/etc/machine-id":               {Content: machineID() + "\n", Mode: 0o444},
			"/etc/hostname":                 {Content: h.Name + "\n"},
			"/etc/default/locale":           {}, // PAM warns at each login where there is none
			"/etc/hosts":                    {Content: hosts.String()},
			"/usr/local/bin/await":          {Content: "#!/bin/sh\n" + await.Function + "await \"$1\"\n", Mode: 0o755},
			"/etc/ssh/ssh_host_ed25519_key": {Content: hostKey, Mode: 0o600},
			"/etc/ssh/sshd_config.d/10-host.conf": {
				// A Match block in the given lines ends with the file.
				Content: t.SSHConfig + "\n",
			},
			"/etc/ssh/sshd_config.d/20-port.conf": {Content: fmt.Sprintf("Port %d\nHostKey %s\nHostKey /etc/ssh/ssh_host_ed25519_key\n", h.SSHPort, rsaKeyFile)},
		}
		files["/etc/ssh/ssh_host_ed25519_key.pub"] = File{Content: hostPublic + "\n"}
		files[rsaKeyFile] = File{Content: rsaKey, Mode: 0o600}
		files[rsaKeyFile+".pub"] = File{Content: rsaPublic + "\n"}
		if !t.Container {
			// Detection reads that one file. It is written by pid 1 at boot, and only then.
			files["/usr/lib/tmpfiles.d/rig.conf"] = File{Content: "r! /run/systemd/container\n"}
		}
		if h == r.Deployer {
			files["/root/.ssh/id_ed25519"] = File{Content: key, Mode: 0o600}
			files["/root/.ssh/id_ed25519.pub"] = File{Content: r.DeployerKey + "\n"}
		} else {
			files["/etc/NIXOS"] = File{}
			files["/root/.ssh/authorized_keys"] = File{Content: r.DeployerKey + "\n", Mode: 0o600}
		}
		for name, file := range t.Files {
			if !path.IsAbs(name) {
				return fmt.Errorf("host %s: file %s: want an absolute path", h.Name, name)
			}
			files[path.Clean(name)] = file
		}
		if err := h.lay(files, t.LoginShell); err != nil {
			return fmt.Errorf("laying the files of host %s: %w", h.Name, err)
		}
	}
	return r.save(config.Suite)
}

func (h *Host) lay(files map[string]File, shell string) error {
	root, err := os.OpenRoot(h.rig.keeper.root(h.rig.dir, "hosts", h.Name, "root"))
	if err != nil {
		return err
	}
	defer root.Close()
	// OpenSSH of some releases comes with this folder.
	if err := root.MkdirAll("root/.ssh", 0o700); err != nil {
		return err
	}
	for name, file := range files {
		if err := layFile(root, strings.TrimPrefix(name, "/"), file); err != nil {
			return err
		}
	}
	// Debian runs these scripts at each login. NixOS has none.
	if err := root.RemoveAll("etc/update-motd.d"); err != nil {
		return err
	}
	// systemd runs its generators each time it loads its units. They look for disks and old
	// init scripts, which these hosts don't have, and cost a fifth of the time of all tests.
	generators, err := fs.ReadDir(root.FS(), "usr/lib/systemd/system-generators")
	if err != nil {
		return err
	}
	for _, g := range generators {
		// An empty file there masks one of this name.
		if err := layFile(root, "etc/systemd/system-generators/"+g.Name(), File{}); err != nil {
			return err
		}
	}
	if shell == "" {
		return nil
	}
	passwd, err := root.ReadFile("etc/passwd")
	if err != nil {
		return err
	}
	first, rest, _ := strings.Cut(string(passwd), "\n")
	if !strings.HasPrefix(first, "root:") {
		return fmt.Errorf("/etc/passwd begins with %q, not with root", first)
	}
	first = first[:strings.LastIndexByte(first, ':')+1] + shell
	return root.WriteFile("etc/passwd", []byte(first+"\n"+rest), 0o644)
}

func layFile(root *os.Root, name string, file File) error {
	if err := root.MkdirAll(path.Dir(name), 0o755); err != nil {
		return err
	}
	if err := root.RemoveAll(name); err != nil {
		return err
	}
	if file.Link != "" {
		return root.Symlink(file.Link, name)
	}
	mode := file.Mode
	if mode == 0 {
		mode = 0o644
	}
	if err := root.WriteFile(name, []byte(file.Content), mode); err != nil {
		return err
	}
	return root.Chmod(name, mode&(fs.ModePerm|fs.ModeSetuid|fs.ModeSetgid|fs.ModeSticky))
}

// newKey makes an ed25519 key: the private half as OpenSSH's file, the public one as a line.
func newKey() (private, public string, err error) {
	_, priv, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return "", "", err
	}
	return marshalKey(priv)
}

func newRSAKey() (private, public string, err error) {
	priv, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return "", "", err
	}
	return marshalKey(priv)
}

func marshalKey(priv crypto.Signer) (private, public string, err error) {
	block, err := ssh.MarshalPrivateKey(priv, "")
	if err != nil {
		return "", "", err
	}
	sshPub, err := ssh.NewPublicKey(priv.Public())
	if err != nil {
		return "", "", err
	}
	return string(pem.EncodeToMemory(block)), strings.TrimSpace(string(ssh.MarshalAuthorizedKey(sshPub))), nil
}

func machineID() string {
	var b [16]byte
	rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}
