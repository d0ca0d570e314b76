package host

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"
)

// Hold is the lock that one deploy has on a host, from its first change to its end.
type Hold struct {
	// Run is the deploy of the node.
	Run string `json:"run"`
	Deployer
	// Since is when it took the host, by the deployer's clock.
	Since time.Time `json:"since"`
	// Process is the deployer's, in words that only its own machine understands.
	Process string `json:"-"`
}

// holder is a hold as a host keeps it.
type holder struct {
	Hold
	Process string `json:"process"`
}

// Line is what a host keeps about the holder.
func (h Hold) Line() string {
	text, _ := json.Marshal(holder{h, h.Process}) // fails only for a year beyond 9999
	return string(text)
}

func (h Hold) String() string {
	if h.IsGuard() {
		return "the guard of the deploy " + strings.TrimSuffix(h.Run, guardSuffix)
	}
	if h.User == "" {
		return "the deploy " + h.Run
	}
	if h.Since.IsZero() {
		return "the deploy by " + h.Deployer.String()
	}
	return "the deploy by " + h.Deployer.String() + " (started " + minute(h.Since) + ")"
}

// Held says who holds the host; empty if nobody does.
func (s State) Held() string {
	if s.Hold == nil {
		return ""
	}
	return "locked for " + s.Hold.String()
}

// LastHold is the last deploy that has changed a host, whether or not it still holds it. Until changes with each renewal.
type LastHold struct{ Run, Until string }

// parseHold reads "ID UNTIL LEFT WHO". A holder whose name can't be read holds the host, too.
func parseHold(h *Host, value string) error {
	part := append(strings.SplitN(value, " ", 4), "", "", "")
	h.LastHold = LastHold{part[0], part[1]}
	if left, _ := strconv.Atoi(part[2]); left <= 0 {
		return nil
	}
	var who holder
	// Go reads some times that it refuses to write, which would cost us the record.
	if json.Unmarshal([]byte(part[3]), &who) != nil || who.Line() == "" {
		who = holder{}
	}
	h.Hold = &Hold{Run: PlainName(part[0]), Deployer: who.Deployer.Plain(), Since: who.Since, Process: who.Process}
	return nil
}
