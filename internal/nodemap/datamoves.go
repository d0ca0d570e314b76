package nodemap

import (
	"encoding/json"
	"path"
	"slices"
	"strings"
)

// This file recognises the library's modules for data, moveData and postgresUpgrade. A map can rename a module, so they are known
// by the first word of their step's script, which nix/data/default.nix writes.

const (
	moveTask    = "task=move_service_data "
	upgradeTask = "task=upgrade_cluster "
)

// MovesData reports whether the step is the one with which moveData or postgresUpgrade stops services and copies their data.
func (s Step) MovesData() bool { return s.runsTask(moveTask) || s.runsTask(upgradeTask) }

func (s Step) runsTask(task string) bool {
	return s.Module != "" && strings.HasPrefix(s.Run.Script, task)
}

// DataMove is one use of moveData.
type DataMove struct {
	// Step is the name of its step in `before`.
	Step string
	// Services are units, with their suffix.
	Services []string
	From, To string
}

// DataMoves are the node's uses of moveData, in their order.
func (n Node) DataMoves() (all []DataMove) {
	for _, step := range n.Before {
		var config struct {
			Service  unitNames `json:"service"`
			From, To string
		}
		if step.runsTask(moveTask) && n.readConfig(step.Module, &config) {
			all = append(all, DataMove{Step: step.Name, Services: config.Service, From: path.Clean(config.From), To: path.Clean(config.To)})
		}
	}
	return all
}

// PostgresUpgrade is one use of postgresUpgrade, with its major versions.
type PostgresUpgrade struct{ From, To int }

// PostgresUpgrades are the node's uses of postgresUpgrade.
func (n Node) PostgresUpgrades() (all []PostgresUpgrade) {
	for _, step := range n.Before {
		var config PostgresUpgrade
		if step.runsTask(upgradeTask) && n.readConfig(step.Module, &config) {
			all = append(all, config)
		}
	}
	return all
}

// readConfig reports whether the node has a module whose configuration fits into config.
func (n Node) readConfig(module string, config any) bool {
	i := slices.IndexFunc(n.Modules, func(m Module) bool { return m.Name == module })
	return i >= 0 && json.Unmarshal(n.Modules[i].Config, config) == nil
}

// unitNames is the argument `service`: one name or a list, in which ".service" may be left out.
type unitNames []string

func (u *unitNames) UnmarshalJSON(data []byte) error {
	names := []string{""}
	if json.Unmarshal(data, &names[0]) != nil {
		if err := json.Unmarshal(data, &names); err != nil {
			return err
		}
	}
	for _, name := range names {
		if !slices.Contains([]string{".service", ".socket", ".timer", ".path", ".target"}, path.Ext(name)) {
			name += ".service"
		}
		*u = append(*u, name)
	}
	return nil
}
