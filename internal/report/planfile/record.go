package planfile

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// maxRecord is how many bytes of the file the record of one node may take. Its host decides most of them. Ten thousand
// changed packages fit.
const maxRecord = 4_000_000

// Fits refuses a record so large that a few of its kind would spoil the file for all nodes.
func Fits(p report.Planned) error {
	const depth = 4 // in the envelope, the plan, its nodes and the node
	text, err := json.MarshalIndent(p, strings.Repeat(indent, depth), indent)
	if err == nil && len(text) > maxRecord {
		err = fmt.Errorf("its plan takes %s, but a plan file has %s for each node; plan without --out to see what the host says",
			bytesize.Text(int64(len(text))), bytesize.Text(maxRecord))
	}
	return err
}

// Redact is [redact.In] for a record. It keeps the build host, and the ids and systems with which an apply compares the host: a weak
// secret can be a part of one by chance.
func Redact(r redact.Redactor, p report.Planned, names map[string]bool) report.Planned {
	clean := redact.In(r, p, names)
	clean.BuildHost = p.BuildHost
	if now := clean.Now; now != nil {
		now.Identity, now.Running, now.Profile, now.BootEntry = p.Now.Identity, p.Now.Running, p.Now.Profile, p.Now.BootEntry
		for i, was := range p.Now.Profiles {
			now.Profiles[i].Name, now.Profiles[i].Package, now.Profiles[i].Running = was.Name, was.Package, was.Running
		}
	}
	return clean
}
