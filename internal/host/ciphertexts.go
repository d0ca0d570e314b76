package host

import (
	"encoding/json"
	"strings"
	"time"
)

// Ciphertext is an encrypted file whose value a host has, or has had, as one of its secrets.
type Ciphertext struct {
	Secret string `json:"secret"`
	Digest string `json:"digest"`
	// ReplacedBy is zero while the value is in place. Branch is the [Stamp.Branch] of that deploy.
	ReplacedBy Deployer `json:"replacedBy,omitzero"`
	Branch     string   `json:"branch,omitzero"`
	// Merged is the date of the first commit of the main branch that was deployed without this value.
	Merged time.Time `json:"merged,omitzero"`
}

// IsReplaced reports whether the host has got another value since.
func (c Ciphertext) IsReplaced() bool { return c.ReplacedBy != Deployer{} }

// CiphertextsLine is a further line of the secrets' deploy record. The last such line counts.
func CiphertextsLine(all []Ciphertext) string {
	all = append([]Ciphertext{}, all...)
	for i, c := range all {
		all[i].ReplacedBy = c.ReplacedBy.WithoutJob() // a link for each of them would fill the record
	}
	// #nosec G117 -- Secret is a name, not a value
	text, _ := json.Marshal(all) // fails only for a year beyond 9999
	return string(text)
}

func parseCiphertexts(record string) (all []Ciphertext) {
	for line := range strings.SplitSeq(record, "\t") {
		var listed []Ciphertext
		if json.Unmarshal([]byte(line), &listed) == nil {
			all = listed
		}
	}
	for i, c := range all {
		all[i].ReplacedBy = c.ReplacedBy.Plain()
	}
	return all
}
