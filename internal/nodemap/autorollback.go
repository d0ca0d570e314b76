package nodemap

import (
	"encoding/json"
	"errors"
	"strconv"
)

// UnlessUpgraded is the value of autoRollback that rolls back only if the deploy upgrades no service that keeps data.
const UnlessUpgraded = "unless-upgraded"

// SetAutoRollback accepts a boolean or [UnlessUpgraded].
func (d *Deploy) SetAutoRollback(text string) error {
	if text == UnlessUpgraded {
		d.GoBack, d.UnlessUpgraded = new(true), new(true)
		return nil
	}
	on, err := strconv.ParseBool(text)
	if err != nil {
		return errors.New("write true, false or " + UnlessUpgraded)
	}
	d.GoBack, d.UnlessUpgraded = &on, nil
	return nil
}

// KeepsUpgrades reports whether an upgrade prevents the automatic rollback.
func (d Deploy) KeepsUpgrades() bool { return d.UnlessUpgraded != nil && *d.UnlessUpgraded }

// decodeAutoRollback reads the value from a map or from a saved plan.
func (d *Deploy) decodeAutoRollback(value json.RawMessage) error {
	if value == nil {
		return nil
	}
	var name string
	if json.Unmarshal(value, &name) == nil && name == UnlessUpgraded {
		return d.SetAutoRollback(name)
	}
	return json.Unmarshal(value, &d.GoBack)
}
