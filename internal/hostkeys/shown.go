package hostkeys

import (
	"crypto/rand"
	_ "embed"
	"encoding/base64"
	"fmt"
	"net"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
)

// Shown is a host key that a node or a jump host showed to ssh.
type Shown struct {
	// Node is whether the node showed it. If not, a jump host did.
	Node bool
	// Host is the name under which ssh looks for the key, as "[10.0.0.2]:2222".
	Host string
	// Key is the key's type and base64 form; that of the certified key for a certificate.
	Key string
	// Certified is whether it came as a certificate.
	Certified bool
	// Authority is the key that certifies it for Host; empty where it has no certificate, or
	// one that doesn't hold.
	Authority string
	// Flaw says why its certificate doesn't hold, after "its certificate". It has no word of the host's.
	Flaw string
}

// Witness is a script that ssh runs as its KnownHostsCommand. It records the key that a host
// shows. So we learn the key from ssh itself, not from its messages, in which a host can write
// anything. It also names the revoked keys, and ends an ssh that checks a second key.
//
//go:embed witness.sh
var Witness string

// Login is the environment for one start of ssh. With it the [Witness] tells apart two that get the same process id.
func Login() []string { return []string{loginVariable + rand.Text()} }

const loginVariable = "SSH_WITNESS_LOGIN="

// RecordOf is the file in which the witness at a path writes the node's key for one [Login] alone.
func RecordOf(witness string, login []string) string {
	return witness + ".login." + strings.TrimPrefix(login[0], loginVariable)
}

// Command is the value of KnownHostsCommand that runs the [Witness] at a path, for the node
// or for its jump hosts.
func Command(witness string, node bool) string {
	return fmt.Sprintf("/bin/sh %s %s %%I %%H %%t %%K", witness, who(node))
}

func who(node bool) string {
	if node {
		return "node"
	}
	return "hop"
}

// Revoked is the file whose @revoked lines the witness at a path gives to ssh for the node or for its jump hosts, if it is there.
func Revoked(witness string, node bool) string { return witness + ".revoked." + who(node) }

// Named is the file with the last answer of the user's own command, for the node or for a jump host.
func Named(witness string, node bool) string { return witness + ".named." + who(node) }

// Record is the file in which the witness at a path writes.
func Record(witness string) string { return witness + ".keys" }

// ParseRecord reads what the witness wrote, in the order in which the keys were shown.
func ParseRecord(text string) []Shown {
	var all []Shown
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		if len(fields) != 4 {
			continue
		}
		blob, err := base64.StdEncoding.DecodeString(fields[3])
		if err != nil {
			continue
		}
		key, err := ssh.ParsePublicKey(blob)
		if err != nil {
			continue
		}
		shown := Shown{Node: fields[0] == "node", Host: fields[1]}
		certificate, certified := key.(*ssh.Certificate)
		if shown.Certified = certified; certified {
			if key, shown.Flaw = certificate.Key, flaw(certificate, shown.Host); shown.Flaw == "" {
				shown.Authority = authorized(certificate.SignatureKey)
			}
		}
		shown.Key = authorized(key)
		all = append(all, shown)
	}
	return all
}

// flaw says why a certificate doesn't hold for a host; empty if it does.
func flaw(c *ssh.Certificate, host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	for _, pattern := range c.ValidPrincipals {
		if matches, _ := path.Match(pattern, host); matches {
			host = pattern // which the checker compares as it is
			break
		}
	}
	switch now := uint64(max(0, time.Now().Unix())); {
	case c.CertType == ssh.HostCert && new(ssh.CertChecker).CheckCert(host, c) == nil:
		return ""
	case now >= c.ValidBefore:
		return "has expired"
	case now < c.ValidAfter:
		return "is not valid yet"
	case !slices.Contains(c.ValidPrincipals, host):
		return "is not for this name"
	}
	return "is not valid"
}
