package rig

import (
	"context"
	"net"
	"strconv"
)

// Dial connects to a port on the host's own loopback address, so it works while the host is unplugged too.
func (h *Host) Dial(ctx context.Context, port int) (conn net.Conn, err error) {
	err = inNetwork(h.rig.keeper.root(h.rig.dir, "net", h.Name), func() error {
		var dialer net.Dialer
		conn, err = dialer.DialContext(ctx, "tcp4", net.JoinHostPort(loopback, strconv.Itoa(port)))
		return err
	})
	return conn, err
}
