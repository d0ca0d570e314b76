package ssh

import (
	"context"
	"errors"
	"os"

	"github.com/deploy-ssh/deploy-ssh/internal/child"
	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// firstLogin logs in where [firstContact] has chosen. That is a new connection, which somebody may lead elsewhere. So
// ssh accepts only the key that was compared, and we save it in ssh's place.
func (c *Connection) firstLogin(ctx context.Context, a *attempt, urgent bool) (*Connection, error) {
	if !a.at.takesFirstKey() {
		return c.loginAt(ctx, a.at, nil, urgent)
	}
	revoked, err := c.identity.savedKeys(ctx) // none is trusted yet
	if err != nil {
		return nil, err
	}
	one, err := c.loginAt(ctx, a.at, append(revoked, savedKey{hostkeys.Entry{Key: a.key}, a.at.checked[0]}), urgent)
	if err == nil {
		_ = a.at.saveKey(ctx, one.dir, a.key) // notSaved tells the operator
		return one, nil
	}
	for _, s := range a.at.shown() {
		if s.Node && s.Key != a.key {
			return nil, &remote.Error{Kind: remote.HostKeyRefused, Doing: "connecting to " + a.at.Settings.Host, Words: "the host key changed between two connections" +
				"\n  first: " + hostkeys.Fingerprint(a.key) + "\n  then:  " + hostkeys.Fingerprint(s.Key) + "\n" + pinItsKey}
		}
	}
	return nil, err
}

const pinItsKey = "pin the key from the host's /etc/ssh in the node's hostKey"

// saveKey saves the node's first key where and how ssh would. scratch is a private directory.
func (id *Identity) saveKey(ctx context.Context, scratch, key string) error {
	h := id.checked[0]
	files := id.client.files(id.Effective, userFiles)
	if len(files) == 0 {
		return nil
	}
	entry, err := (&RunDir{Path: scratch}).Write("first", h.name+" "+key+"\n")
	if err == nil && id.Effective.Get("hashknownhosts") == "yes" {
		ctx, cancel := context.WithTimeout(ctx, keyTimeout)
		defer cancel()
		_, err = id.client.Local.Run(ctx, child.Command{Name: "ssh-keygen", Args: []string{"-H", "-f", entry}})
	}
	if err != nil {
		return err
	}
	line, err := os.ReadFile(entry)
	if err != nil {
		return err
	}
	path := id.client.absolute(files[0])
	if old, _ := os.ReadFile(path); len(old) > 0 && old[len(old)-1] != '\n' {
		line = append([]byte{'\n'}, line...)
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(line)
	return errors.Join(err, file.Close())
}
