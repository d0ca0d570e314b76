package data

import (
	"bufio"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/soak/data/oracle"
)

// The ports of the shop and its worker, as in flake.nix.
const shopPort, workerPort = 7000, 7001

// answer is the shop's reply to an order.
type answer struct {
	oracle.Place
	// system is the label of the system that the host ran.
	system string
}

// client keeps ordering from one host, and remembers what was acknowledged.
type client struct {
	host *rig.Host

	mu           sync.Mutex
	sent         int
	acknowledged []oracle.Order
	// watch, if not nil, gets each answer of the shop, and nil for an order without one.
	watch func(*answer)
}

// keepOrdering orders from the shop until ctx ends.
func (c *client) keepOrdering(ctx context.Context, interval time.Duration) {
	for pause(ctx, interval) {
		got := c.orderFromShop(ctx)
		c.mu.Lock()
		if c.watch != nil {
			c.watch(got)
		}
		c.mu.Unlock()
	}
}

// keepWorkerBusy always leaves one order with the worker, which acknowledges it when it stops.
func (c *client) keepWorkerBusy(ctx context.Context) {
	for pause(ctx, 100*time.Millisecond) {
		c.order(ctx, workerPort)
	}
}

func (c *client) setWatch(watch func(*answer)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.watch = watch
}

// awaitAnswer returns nil if the shop acknowledges no order in time.
func (c *client) awaitAnswer(ctx context.Context, limit time.Duration) *answer {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for {
		if got := c.orderFromShop(ctx); got != nil || !pause(ctx, 200*time.Millisecond) {
			return got
		}
	}
}

func (c *client) orderFromShop(ctx context.Context) *answer {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	return c.order(ctx, shopPort)
}

// order returns nil unless the order was acknowledged. The service may have stored it all the same.
func (c *client) order(ctx context.Context, port int) *answer {
	conn, err := c.host.Dial(ctx, port)
	if err != nil {
		return nil
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()

	c.mu.Lock()
	c.sent++
	id := c.sent
	c.mu.Unlock()
	// read.sh finds this text, also among other bytes.
	if _, err := fmt.Fprintf(conn, "order %d ;\n", id); err != nil {
		return nil
	}
	line, err := bufio.NewReader(conn).ReadString('\n')
	if err != nil {
		return nil
	}
	var got answer
	if _, err := fmt.Sscan(line, &got.Folder, &got.Major, &got.system); err != nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.acknowledged = append(c.acknowledged, oracle.Order{ID: id, Place: got.Place})
	return &got
}

// take returns the orders that were acknowledged since its last call.
func (c *client) take() []oracle.Order {
	c.mu.Lock()
	defer c.mu.Unlock()
	orders := c.acknowledged
	c.acknowledged = nil
	return orders
}

// pause reports whether the time has passed before ctx ended.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
