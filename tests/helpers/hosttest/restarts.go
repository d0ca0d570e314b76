package hosttest

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// placementScripts is the folder of the scripts that restart the units of secrets.
const placementScripts = "secrets/placement/"

// hasNewSecret reports whether a change that has not ended yet has placed this secret.
func (m *Machine) hasNewSecret(name string) bool {
	return m.SecretStates[name] == host.SecretSame && m.KeptSecrets != nil
}

// surveySecrets is survey.sh. Each survey finds the units in their first run.
func (m *Node) surveySecrets(vars Vars, f *factLines) {
	var changed []string
	for _, name := range []string{"dies", "used", "sshd"} {
		isRestored := m.KeptSecrets[name] != "" && slices.Contains(m.FailedUnits, name+".service")
		if m.hasNewSecret(name) || isRestored {
			changed = append(changed, name+".service")
			f.say("changed", name+".service first")
		}
	}
	for _, unit := range lists.Union(changed, strings.Fields(vars["requested"])) {
		f.say("before-property", unit+" Id "+unit)
		f.say("before-state", unit+" "+m.stateOf(unit)+" first")
	}
}

func (m *Machine) stateOf(unit string) string {
	if slices.Contains(m.FailedUnits, unit) {
		return "failed"
	}
	return "active"
}

// settleSecrets is settle.sh, without its reading of the host. It restarts only what it is told to.
func (m *Node) settleSecrets(vars Vars, f *factLines) {
	m.deeds |= didPlace
	restarted := strings.Fields(vars["first_restart"] + " " + vars["second_restart"])
	for _, unit := range restarted {
		name := strings.TrimSuffix(unit, ".service")
		if m.hasNewSecret(name) {
			m.risks("the restart of units with new secrets")
		}
		if name == "dies" && m.hasNewSecret(name) {
			m.FailUnit(unit)
		} else if name == "dies" {
			m.RepairUnits(unit)
		}
	}
	if vars["guarded"] != "" && vars["timer"] != "" {
		m.guardRestarts(vars["timer"])
	}
	replaced := m.KeptSecrets["sshd"] == host.SecretChanged || m.KeptSecrets["sshd"] == host.SecretMissing
	m.BadKey = m.SecretStates["sshd"] == host.SecretSame && (m.BadKey || replaced && slices.Contains(restarted, "sshd.service"))
	for unit := range strings.FieldsSeq(vars["reported"]) {
		f.say("steady-state", unit+" "+m.stateOf(unit)+" second")
	}
	m.sayDown(f)
}
