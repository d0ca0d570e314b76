package colleagues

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
func (s *Source) checkDigests() []uint32 {
	all := []uint32{}
	for _, step := range s.Steps {
		if step.Check != nil {
			all = append(all, CheckDigests(step)...)
		}
	}
	if s.LacksSteps || len(all) > mostDigests {
		return nil
	}
	return all
}

// addedChecks are those of the node that a record lacks, unless that names no checks at all.
func (s *Source) addedChecks(record *host.Stamp) []uint32 {
	if record == nil || record.Checks == nil {
		return nil
	}
	return slices.DeleteFunc(s.checkDigests(), func(digest uint32) bool { return slices.Contains(record.Checks, digest) })
}

func checksLine(digests []uint32) string {
	line, _ := json.Marshal(map[string][]uint32{"checks": digests}) // numbers always can be encoded
	return string(line)
}
