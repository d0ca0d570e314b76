package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

const cachePort = 8000

var cacheConfig = fmt.Sprintf(`user root; pid /run/cache.pid; events {}
http { access_log off; sendfile on; root /srv/cache; server { listen %d; } }
`, cachePort)

// publish puts a generation into a binary cache that the deployer serves. So the compression is done
// before the clock starts, as with a public cache.
func (b *bench) publish(ctx context.Context, g generation) error {
	d := b.rig.Deployer
	if err := d.WriteFile(ctx, "/root/cache.conf", []byte(cacheConfig), 0o644); err != nil {
		return err
	}
	_, err := d.Sh(ctx, "nix copy --to 'file:///srv/cache?compression=zstd' "+g.toplevel+" && { [ -e /run/cache.pid ] || nginx -c /root/cache.conf; }")
	return err
}

// cacheRelay opens a relay by which the host reaches the cache.
func (b *bench) cacheRelay(ctx context.Context, link rig.LinkSpec) (*rig.Relay, error) {
	relay, err := b.rig.Relay(ctx, b.rig.Deployer, cachePort, link)
	if err != nil {
		return nil, err
	}
	// A relay starts on the deployer's loopback, which the host can't reach.
	relay.Cut(true)
	relay.Addr = b.rig.Deployer.Addr
	if err := relay.Restore(ctx); err != nil {
		return nil, errors.Join(err, relay.Close())
	}
	return relay, nil
}
