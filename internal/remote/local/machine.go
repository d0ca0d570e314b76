package local

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// Machine is who a machine is. What can't be read is empty.
type Machine struct {
	ID, BootID, HostName string
	// HostKeys are the public keys of its sshd, each as "type base64".
	HostKeys []string
	// Mac says that it runs macOS. LocalName is its local host name there, which DHCP and DNS don't change.
	Mac       bool
	LocalName string
}

// Name is the name by which nixos-rebuild or darwin-rebuild finds the machine's configuration.
func (m Machine) Name() string {
	if m.Mac {
		return m.LocalName
	}
	return m.HostName
}

// This reads who this machine is.
func This() Machine {
	id, _ := os.ReadFile("/etc/machine-id")
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	m := Machine{ID: strings.TrimSpace(string(id)), BootID: strings.TrimSpace(string(boot))}
	m.HostName, _ = os.Hostname()
	m.Mac, m.LocalName = readMac()
	files, _ := filepath.Glob("/etc/ssh/ssh_host_*_key.pub")
	for _, file := range files {
		text, _ := os.ReadFile(file)
		if words := strings.Fields(string(text)); len(words) >= 2 {
			m.HostKeys = append(m.HostKeys, words[0]+" "+words[1])
		}
	}
	return m
}

// Is reports whether a host with these ids is this machine. A copy has the same machine id, but a boot of its own.
func (m Machine) Is(id, bootID string) bool {
	return id != "" && id == m.ID && (bootID == m.BootID || bootID == "" || m.BootID == "")
}

// User is the name of the user who runs deploy-ssh.
func User() string {
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return strconv.Itoa(os.Getuid())
}

// Differs says why the machine is not the node's host; empty if it is.
func (m Machine) Differs(n nodemap.Node) string {
	id, name, pins := n.Expect.MachineID, n.Expect.HostName, n.SSH.HostKeys()
	if id == "" {
		name = cmp.Or(name, n.Name)
	}
	own := m.HostName
	if n.Expect.HostName == "" && name != m.HostName {
		own = cmp.Or(m.LocalName, own)
	}
	switch {
	case name != "" && name != own:
		return fmt.Sprintf("its host name is %s, not %s", own, name)
	case id != "" && id != m.ID:
		return "its machine id differs from expect.machineId"
	case id != "" || m.hasPinnedKey(n):
		return ""
	case len(pins) > 0:
		return "its /etc/ssh lacks the pinned host key, and the node has no expect.machineId"
	case IsCommonName(name):
		return "many machines are called " + name + ", and the node has no expect.machineId"
	}
	return ""
}

// IsCommonName reports whether a host name is a default, which says nothing about a machine.
func IsCommonName(name string) bool { return name == "nixos" || name == "localhost" }

// HasAddress reports whether a host is the IP address of one of this machine's interfaces.
func HasAddress(host string) bool {
	addresses, _ := net.InterfaceAddrs() // without them, no host is known to be this machine
	return slices.ContainsFunc(addresses, func(address net.Addr) bool {
		network, ok := address.(*net.IPNet)
		return ok && !network.IP.IsLoopback() && network.IP.Equal(net.ParseIP(host))
	})
}

func (m Machine) hasPinnedKey(n nodemap.Node) bool {
	return slices.ContainsFunc(n.SSH.HostKeys(), func(key string) bool { return slices.Contains(m.HostKeys, key) })
}
