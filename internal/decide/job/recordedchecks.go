package job

import (
	"encoding/json"
	"hash/fnv"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// mostDigests keeps a deploy record below the length that the probe reads.
const mostDigests = 200

// CheckDigests stand for a step's check in [host.Stamp.Checks]. One is of its name and one of its content, so that a check that
// was renamed or edited still counts as deployed.
func CheckDigests(step nodemap.Step) (all []uint32) {
	content, _ := json.Marshal(step.Check) // it has come from JSON
	for _, text := range [][]byte{[]byte(step.Name), content} {
		digest := fnv.New32a()
		_, _ = digest.Write(text) // a hash never fails
		all = append(all, digest.Sum32())
	}
	return all
}

// checkDigests are those of all checks of the node; nil if the record can't name them all.
func (p *Plan) checkDigests() []uint32 {
	all := []uint32{}
	for _, step := range slices.Concat(p.Node.Before, p.Node.After) {
		if step.Check != nil {
			all = append(all, CheckDigests(step)...)
		}
	}
	if len(p.Node.LeftOut) > 0 || len(all) > mostDigests {
		return nil
	}
	return all
}

// addedChecks is the line for a record that lacks some of the node's checks; empty for any other.
func (p *Plan) addedChecks(record *host.Stamp) string {
	if record == nil || record.Checks == nil {
		return ""
	}
	added := slices.DeleteFunc(p.checkDigests(), func(digest uint32) bool { return slices.Contains(record.Checks, digest) })
	if len(added) == 0 {
		return ""
	}
	line, _ := json.Marshal(map[string][]uint32{"checks": added})
	return string(line)
}
