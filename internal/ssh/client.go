// Package ssh connects to nodes. It keeps who a node is (its identity), how ssh is
// configured for it and which host keys are trusted.
//
// Every connection is made by the OpenSSH client with one generated configuration file
// (see [config]), so commands, copies, new connections and jump hosts have the same
// identity and trust. One master connection is opened per node. Everything else uses it
// and can't connect on its own.
package ssh

import (
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// Client opens connections for one run.
type Client struct {
	// Local runs the OpenSSH client.
	Local child.Local
	// Dir is the run's private directory.
	Dir *RunDir
	// ConnectTimeout bounds each try to connect (ssh's ConnectTimeout); 0 means 15 s.
	ConnectTimeout time.Duration
	// LoginTimeout bounds a whole connection with its login; 0 means 150 s. It is long,
	// because a host whose logind hangs lets people in only after two minutes, and can
	// still be repaired then.
	LoginTimeout time.Duration
	// Keepalive is how long a frozen session lives, jump hosts included; 0 means 30 s.
	Keepalive time.Duration
	// WaitForHost is how long the first login to a node is tried again while its host seems to be starting.
	WaitForHost time.Duration

	keys  sync.Map // the checks of key files
	gates sync.Map // by the name of the sshd where logins begin

	penalties sync.Map // by the name of the sshd
	scouts    sync.Map // by the jump hosts

	system struct { // the system's configuration, see [anchored]
		once sync.Once
		path string
		err  error
	}

	asking sync.Mutex  // held while ssh is asked which substitutes it knows
	known  [][2]string // those; nil before ssh has answered
}

const (
	defaultConnectTimeout = 15 * time.Second
	defaultLoginTimeout   = 150 * time.Second
	defaultKeepalive      = 30 * time.Second
	keepaliveCount        = 3
	// closeTimeout bounds the polite end of a connection.
	closeTimeout = 5 * time.Second
)

// once shares an answer about keys between all nodes of a run.
func once[T any](c *Client, key any, find func() T) T {
	answer, _ := c.keys.LoadOrStore(key, sync.OnceValue(find))
	return answer.(func() T)()
}
