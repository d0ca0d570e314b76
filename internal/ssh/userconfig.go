package ssh

import (
	"context"
	"strings"
)

// userConfig is how the user's own ssh is configured for a host, without our values.
type userConfig struct {
	// user and global are the known_hosts files that it reads.
	userFiles, globalFiles []string
	// strict is the setting by which it accepts only known keys; empty when it would accept others
	// or ask. With it these files alone decide, and command, its KnownHostsCommand.
	strict, command string
	// login is the login user; empty when none is set.
	login string
}

// nobody is a login user that no file sets.
const nobody = "deploy-ssh-nobody"

// userConfigText is a configuration with which ssh reads what it reads without one. The values at
// its end count where no file has one, which tells ssh's defaults from what somebody has written.
func userConfigText(clientConfig string) string {
	files := implicitFiles
	if clientConfig != "" {
		files = "    Include " + clientConfig + "\n"
	}
	return "Match all\n" + files + "Match all\n    StrictHostKeyChecking accept-new\n    User " + nobody + "\n"
}

// userConfig asks ssh about a host and the user that we log in there as. If the operator gave a
// client configuration, the known_hosts files that count without it are read, too: no known host
// becomes a new one because of it.
func (id *Identity) userConfig(ctx context.Context, host, user string) (userConfig, error) {
	if o, known := id.userConfigs[host]; known {
		return o, nil
	}
	o, err := id.readUserConfig(ctx, host, user)
	if err == nil {
		if id.userConfigs == nil {
			id.userConfigs = map[string]userConfig{}
		}
		id.userConfigs[host] = o
	}
	return o, err
}

func (id *Identity) readUserConfig(ctx context.Context, host, user string) (userConfig, error) {
	c := id.client
	path, err := (&RunDir{Path: id.dir}).Write("user", userConfigText(id.files.clientConfig))
	if err != nil {
		return userConfig{}, err
	}
	e, err := c.ask(ctx, "-F", path, "--", host)
	if err != nil {
		return userConfig{}, err
	}
	var o userConfig
	if o.login = e.Get("user"); o.login == nobody {
		o.login = ""
	}
	if user != "" && user != o.login {
		// A Match line can be for those who log in as this user. It is named in the file, since
		// ssh takes fewer characters on its command line, and since version 10 expands %.
		text := "User " + quoted(strings.ReplaceAll(user, "%", "%%")) + "\n" + userConfigText(id.files.clientConfig)
		if path, err = (&RunDir{Path: id.dir}).Write("user", text); err != nil {
			return userConfig{}, err
		}
		if e, err = c.ask(ctx, "-F", path, "--", host); err != nil {
			return userConfig{}, err
		}
	}
	o.userFiles, o.globalFiles = c.files(e, userFiles), c.files(e, globalFiles)
	// An option of the node's wins over the files.
	if host != id.Settings.Host || !hasOption(id.Settings, "StrictHostKeyChecking") {
		o.strict = strictness(e)
	}
	// What a KnownHostsCommand knows is not new, and only a strict ssh asks it.
	if id.Settings.Check == AcceptNew && e.Get("knownhostscommand") == "" {
		o.strict = ""
	}
	if o.strict != "" {
		o.command = e.Get("knownhostscommand")
		return o, nil
	}
	if id.files.clientConfig != "" {
		if e, err = c.ask(ctx, "--", host); err != nil {
			return o, nil // the operator may give one because ssh can't read the other
		}
		o.userFiles, o.globalFiles = append(o.userFiles, c.files(e, userFiles)...), append(o.globalFiles, c.files(e, globalFiles)...)
	}
	return o, nil
}

// strictness names the setting by which ssh refuses unknown hosts; empty when it accepts them.
// ssh's default is to ask a person. That counts as refusing only together with BatchMode.
func strictness(e Effective) string {
	switch value := strings.ToLower(e.Get("stricthostkeychecking")); {
	case value == "true" || value == "yes":
		return "StrictHostKeyChecking yes"
	case value == "ask" && e.Get("batchmode") == "yes":
		return "StrictHostKeyChecking ask with BatchMode yes"
	}
	return ""
}
