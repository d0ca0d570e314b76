package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/bench/trial"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/bulk"
)

// copyCase is a situation in which all ways copy the same closure.
type copyCase struct {
	// have is the toplevel whose closure the host has before, if any; want is the one to copy.
	have, want string
	// link is the only link for this case; empty means those of the flag.
	link string
	// shrink is a script that makes the host small. The case then measures its memory.
	shrink string
	// cached says that a cache of the host has the closure, compressed with xz.
	cached bool
	// dropsEvery is how often the link loses its connections; 0 means never.
	dropsEvery time.Duration
}

const (
	lowerLimits = `printf 'max-substitution-jobs = 1\nmax-jobs = 1\nhttp-connections = 1\n' >>/etc/nix/nix.conf`
	// The host only reports this memory. A real limit would count its store, which is in memory too.
	littleMemory = `sed -E 's/^(MemTotal:).*/\1 500000 kB/; s/^(MemFree:|MemAvailable:).*/\1 250000 kB/' /proc/meminfo >/root/meminfo
mount --bind /root/meminfo /proc/meminfo`
	useCache    = "echo 'substituters = http://127.0.0.1:8000?trusted=1' >>/etc/nix/nix.conf"
	saveHost    = "cp /etc/nix/nix.conf /root/nix.conf"
	restoreHost = "cp /root/nix.conf /etc/nix/nix.conf; ! mountpoint -q /proc/meminfo || umount /proc/meminfo"
)

// smallHosts are the cases that measure the host's memory.
var smallHosts = map[string]copyCase{
	"limits":    {shrink: lowerLimits},
	"limits-xz": {shrink: lowerLimits + "\n" + useCache, cached: true},
	"memory":    {shrink: littleMemory},
	"memory-xz": {shrink: littleMemory + "\n" + useCache, cached: true},
}

const allCases = "full,incremental,unchanged,drops,limits,limits-xz,memory,memory-xz"

// prepare builds the closures of a case.
func (b *bench) prepare(ctx context.Context, name string) (c copyCase, err error) {
	deployer := b.rig.Deployer
	if c, ok := smallHosts[name]; ok {
		c.link = "200Mbit-50ms"
		c.want, err = bulk.Blobs{Name: "large", Paths: 64, Unique: 200_000, Times: 45}.Build(ctx, deployer)
		if err == nil && c.cached {
			err = b.fillCache(ctx, c.want)
		}
		return c, err
	}
	if name == "drops" {
		c = copyCase{link: "8Mbit-50ms", dropsEvery: 12 * time.Second}
		c.want, err = bulk.Blobs{Name: "random", Paths: 40, Unique: 1_000_000, Times: 1}.Build(ctx, deployer)
		return c, err
	}
	if c.want, err = bulk.Build(ctx, deployer, bulk.Spec{Name: "full", Paths: b.paths, MiB: b.mib}); err != nil || name == "full" {
		return c, err
	}
	c.have = c.want
	if name == "incremental" {
		c.want, err = bulk.Build(ctx, deployer, bulk.Spec{Name: "changed", Paths: b.paths, MiB: b.mib, Changed: true})
	}
	return c, err
}

// fillCache serves the blobs of a closure from the host's own loopback. They share one archive, because xz is slow. Each download
// is slowed, so that they overlap as from a distant cache.
func (b *bench) fillCache(ctx context.Context, toplevel string) error {
	if err := trial.Transplant(ctx, b.rig, toplevel); err != nil {
		return err
	}
	_, err := b.rig.Host(trial.Host).Sh(ctx, `set -- /nix/store/*-blob-large*
nix copy --to 'file:///srv/cache?compression=xz' $1
narinfo() { echo /srv/cache/$(basename $1 | cut -d- -f1).narinfo; }
rest=$(grep -v ^StorePath: $(narinfo $1))
for blob; do printf 'StorePath: %s\n%s\n' $blob "$rest" >$(narinfo $blob); done
echo 'pid /run/cache.pid; events {} http { access_log off; root /srv/cache; limit_rate 400k; server { listen 127.0.0.1:8000; } }' >/root/nginx.conf
[ -e /run/cache.pid ] || nginx -c /root/nginx.conf`)
	return err
}

// copy measures one copy under the conditions of a case.
func (b *bench) copy(ctx context.Context, c copyCase, relay *rig.Relay, w trial.Way) (trial.Result, error) {
	if c.dropsEvery > 0 {
		defer dropConnections(relay, c.dropsEvery)()
		result, err := trial.Copy(ctx, b.rig, relay, w, c.want, b.limit)
		result.Seconds = result.Whole // Nix has no open connection here either
		return result, err
	}
	if c.shrink == "" {
		return trial.Copy(ctx, b.rig, relay, w, c.want, b.limit)
	}
	host := b.rig.Host(trial.Host)
	if _, err := host.Sh(ctx, saveHost+"\n"+c.shrink); err != nil {
		return trial.Result{}, err
	}
	stop := trial.WatchPrivateMemory(ctx, host)
	result, err := trial.Copy(ctx, b.rig, relay, w, c.want, b.limit)
	peak, unwatched := stop()
	result.HostPeak = peak
	_, unrestored := host.Sh(ctx, restoreHost)
	return result, errors.Join(err, unwatched, unrestored)
}

// dropConnections cuts a relay's connections at intervals, until stop is called.
func dropConnections(relay *rig.Relay, interval time.Duration) (stop func()) {
	done := make(chan struct{})
	var cutting sync.WaitGroup
	cutting.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(interval):
				relay.Cut(false)
			}
		}
	})
	return func() {
		close(done)
		cutting.Wait()
	}
}
