package report

// Reach says what the map can do on the deployer. It comes before any of that happens, and only if there is something to say.
type Reach struct {
	// Uses are sorted with the riskiest first. Not every command uses all of them.
	Uses []Use `json:"uses"`
	// LeftOut names what --untrusted leaves out. If it is set, none of the uses happens.
	LeftOut []string `json:"leftOut,omitempty"`
}

// Use is a part of the map that uses the deployer. It lacks the command, which may contain a secret.
type Use struct {
	// Kind is "runs", "writes", "reads", or "sets" for an ssh option that is not known to be harmless.
	Kind string `json:"kind"`
	// Place names the part, such as "ssh option ProxyCommand".
	Place string   `json:"place"`
	Nodes []string `json:"nodes"`
	// Known says that an earlier run of this map has named it, so that a person needs to read it only with --verbose.
	Known bool `json:"-"`
}
