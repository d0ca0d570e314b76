package ssh

// TakenError says that a host got no login because it showed one of [Settings.Taken].
type TakenError struct{ Key, Node string }

func (e *TakenError) Error() string { return "the host shows the pinned key of node " + e.Node }

// showedTaken returns a [*TakenError] if the node's host has shown a taken key.
func (w witness) showedTaken() error {
	for _, s := range w.shown() {
		if node := w.Settings.Taken[s.Key]; s.Node && node != "" {
			return &TakenError{s.Key, node}
		}
	}
	return nil
}
