package report

import (
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Collected says what the verb gc has freed on a node's host, or would free.
type Collected struct {
	Time time.Time `json:"time"`
	Node string    `json:"node"`
	// Verdict says why the host was not cleaned up, or only in part; else empty.
	Verdict verdict.Verdict `json:"verdict,omitempty"`
	Reason  string          `json:"reason,omitempty"`
	// Preview is set if nothing was deleted. The sizes are then estimates.
	Preview bool `json:"preview,omitempty"`
	// Freed is absent if the host's store was not reached.
	Freed *Freed `json:"freed,omitempty"`
	// Spare is what deleting all generations that the host doesn't need would free in addition. It is present only if no
	// setting says how many to keep.
	Spare *Freed `json:"spare,omitempty"`
	// StoreAvailable is the free space on the store's file system at the end, in bytes.
	StoreAvailable int64 `json:"storeAvailable,omitempty"`
	// BootAvailable is that of /boot; absent unless it is a file system of its own.
	BootAvailable *int64   `json:"bootAvailable,omitempty"`
	Notes         []string `json:"notes,omitempty"`
	Seconds       float64  `json:"seconds"`
}

// Freed counts what is deleted on a host.
type Freed struct {
	// Generations are the numbers of system generations, the oldest first.
	Generations []int `json:"generations,omitempty"`
	// StaleEntries counts the boot entries of generations that something else had deleted.
	StaleEntries int `json:"staleEntries,omitempty"`
	// StoreBytes is the size of the store paths, and BootBytes that of the boot loader's files.
	StoreBytes int64 `json:"storeBytes"`
	BootBytes  int64 `json:"bootBytes"`
}

// Any reports whether there is anything to delete.
func (f *Freed) Any() bool {
	return f != nil && (len(f.Generations) > 0 || f.StoreBytes > 0 || f.StaleEntries > 0)
}

func (c Collected) outcome() (string, verdict.Verdict, int) {
	return Planned{Node: c.Node, Verdict: c.Verdict}.outcome()
}
