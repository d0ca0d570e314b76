package bootmenu

import (
	"maps"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// disk is a copy of a partition on which a run is simulated. Its free space may become negative.
type disk struct {
	Partition
	leastFree int64
	written   map[string]bool
}

func newDisk(p Partition) *disk {
	p.Files = maps.Collect(maps.All(p.Files))
	return &disk{Partition: p, leastFree: p.Free, written: map[string]bool{}}
}

// take uses the room for a new file.
func (d *disk) take(size int64) {
	d.borrow(size)
	d.Free -= d.blocks(size)
}

// borrow uses the room for a temporary file that then replaces one of the same size.
func (d *disk) borrow(size int64) { d.leastFree = min(d.leastFree, d.Free-d.blocks(size)) }

func (d *disk) write(files []bootFile) {
	for _, f := range files {
		_, exists := d.Files[f.name]
		switch {
		case !exists:
			d.take(f.size)
			d.Files[f.name] = f.size
		case f.rewritten && !d.written[f.name]:
			d.borrow(f.size)
		}
		d.written[f.name] = true
	}
}

func (d *disk) remove(matches func(name string) bool) {
	for name, size := range d.Files {
		if matches(name) {
			d.Free += d.blocks(size)
			delete(d.Files, name)
		}
	}
}

// takeEntries removes a loader's entries from the list, and returns them.
func (d *disk) takeEntries(kind Kind) []Entry {
	taken := lists.Filter(d.Entries, func(e Entry) bool { return e.Kind == kind })
	d.Entries = lists.Filter(d.Entries, func(e Entry) bool { return e.Kind != kind })
	return taken
}
