// Package guard has the scripts of the one unit that acts on a host without the deployer. README.md explains when it does.
//
// The guard switches back with the scripts of package activate. So that package assembles its programs, starts it with a run, and
// gives it orders; see activate/guard.go.
package guard

import "embed"

// Files are the guard's scripts.
//
//go:embed *.sh
var Files embed.FS
