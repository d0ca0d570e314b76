package trial

import "github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"

// Way is one way to copy.
type Way struct {
	Name string
	// command copies $toplevel.
	command string
	// compressed is whether the connection that we open for Nix compresses.
	compressed bool
	// ours is set for deploy-ssh, which opens its own connection and tells how long
	// the copy alone took.
	ours bool
	// onHost is set when the host runs the command, and fetches from $cache.
	onHost bool
	// connects is set when Nix opens its own connections.
	connects bool
}

// Ours is deploy-ssh with some flags.
func Ours(name, flags string) Way {
	return Way{Name: name, ours: true, command: rigworld.Program + " .#pushed --goal push --json " + flags}
}

// NixCopy is nix copy to a store of the scheme ssh or ssh-ng, over a connection that is already open.
func NixCopy(name, scheme string, compressed bool) Way {
	command := "nix --extra-experimental-features nix-command copy --no-check-sigs --to " + scheme + "://root@" + Host + " $toplevel"
	return Way{Name: name, command: command, compressed: compressed}
}

// OtherProgram is where the deployer has a second build of deploy-ssh.
const OtherProgram = "/root/other-deploy-ssh"

// Other is that build, with its defaults.
func Other(name string) Way {
	return Way{Name: name, ours: true, command: OtherProgram + " .#pushed --goal push --json"}
}

// NixCopyLoop repeats nix copy over new connections until it succeeds.
func NixCopyLoop(name string) Way {
	return Way{Name: name, connects: true, command: `sh -c "until ` + NixCopy(name, "ssh-ng", false).command + `; do :; done"`}
}

// With adds flags to the command.
func (w Way) With(flags string) Way {
	w.command += " " + flags
	return w
}

// CopyClosure is nix-copy-closure over a connection that is already open.
func CopyClosure(name string, compressed bool) Way {
	return Way{Name: name, command: "nix-copy-closure --to root@" + Host + " $toplevel", compressed: compressed}
}

// Download is the host's own download from a binary cache.
func Download(name string) Way {
	return Way{Name: name, onHost: true, command: "nix-store --realise --option substituters $cache --option require-sigs false $toplevel"}
}
