package nodemap

import (
	"encoding/json"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// buildHostSeparator separates the names in [Deploy.BuildHost], as in Nix's setting `builders`. It is not a comma,
// because a user name may contain one.
const buildHostSeparator = ";"

// SplitBuildHosts returns the names in a value of [Deploy.BuildHost].
func SplitBuildHosts(value string) []string {
	if value == "" {
		return nil
	}
	return strings.Split(value, buildHostSeparator)
}

// JoinBuildHosts returns the value of [Deploy.BuildHost] for some names, without repeating any.
func JoinBuildHosts(names []string) string {
	return strings.Join(lists.Distinct(names), buildHostSeparator)
}

// UnmarshalJSON reads the settings, whose buildHost is a name or a list of names, and whose goBack may be [UnlessUpgraded].
func (d *Deploy) UnmarshalJSON(text []byte) error {
	type plain Deploy
	written := struct {
		*plain
		BuildHost json.RawMessage `json:"buildHost"`
		GoBack    json.RawMessage `json:"goBack"`
	}{plain: (*plain)(d)}
	if err := json.Unmarshal(text, &written); err != nil {
		return err
	}
	if err := d.decodeAutoRollback(written.GoBack); err != nil || written.BuildHost == nil {
		return err
	}
	if written.BuildHost[0] != '[' {
		return json.Unmarshal(written.BuildHost, &d.BuildHost)
	}
	var names []string
	err := json.Unmarshal(written.BuildHost, &names)
	d.BuildHost = new(JoinBuildHosts(names))
	return err
}
