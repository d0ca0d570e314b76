package hosttest

// setFreeze does what deploy/freeze.sh does.
func (m *Node) setFreeze(vars Vars) {
	switch {
	case vars["record"] != "":
		m.freezeHistory += "frozen " + vars["record"] + "\n"
	case m.Freeze != "":
		m.freezeHistory += "lifted " + vars["lift"] + "\n"
	}
	m.Freeze = vars["record"]
}
