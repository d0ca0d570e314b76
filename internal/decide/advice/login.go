package advice

import (
	"cmp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// userSettings say how to change the login user, by [cause.Cause.Tool].
var userSettings = map[string]string{
	"":                    `set ssh.user = "USER" and elevate = "sudo" in the node or in the map's defaults`,
	"nixosConfigurations": `add the output nodes.defaults = { ssh.user = "USER"; elevate = "sudo"; } to the flake`,
	"colmena":             `set deployment.targetUser = "USER" in the hive`,
	"deploy-rs":           `set sshUser = "USER" and user = "root" for the node in deploy.nodes`,
	"clan":                `begin the machine's targetHost with USER@`,
	"OpenTofu":            `set user = "USER" and elevate = "sudo" in the module`,
}

// permanentLogin returns what follows the advice if the node needs another login user; otherwise it is empty.
func permanentLogin(c Case) string {
	if login, isNeeded := c.asRefusedTarget(); isNeeded {
		return " The node is the same host, so it needs that user too, and --sudo." + permanentLogin(login)
	}
	if c.Cause.Kind != cause.RootRefused {
		return ""
	}
	user, _ := cutLogin(c.Cause.Subject)
	setting := cmp.Or(userSettings[c.Cause.Tool], userSettings[""])
	return " To make that permanent, " + strings.ReplaceAll(setting, "USER", user) + "."
}

// cutLogin splits [USER@]HOST. The user's name may contain an @ too.
func cutLogin(login string) (user, host string) {
	at := strings.LastIndex(login, "@")
	return login[:max(at, 0)], login[at+1:]
}

// againAsUser logs in as the user of the ssh configuration. DEPLOY_SSH_USER would not do, because any map's user wins over it.
func againAsUser(c Case) report.Command {
	target := c.Cause.Subject
	if given := c.Call.only("target-host").Flags; len(given) > 0 { // it may have a port
		user, _ := cutLogin(target)
		address, isURL := strings.CutPrefix(given[0].Words[1], "ssh://")
		_, address = cutLogin(address)
		target = user + "@" + address
		if isURL {
			target = "ssh://" + target
		}
	}
	c.Call = c.Call.without("target-host")
	c.Call.Retries = false // the address is that of one node
	if len(c.Call.only("elevate").Flags) > 0 {
		return c.repeat("again", "--target-host", target)
	}
	c.Call = c.Call.without("sudo")
	return c.repeat("again", "--target-host", target, "--sudo")
}

// asRefusedTarget returns the case that would come next, because the node's host is the build host that has refused root.
func (c Case) asRefusedTarget() (next Case, isNeeded bool) {
	isNeeded = c.Cause.Target != "" && c.Call.Verb != "build" // that verb doesn't log in to the node
	c.Cause = cause.Cause{Kind: cause.RootRefused, Subject: c.Cause.Target, Tool: c.Cause.Tool}
	return c, isNeeded
}

// buildAsUser logs in to the build host as the user of the ssh configuration, and also to the node if that is the same host.
func buildAsUser(c Case) report.Command {
	if len(c.Call.only("build-host", "build-hosts").Flags) == 0 {
		c.Call.Retries = false // the other failed nodes may build elsewhere
	}
	c.Call = c.Call.without("build-host", "build-hosts")
	words := []string{"--build-host", c.Cause.Subject}
	if login, isNeeded := c.asRefusedTarget(); isNeeded {
		login.Call.Flags = append(login.Call.Flags, Flag{Name: "build-host", Words: words})
		return againAsUser(login)
	}
	return c.repeat("again", words...)
}

// againWithoutReports names the node, because another user's --retry-failed doesn't find the report of this run.
func againWithoutReports(c Case) report.Command {
	c.Call.Retries = false
	return again(c)
}
