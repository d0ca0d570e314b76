package remote

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// kept are the variables that a host's scripts inherit: where things are, who runs them,
// how the host's Nix reaches its store and its caches, and what systemd tells the end of a
// unit by. Nothing here changes what a tool prints or how it reads its options.
var kept = []string{
	"HOME", "USER", "LOGNAME", "TMPDIR", "XDG_STATE_HOME",
	"LANG", "LC_CTYPE", "LC_COLLATE", "LOCALE_ARCHIVE", // for a switch and for the operator's actions; LC_ALL wins elsewhere
	"NIX_REMOTE", "LOGIN_NIX_REMOTE", "NIX_SSL_CERT_FILE", "SSL_CERT_FILE",
	"http_proxy", "https_proxy", "ftp_proxy", "all_proxy", "no_proxy", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY",
	"SSH_CONNECTION", // for the rollback timer; no ancestor may have it, because each shell has replaced itself
	"SERVICE_RESULT", "EXIT_CODE", "EXIT_STATUS",
}

// CleanShell is a text for /bin/sh that becomes a /bin/sh with the same arguments and
// standard input, in an environment that we set. What the host's login, PAM, sudo or systemd
// export (POSIXLY_CORRECT, SYSTEMD_COLORS, shell functions, SHELLOPTS …) would change what
// tools answer. PATH finds the tools of a NixOS host whatever the login has, and a Nix that only the user has. With the login's umask, other
// users could perhaps write to what root makes.
// The text has no single quote and no newline.
var CleanShell = cleanShell("", "/bin/sh")

// CleanShellOf is [CleanShell] with the shell and the tools of a given system, for a script that must not depend on the running one.
// The system's path in its environment also keeps the garbage collector away from that system.
func CleanShellOf(toplevel string) string {
	return cleanShell(shell.Line(toplevel+"/sw/bin")+":", "sh")
}

func cleanShell(pathPrefix, sh string) string {
	var b strings.Builder
	b.WriteString("umask go-w; PATH=" + pathPrefix + "/run/current-system/sw/bin:/nix/var/nix/profiles/default/bin:/run/wrappers/bin:${PATH:-/usr/bin:/bin}; export PATH; " +
		"command -v nix-store >/dev/null || PATH=$PATH:$HOME/.nix-profile/bin:${XDG_STATE_HOME:-$HOME/.local/state}/nix/profile/bin; " +
		`exec env -i PATH="$PATH" LC_ALL=C ${LC_ALL+"LOGIN_LC_ALL=$LC_ALL"}`)
	for _, name := range kept {
		b.WriteString(" ${" + name + `+"` + name + "=$" + name + `"}`)
	}
	b.WriteString(" " + sh + ` "$@"`)
	return b.String()
}

// scriptShell is the remote command that reads one of our scripts from its standard input. Every login
// shell reads it alike: bash, dash, fish, zsh, tcsh, mksh. It runs behind the elevation, since sudo and PAM
// add to the environment.
var scriptShell = "exec /bin/sh -c '" + CleanShell + "' sh"

// keepInput gives a shell that is about to start its standard input as descriptor 3, too. The shell that reads its script from
// there must not make that copy: bash 3.2, a Mac's sh, frees the buffer of its input once for each (copy_buffered_stream in input.c).
const keepInput = " 3<&0"

// attendedShell is scriptShell for a script that reads descriptor 3.
var attendedShell = "exec /bin/sh -c '" + CleanShell + keepInput + "' sh"
