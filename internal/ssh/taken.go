package ssh

import (
	"bytes"
	"context"
	"os"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
)

// TakenError says that a host got no login because it showed one of [Settings.Taken].
type TakenError struct{ Key, Node string }

func (e *TakenError) Error() string { return "the host shows the pinned key of node " + e.Node }

// revoke has the witness name the taken and the revoked keys, so that ssh neither saves one nor logs in.
func (id *Identity) revoke() error {
	if len(id.Settings.Taken)+len(id.revoked) == 0 {
		return nil
	}
	var text strings.Builder
	for _, e := range id.revoked {
		text.WriteString("@revoked * " + e.Key + "\n")
	}
	for key := range id.Settings.Taken {
		text.WriteString("@revoked * " + key + "\n")
	}
	_, err := (&RunDir{Path: id.dir}).Write(hostkeys.Revoked("witness"), text.String())
	return err
}

// findRevoked reads what the user's files and ours revoke for a pinned node, whose ssh reads none of them.
func (id *Identity) findRevoked(ctx context.Context) error {
	config, err := id.userConfig(ctx, id.Settings.Host, id.Effective.Get("user"))
	if err != nil {
		return err
	}
	// Few files revoke anything, and each look costs a process.
	files := slices.DeleteFunc(id.together(config.userFiles, config.globalFiles), func(file string) bool {
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
			return true
		}
		text, _ := os.ReadFile(file)
		return !bytes.Contains(text, []byte("@revoked"))
	})
	entries, err := id.client.lookUp(ctx, files, id.Effective.KnownAs())
	id.revoked = slices.DeleteFunc(entries, hostkeys.Entry.Trusts)
	return err
}

// showedTaken returns a [*TakenError] if the node's host has shown a taken key.
func (id *Identity) showedTaken() error {
	for _, s := range id.shown() {
		if node := id.Settings.Taken[s.Key]; s.Node && node != "" {
			return &TakenError{s.Key, node}
		}
	}
	return nil
}
