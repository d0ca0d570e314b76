package settings

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
)

// The forms are in nix/testdata/options.json; this is about the words.
func TestCheckOptionSaysWhatToWrite(t *testing.T) {
	const form = "a bare Key=Value option of ssh_config, such as Port=2222"
	for item, want := range map[string]string{
		"-p 2222":        `"-p 2222": is in command-line form; expected ` + schema.Description("option") + `; write "Port=2222"`,
		"-p2222":         `; write "Port=2222"`,
		"-p=2222":        `; write "Port=2222"`,
		"-J gw":          `; write "ProxyJump=gw"`,
		"-oPort=2222":    `; write "Port=2222"`,
		"-o Port 2222":   `; write "Port=2222"`,
		"-o":             `"-o": is in command-line form; expected ` + form,
		"-oLogLevel=x":   `"-oLogLevel=x": is in command-line form; expected`,
		"-F ./cfg":       "; to use an ssh_config file, set DEPLOY_SSH_CONFIG",
		"-tt":            `"-tt": is in command-line form; expected`,
		" -p 22 ":        `" -p 22 ": expected ` + form,
		"Port 22":        `"Port 22": expected ` + schema.Description("option") + `; write "Port=22"`,
		"Port = 22 ":     `; write "Port=22"`,
		"Port= 22":       `; write "Port=22"`,
		"Port=":          `"Port=": has no value; expected ` + form,
		"Port=  ":        `"Port=  ": has no value; expected ` + form,
		"include=x":      `"include=x": the keyword include can't be set here: to use an ssh_config file, set DEPLOY_SSH_CONFIG`,
		"RequestTTY=yes": "the keyword RequestTTY can't be set here: a terminal would change what the host answers",
		"A=-----BEGIN OPENSSH PRIVATE KEY-----\nhunter2":  "expected " + form,
		"A = BEGIN PRIVATE KEY hunter2":                   "expected " + form,
		"-i -----BEGIN OPENSSH PRIVATE KEY-----\nhunter2": "is in command-line form; expected " + form,
	} {
		err := CheckOption(item)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got  %v\nwant %s", item, err, want)
		}
	}
}

func TestCheckHost(t *testing.T) {
	for host, ok := range map[string]bool{
		"": true, "web": true, "10.0.0.2": true, "fe80::1%eth0": true, "[::1]": true, "my_alias": true,
		"*": false, "a?": false, "!a": false, "a,b": false, "a b": false, "-a": false, "[-a:]": false, "a\n": false,
		"eu/web": true, "/web": false, "root@web": false, "ssh://web": false, "[web]": false, "[::1]:22": false, `a"b`: false, `a\b`: false, "$(x)": false,
		"a\u00a0b": false, "a ": false,
		"fe80::1%lo": true, "[fe80::1%lo]": true, "[::1": false, "::1]": false, "::1:2222x": false, "web:22": false, "[]": false,
		"-oProxyCommand=touch x": false, "web:": false, ":22": false, ":": false, "web%h": true, "lxc:web": true, "[lxc:web]": false, "fe80::1%": false,
		"10.0.0.2:22": false, "[fe80::1%lo]:22": false, "deploy@web": false, "ssh://deploy@web:22/": false, "a]": false,
		"10.0.0.2/24": false, "10.0.0.2/255.255.255.0": false, "10.0.0.2/": false, "fd00::2/64": false, "10.0.0.1/10.0.0.2": true, "vsock/22": true,
		"10.0.0.256": false, "10.0.0.2.1": false, "10..0.2": false, "10.1": true, "10.0.0.02": true, "fd00:1:2": false, "\ufeffweb": false,
	} {
		if err := CheckHost(host); (err == nil) != ok {
			t.Errorf("CheckHost(%q) = %v", host, err)
		}
	}
}

func TestCheckHostSaysWhatToWrite(t *testing.T) {
	for host, want := range map[string]string{
		"root@web":                    `"root@web": includes a user; write only the host, as "web", and set ssh.user = "root"`,
		"root@web:22":                 `includes a user; write only the host, as "web"`,
		"a@b@c":                       `includes a user; write only the host, as "c", and set ssh.user = "a@b"`,
		"web:2222":                    `"web:2222": includes a port; write only the host, as "web", and set ssh.port = 2222`,
		"[::1]:22":                    `includes a port; write only the host, as "::1", and set ssh.port = 22`,
		"[fe80::1%eth0]:22":           `as "fe80::1%eth0"`,
		"ssh://root@web:22/x":         `it is a URL; write only the host, as "web", and set ssh.user and ssh.port`,
		"ssh-ng://[::1]":              `is a URL; write only the host, as "::1", and`,
		"ssh://":                      "is a URL; write only the host, and set",
		"::1:2222x":                   `"::1:2222x": is not an IPv6 address`,
		"[::1":                        `"[::1": expected a host name, an ssh alias or an address`,
		"10.0.0.2/24":                 `includes a netmask; write only the host, as "10.0.0.2"`,
		"web\n":                       `"web\n": has a newline; use lib.trim on the contents of a file`,
		"\ufeffweb":                   "has a byte order mark at the start",
		"-oProxyCommand=touch /tmp/x": "and not beginning with `-`",
		"web*":                        "the pattern characters *?!,",
		"BEGIN PRIVATE KEY hunter2":   "expected a host name",
	} {
		err := CheckHost(host)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got  %v\nwant %s", host, err, want)
		}
	}
}

func TestCheckUser(t *testing.T) {
	for user, want := range map[string]string{
		"":                 "",
		"root":             "",
		`DOM\user`:         "",
		"svc$":             "",
		"a.b-c_d":          "",
		"ü":                "",
		"-x":               `"-x": expected a user name`,
		"ann@corp.example": "", `CORP\Ann Lee`: "", "ann:web": "", `a\\b`: "", "%u": "",
		"a -b":    "expected a user name",
		"a\n":     "has a newline",
		" a":      "has spaces around it",
		`a\`:      "expected a user name",
		"${X}":    "expected a user name",
		"\ufeffa": "has a byte order mark",
	} {
		err := CheckUser(user)
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: got  %v\nwant %s", user, err, want)
		}
	}
}
