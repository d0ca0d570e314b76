package ssh

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// headStart is how long an address may take to show a key before the next one is tried beside it.
const headStart = time.Second

// prepareFallbacks gives each further address a configuration of its own, since a client configuration can have
// another port or jump host for it.
func (cfg configurer) prepareFallbacks(ctx context.Context) error {
	if len(cfg.Settings.Fallbacks) > 0 && hasOption(cfg.Settings, "HostName") && !strings.Contains(optionValue(cfg.Settings, "HostName"), "%h") {
		return &SettingsError{[]Problem{{Field: "options", Index: -1, Text: "HostName would send all fallbackHosts to the same address; write that address as the node's host"}}}
	}
	for _, host := range cfg.Settings.Fallbacks {
		s := cfg.Settings
		s.Host, s.Fallbacks = host, nil
		other, err := cfg.client.Prepare(ctx, cfg.Name, s)
		if err != nil {
			return err
		}
		other.first, cfg.Fallbacks = cfg.Identity, append(cfg.Fallbacks, other)
		cfg.Weakened, cfg.Notes = lists.Distinct(cfg.Weakened, other.Weakened), lists.Distinct(cfg.Notes, other.Notes)
	}
	return errors.Join(cfg.revokedKeys().shareRevoked(ctx), cfg.keys().shareStrictness(ctx))
}

// shareStrictness allows no first key at any address of a node if the user's ssh is strict at one. Whoever blocks that
// address would choose the other.
func (kc keyChecker) shareStrictness(ctx context.Context) error {
	all := kc.addresses()
	strict := slices.IndexFunc(all, func(at *Identity) bool { return !at.Pinned && at.checked[0].strictBy() != "" })
	if strict < 0 {
		return nil
	}
	for _, at := range all {
		if h := at.checked[0]; h.known() == nil && h.strictBy() == "" {
			h.noFirst = all[strict].checked[0].strictBy() + " for " + all[strict].Settings.Host
			if err := errors.Join(at.config().writeConfig(ctx), at.config().askAgain(ctx)); err != nil {
				return err
			}
		}
	}
	return nil
}

// addresses are the node at each of its addresses, in order.
func (id *Identity) addresses() []*Identity { return append([]*Identity{id}, id.Fallbacks...) }

// Address is the one that answered last; empty if the node has only one.
func (c *Connection) Address() string {
	if at := c.answered.Load(); at != nil {
		return at.Settings.Host
	}
	return ""
}

// attempt is a login at one address.
type attempt struct {
	at *Identity
	// key is what the host showed at a first contact.
	key string
	// Both are nil until it has ended.
	connection *Connection
	err        error
}

// openAny connects to the first address where the node's key answers. It begins with the one that answered before.
func (c *Connection) openAny(ctx context.Context, urgent bool) error {
	var all []*attempt
	for _, at := range c.identity.addresses() {
		if at == c.answered.Load() {
			all = slices.Insert(all, 0, &attempt{at: at})
		} else {
			all = append(all, &attempt{at: at})
		}
	}
	key, err := c.identity.keys().oneKey(ctx)
	if err != nil {
		return err
	}
	login := func(ctx context.Context, at *Identity) (*Connection, error) { return c.loginAt(ctx, at, key, urgent) }
	var won *attempt
	if len(key) > 0 || !slices.ContainsFunc(c.identity.addresses(), func(at *Identity) bool { return at.keys().takesFirstKey() }) {
		won = race(ctx, all, login)
	} else if won, err = firstContact(ctx, all); err != nil {
		return err
	} else if won.connection, err = c.firstLogin(ctx, won, urgent); err != nil {
		return err
	}
	if won == nil {
		return noAddress(all)
	}
	onTheWay := won.at.checked
	if len(key) > 0 { // the node's key is saved, if only for another address
		onTheWay = onTheWay[1:]
	}
	c.Notes = lists.Distinct(c.Notes, won.at.keys().keepFirstKeys(ctx, onTheWay))
	// Sessions and Nix know one socket, whichever address is behind it.
	if err := os.Rename(won.connection.controlPath, c.controlPath); err != nil {
		won.connection.Close()
		return fmt.Errorf("connecting to %s: %w", won.at.Settings.Host, err)
	}
	_ = os.RemoveAll(won.connection.dir)
	c.master.Store(won.connection.master.Load())
	c.answered.Store(won.at)
	c.LoginTime, c.Notes = won.connection.LoginTime, slices.Concat(c.Notes, won.connection.Notes, passedOver(all, won))
	return nil
}

