package nodemap

import (
	"bytes"
	"encoding/json"
	"path"
	"slices"
	"strings"
)

// Services has globs for the names of services. A map may write true for all that keep data, which is kept as [AnyService].
type Services []string

// AnyService stands for every service that keeps data.
const AnyService = "*"

// UnmarshalJSON reads a boolean or a list.
func (s *Services) UnmarshalJSON(text []byte) error {
	*s = nil
	var isOn bool
	if json.Unmarshal(text, &isOn) == nil {
		if isOn {
			*s = Services{AnyService}
		}
		return nil
	}
	return json.Unmarshal(text, (*[]string)(s))
}

// MatchService reports whether a glob matches a service, with or without ".service". One in a NixOS container, such as
// container@db/postgresql, also matches by its own name and by the container's.
func MatchService(glob, service string) bool {
	container, _, _ := strings.Cut(service, "/")
	return slices.ContainsFunc([]string{service, path.Base(service), container}, func(name string) bool {
		return matchUnit(glob, name) || matchUnit(glob, name+".service")
	})
}

// IsBackup reports whether the step is due only before an upgrade.
func (s Step) IsBackup() bool { return len(s.OnUpgrade) > 0 }

// UnmarshalJSON reads a step, whose goBack may be [UnlessUpgraded]. It refuses unknown fields, so that a plan of a later release
// loses none.
func (s *Step) UnmarshalJSON(text []byte) error {
	type plain Step
	written := struct {
		*plain
		GoBack json.RawMessage `json:"goBack"`
	}{plain: (*plain)(s)}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&written); err != nil {
		return err
	}
	var mode Deploy
	err := mode.decodeAutoRollback(written.GoBack)
	s.GoBack = mode.GoesBack()
	s.UnlessUpgraded = s.UnlessUpgraded || mode.KeepsUpgrades()
	return err
}
