package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// keyTypes are the host-key algorithms that are asked for, one connection each:
// a host shows one key in each connection.
var keyTypes = []string{
	"ssh-ed25519",
	"ecdsa-sha2-nistp256,ecdsa-sha2-nistp384,ecdsa-sha2-nistp521",
	"rsa-sha2-512,rsa-sha2-256",
}

// ShowHostKeys returns the public keys that the node shows, over the node's own way,
// jump hosts and all. No login on the node is tried. The error is an [*remote.Error] when it showed none.
func (id *Identity) ShowHostKeys(ctx context.Context) ([]string, error) {
	if err := id.keys().refuseUnsafe(id.keys().onAllWays(false)); err != nil {
		return nil, err
	}
	// Jump hosts' first keys are saved; where they can't be, the node's are shown all the same.
	if _, err := id.keys().prepareSaving(); err != nil {
		return nil, err
	}
	at, err := id.dialer().answering(ctx)
	if err != nil {
		return nil, err
	}
	var keys []string
	var last error
	for _, types := range keyTypes {
		key, err := at.dialer().showHostKey(ctx, types)
		if err != nil {
			last = err
			if way, ok := errors.AsType[*remote.Error](err); ok && strings.Contains(way.Words, "no matching host key type found") {
				continue
			}
			return keys, err
		}
		keys = lists.Distinct(keys, []string{key})
	}
	if len(keys) == 0 {
		return nil, last
	}
	return keys, nil
}

func (d dialer) showHostKey(ctx context.Context, types string) (key string, err error) {
	doing := "asking " + d.Settings.Host + " for its host key"
	failed := d.scouted(ctx, doing, func() *remote.Error {
		return d.paced(ctx, doing, func() (failed *remote.Error) {
			key, failed = d.askForKey(ctx, doing, types)
			return failed
		})
	})
	if failed != nil {
		return "", failed
	}
	node, _ := d.penalties()
	node.add(time.Now(), noAuth)
	return key, nil
}

func (d dialer) askForKey(ctx context.Context, doing, types string) (string, *remote.Error) {
	limit := cmp.Or(d.client.LoginTimeout, defaultLoginTimeout)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("no answer within %v", limit))
	defer cancel()
	words := &child.Tail{Limit: 64 << 10}
	args, stderr, flush := d.logging(words)
	for _, s := range d.substitutes {
		args = append(args, "-o", s[0]+"="+s[1])
	}
	for _, option := range []string{
		// Only the command line comes before the file. It is not handed on to hops.
		"KnownHostsCommand=" + hostkeys.Command(d.files.witness, true),
		"HostKeyAlgorithms=" + types,
		"StrictHostKeyChecking=yes",
		"UserKnownHostsFile=none",
		"GlobalKnownHostsFile=none",
		"NoHostAuthenticationForLocalhost=no",
		"VerifyHostKeyDNS=no",
		"CheckHostIP=no",
		"ControlPath=none",
		"PreferredAuthentications=none",
	} {
		args = append(args, "-o", option)
	}
	_ = os.Remove(hostkeys.Record(d.files.witness))
	_, err := d.client.Local.Run(ctx, child.Command{Name: "ssh", Args: append(args, "-N", "--", d.Settings.Host), Env: hostkeys.Login(), Stderr: stderr})
	flush()
	if shown := d.witness().shown(); len(shown) > 0 && shown[len(shown)-1].Node {
		return shown[len(shown)-1].Key, nil
	}
	m := readMessages(words.Text())
	if failed, ok := errors.AsType[*child.Error](err); ok && failed.Cause != nil {
		return "", &remote.Error{Kind: remote.Unreachable, Doing: doing, Words: m.unrefused(), Cause: failed.Cause}
	}
	if m.kind != remote.Unreachable { // the refusal of a jump host, or its banner says so
		return "", (&Connection{client: d.client, identity: d.Identity}).refused(ctx, doing, words.Text())
	}
	return "", &remote.Error{Kind: m.kind, Doing: doing, Words: cmp.Or(m.String(), "it showed no key"), Awake: m.disagree()}
}
