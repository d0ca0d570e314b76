package ssh

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
)

// TakenError says that a host got no login because it showed one of [Settings.Taken].
type TakenError struct{ Key, Node string }

func (e *TakenError) Error() string { return "the host shows the pinned key of node " + e.Node }

// revokeTaken has the witness name the taken keys as revoked, so that ssh neither saves one nor logs in.
func (id *Identity) revokeTaken() error {
	if len(id.Settings.Taken) == 0 {
		return nil
	}
	var text strings.Builder
	for key := range id.Settings.Taken {
		text.WriteString("@revoked * " + key + "\n")
	}
	_, err := (&RunDir{Path: id.dir}).Write(hostkeys.Revoked("witness"), text.String())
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
