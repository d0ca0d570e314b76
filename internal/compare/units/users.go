package units

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Action is what a switch does to a unit. To stop it and start it again is a restart.
type Action string

const (
	Restart Action = "restart"
	Reload  Action = "reload"
	Start   Action = "start"
	Stop    Action = "stop"
	// Keep is for a unit that has changed, but keeps running as it is.
	Keep Action = "keep"
)

// UserUnit is what a switch does to a unit in /etc/systemd/user.
type UserUnit struct {
	Unit string `json:"unit"`
	// Action is "restart", "reload", "start", "stop", or "keep" for a changed unit that keeps running.
	Action Action `json:"action"`
	// Users are those for whom it happens.
	Users []string `json:"users"`
}

// Actions are the lists of one service manager's switch. A unit can be in both Stop and Start.
type Actions struct{ Stop, Start, Restart, Reload, Keep []string }

// userActivation is restarted by every switch, for every user.
const userActivation = "nixos-activation.service"

// ByUnit turns the actions of each user's service manager into a list of units.
func ByUnit(users map[string]Actions) (all []UserUnit) {
	for _, user := range slices.Sorted(maps.Keys(users)) {
		a, actions := users[user], map[string]Action{}
		for _, list := range []struct {
			action Action
			units  []string
		}{{Keep, a.Keep}, {Reload, a.Reload}, {Start, a.Start}, {Stop, a.Stop}, {Restart, a.Restart}} {
			for _, unit := range list.units {
				if list.action == Stop && actions[unit] == Start {
					actions[unit] = Restart
				} else {
					actions[unit] = list.action
				}
			}
		}
		for unit, action := range actions {
			if unit == userActivation || strings.HasSuffix(unit, ".target") {
				continue
			}
			i := slices.IndexFunc(all, func(u UserUnit) bool { return u.Unit == unit && u.Action == action })
			if i < 0 {
				i, all = len(all), append(all, UserUnit{Unit: unit, Action: action})
			}
			all[i].Users = append(all[i].Users, user)
		}
	}
	slices.SortFunc(all, func(a, b UserUnit) int { return cmp.Or(cmp.Compare(a.Unit, b.Unit), cmp.Compare(a.Action, b.Action)) })
	return all
}

// predictUsers applies the rules for system units to each user's service manager, as switch-to-configuration does.
func predictUsers(before, after System, h Host) (_ []UserUnit, unknown []string) {
	users := map[string]Actions{}
	for user, states := range h.Users {
		p := Predict(System{Units: before.UserUnits}, System{Units: after.UserUnits}, Host{States: states})
		unknown = append(unknown, p.Unknown...)
		a := Actions{
			Stop: slices.Concat(p.Stop, p.StayDown), Start: slices.Concat(p.Start, p.OnDemand, p.Wanted), Reload: p.Reload,
			Restart: append(lists.Without(lists.Union(p.Dependents), p.StayDown), p.Restart...), Keep: slices.Concat(p.Kept, p.Ignored),
		}
		if after.LeavesUserUnits {
			a = Actions{Keep: slices.Concat(a.Stop, a.Restart, a.Reload, a.Keep)}
		}
		users[user] = a
	}
	if len(h.UnreadUsers) > 0 {
		unknown = append(unknown, "user units change, and those that run could not be listed for "+strings.Join(h.UnreadUsers, ", "))
	}
	return ByUnit(users), lists.Union(unknown)
}
