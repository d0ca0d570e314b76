package ssh

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// gitTimeout bounds the question for git's settings.
const gitTimeout = 30 * time.Second

// GitEnv is the environment in which the ssh that git starts, for a flake or an input at
// git+ssh://, asks nobody, has the bounded waits of every connection and reads the operator's
// client configuration, "" for none: it applies to each ssh that we start. A command that the
// user has set for git stays, and only that can give a host the agent. An untrusted flake chooses the host, which then gets no
// agent, forward or variable at all, and whose key is not saved. Its URL must be plain.
func (c *Client) GitEnv(ctx context.Context, clientConfig string, untrusted bool) ([]string, error) {
	own := c.gitCommand(ctx)
	if own != "" && clientConfig == "" {
		if untrusted {
			return c.waryEnv(own)
		}
		return nil, nil
	}
	var client string
	if clientConfig != "" {
		text, err := readConfig(clientConfig)
		if err != nil {
			return nil, err
		}
		if client, err = c.Dir.Write("git-client", text); err != nil {
			return nil, err
		}
	}
	includes, err := c.includes(client)
	if err != nil {
		return nil, err
	}
	// A flake that fetches nothing needs no ssh. So if ssh fails, we go on and forbid the delegation anyway.
	known, err := c.knows(ctx, "GSSAPIDelegateCredentials", "no")
	kerberos := known || err != nil
	file, err := c.Dir.Write("git", gitConfig(includes, untrusted, kerberos, c.limits()))
	if err != nil {
		return nil, err
	}
	command := cmp.Or(own, "ssh") + " -F " + file
	if untrusted {
		return c.waryEnv(command)
	}
	return []string{"GIT_SSH_COMMAND=" + command}, nil
}

var (
	//go:embed giturl.sh
	gitURLScript string
	//go:embed fetcher.sh
	fetcherScript string
)

// waryEnv also covers the ssh that Nix itself starts.
func (c *Client) waryEnv(command string) ([]string, error) {
	guard, err := c.Dir.Write("giturl", gitURLScript)
	if err != nil {
		return nil, err
	}
	path, err := c.waryPath()
	if err != nil {
		return nil, fmt.Errorf("confining the git and ssh that Nix starts for an untrusted flake: %w", err)
	}
	// Of two -o the first wins, and of two flags the last. So we stand on both sides of the user's arguments.
	command = plainSSH.ReplaceAllString(command, "${1}"+wary+" ")
	return []string{
		"GIT_SSH_COMMAND=/bin/sh " + guard + ` "$@" || exit; ` + command + wary,
		"GIT_SSH_VARIANT=ssh",                        // git would guess it from the first word
		"GIT_ALLOW_PROTOCOL=file:git:http:https:ssh", // a remote helper starts what it likes
		"NIX_SSHOPTS=" + wary + " " + c.getenv("NIX_SSHOPTS") + wary,
		"PATH=" + path,
	}, nil
}

// waryPath is a PATH in which fetcher.sh stands before git and ssh.
func (c *Client) waryPath() (string, error) {
	bin, err := os.MkdirTemp(c.Dir.Path, "bin")
	if err != nil {
		return "", err
	}
	path := c.getenv("PATH")
	for _, name := range []string{"git", "ssh"} {
		file, text := filepath.Join(bin, name), "#!/bin/sh\n"+shell.Assign(shell.Vars{"program": name, "path": path})+fetcherScript
		// #nosec G306 -- a program in the run's private directory
		if err := os.WriteFile(file, []byte(text), 0o700); err != nil {
			return "", err
		}
		// A search would pass over a program that can't run.
		if err := unix.Access(file, unix.X_OK); err != nil {
			return "", fmt.Errorf("no program can run in %s (%w); set TMPDIR to a folder that isn't mounted noexec", filepath.Dir(c.Dir.Path), err)
		}
	}
	return strings.TrimSuffix(bin+":"+path, ":"), nil
}

// plainSSH matches a command that begins with ssh itself. Another program may take no arguments of ssh's there.
var plainSSH = regexp.MustCompile(`^\s*((?:[\w./+-]*/)?ssh)[ \t]`)

// wary are arguments, because they must also beat a file that the user's own command names. The first SetEnv replaces all
// later ones.
const wary = " -a -x -k -S none -o ClearAllForwardings=yes -o StrictHostKeyChecking=yes -o UpdateHostKeys=no -o CheckHostIP=no -o SetEnv=DEPLOY_SSH_UNTRUSTED=1"

// gitConfig is the ssh_config of git's ssh. The user's own files decide which hosts it trusts. A jump host's ssh gets this
// file, but no arguments.
func gitConfig(includes string, untrusted, kerberos bool, l limits) string {
	text := "# Written by deploy-ssh for one run: for the ssh that git starts.\n" + forced + trusted{kerberos: kerberos}.closed(false)
	last := "Match all\n" + l.String()
	if untrusted {
		text += "    StrictHostKeyChecking yes\n" + savesNoKey
		last += "    SendEnv -*\n    SendEnv GIT_PROTOCOL\n" // this keyword adds up
	}
	return text + includes + last
}

// gitCommand is the command that the user has set in place of ssh, in git's own order;
// empty when there is none.
func (c *Client) gitCommand(ctx context.Context) string {
	if command := c.getenv("GIT_SSH_COMMAND"); command != "" {
		return command
	}
	ctx, cancel := context.WithTimeout(ctx, gitTimeout)
	defer cancel()
	// Nix runs git in a repository of its own, where the flake's settings don't count.
	result, err := c.Local.Run(ctx, child.Command{Name: "git", Args: []string{"config", "--get", "core.sshCommand"}, Dir: "/"})
	if command := strings.TrimSpace(string(result.Stdout)); err == nil && command != "" {
		return command
	}
	if program := c.getenv("GIT_SSH"); program != "" {
		return shell.Quote(program)
	}
	return ""
}