// loginAt makes a connection like c to one address, which must show the node's key if one is known.
func (c *Connection) loginAt(ctx context.Context, at *Identity, key savedKeys, urgent bool) (*Connection, error) {
	one, err := at.dialer().apart(c.options...)
	if err != nil {
		return nil, err
	}
	if len(key) > 0 {
		one.key = key.at(at)
		var file string
		file, err = (&RunDir{Path: one.dir}).Write("known", at.keys().knownFile(one.key.entries(), "*", nil, true))
		// On the command line, because jump hosts must not get these.
		one.options = append(one.options, "-o", "StrictHostKeyChecking=yes", "-o", "UserKnownHostsFile="+file, "-o", "GlobalKnownHostsFile=/dev/null")
	}
	if err == nil {
		err = one.openOne(ctx, urgent)
	}
	if err != nil {
		_ = os.RemoveAll(one.dir)
		return nil, err
	}
	return one, nil
}

// race returns the first attempt that logs in; nil if all fail. No attempt begins while a host has shown its key
// and the login goes on: that can take long, or ask for a touch of a security key.
func race(ctx context.Context, all []*attempt, login func(context.Context, *Identity) (*Connection, error)) (won *attempt) {
	ctx, cancel := context.WithCancel(ctx)
	var work conc.WaitGroup
	var running []*attempt
	defer func() {
		cancel()
		work.Wait()
		for _, lost := range running {
			if lost.connection != nil {
				lost.connection.Close()
			}
		}
	}()
	ended := make(chan *attempt, len(all))
	for len(all)+len(running) > 0 {
		if len(all) > 0 && !slices.ContainsFunc(running, (*attempt).sawKey) {
			a := all[0]
			all, running = all[1:], append(running, a)
			work.Go(func() {
				a.connection, a.err = login(ctx, a.at)
				ended <- a
			})
		}
		select {
		case <-time.After(headStart):
		case a := <-ended:
			if running = slices.DeleteFunc(running, func(b *attempt) bool { return a == b }); a.err == nil {
				return a
			}
		}
	}
	return nil
}

func (a *attempt) sawKey() bool { return a.at.witness().sawKey() }

// sawKey reports whether the node's host has shown a key since ssh last began to connect.
func (w witness) sawKey() bool {
	return slices.ContainsFunc(w.shown(), func(s hostkeys.Shown) bool { return s.Node })
}

// failure is how the attempt failed.
func (a *attempt) failure() *remote.Error {
	failed := &remote.Error{Kind: remote.Unreachable, Cause: a.err}
	errors.As(a.err, &failed)
	return failed
}

// passedOver is the note about the addresses before the one that answered.
func passedOver(all []*attempt, won *attempt) []string {
	var why []string
	for _, a := range all[:slices.Index(all, won)] {
		what := " did not answer"
		switch a.failure().Kind {
		case remote.HostKeyRefused:
			what = " presented a different host key, so no login was tried"
		case remote.LoginRefused:
			what = " refused the login"
		}
		why = append(why, a.at.Settings.Host+what)
	}
	if why == nil {
		return nil
	}
	return []string{"reached at " + won.at.Settings.Host + ": " + strings.Join(why, "; ")}
}

// noAddress is the error when all attempts have failed. A wrong key beside a silent address is what a node that is
// off looks like from a foreign network, so that counts as unreachable. A node whose key has changed looks the same,
// so it does not count as offline.
func noAddress(all []*attempt) error {
	e := &remote.Error{Kind: remote.HostKeyRefused, Doing: fmt.Sprintf("trying %d addresses", len(all)), Words: "none accepted the login"}
	for _, a := range all {
		e.Awake = e.Awake || a.failure().Awake || a.failure().Kind == remote.HostKeyRefused
		switch failed := a.failure(); {
		case failed.Kind == remote.LoginRefused:
			e.Kind, e.Known = failed.Kind, failed.Known
		case e.Kind == remote.HostKeyRefused:
			e.Kind = failed.Kind
		}
	}
	if e.Kind == remote.HostKeyRefused && all[0].failure().Words != "" {
		e.Words, _, _ = strings.Cut(all[0].failure().Words, "\n") // it says what is wrong with the key
	}
	for _, a := range all {
		if a.failure().Known.Kind == cause.KeyRevoked && e.Kind != remote.LoginRefused {
			e.Known = a.failure().Known
		}
		text := a.err.Error()
		if a.failure().Kind == remote.HostKeyRefused && e.Kind != remote.HostKeyRefused {
			// Without the advice to remove the saved key, which would let a stranger in.
			text, _, _ = strings.Cut(text, "\n")
		}
		e.Words += "\n" + text
	}
	return e
}
