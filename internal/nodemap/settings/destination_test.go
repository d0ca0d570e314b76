package settings

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input/inputtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// meaning is how ssh reads its arguments, as "USER HOST PORT".
func meaning(args ...string) (string, error) {
	out, err := exec.Command("ssh", append([]string{"-G", "-T", "-F", "none"}, args...)...).Output()
	values := map[string]string{}
	for line := range strings.Lines(string(out)) {
		keyword, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		values[keyword] = value
	}
	return values["user"] + " " + values["hostname"] + " " + values["port"], err
}

func TestHostMeansWhatItMeansToSSH(t *testing.T) {
	tooltest.Need(t, "ssh")
	for _, host := range []string{
		"deploy@web", "ann@corp.example@web", "a@fe80::1%lo", "a@lxc:web", "a@vsock%22",
		"ssh://a@web", "ssh://a@web.:2222/", "ssh://ann%40corp.example@10.0.0.2:23", "ssh://ann+lee@web",
	} {
		m, err := Complete(nodemap.Map{Nodes: []nodemap.Node{{Name: "n", Host: host}}}, Environment{})
		if err != nil || !accepted(t, "host", host) {
			t.Errorf("%s is refused: %v", host, err)
			continue
		}
		n, args := m.Nodes[0], []string{}
		for _, option := range n.SSH.Options {
			args = append(args, "-o", option)
		}
		got, _ := meaning(append(args, "-l", n.SSH.User, n.Host)...)
		if want, err := meaning(host); err != nil || got != want {
			t.Errorf("%s: got %q, ssh takes %q, %v", host, got, want, err)
		}
	}
}

// Newer versions of ssh take such a user only from a file, so they can't say what the destination means.
func TestUserOfAWindowsDomain(t *testing.T) {
	m, err := Complete(nodemap.Map{Nodes: []nodemap.Node{{Name: "n", Host: `CORP\ann@web`}}}, Environment{})
	if err != nil || !accepted(t, "host", `CORP\ann@web`) || m.Nodes[0].SSH.User != `CORP\ann` || m.Nodes[0].Host != "web" {
		t.Errorf("got %+v, %v", m.Nodes, err)
	}
}

func TestLayersOverADestination(t *testing.T) {
	for _, tt := range []struct {
		host    string
		own     nodemap.SSH
		overlay string
		want    string
	}{
		{host: "web", want: "ops web [Port=2 Compression=yes]"},
		{host: "ssh://ann@web:3", want: "ann web [Port=3 Compression=yes]"},
		{host: "ssh://ann@web:3", overlay: `{"user":"bob","options":["Port=4"]}`, want: "bob web [Port=4]"},
		{host: "ssh://ann@web:3", overlay: `{"options":["Ciphers=x"]}`, want: "ann web [Ciphers=x Port=3]"},
		{host: "web", own: nodemap.SSH{User: "ann"}, overlay: `{"host":"ssh://bob@copy:5"}`, want: "bob copy [Port=5 Compression=yes]"},
		{host: "ann@web", own: nodemap.SSH{User: "bob"}, want: "the host has the user \"ann\", but `user` is \"bob\""},
		{host: "ssh://web:3", own: nodemap.SSH{Options: []string{"port=4"}}, want: "the host has the port 3, but the options have port=4"},
		{host: "ssh://ann:hunter2@web", want: "has a password"},
		{host: "ssh://web:65536", want: "expected a port"},
		{host: "ssh://web/x", want: "has a path"},
		{host: "ssh://fd00::1:22", want: "with brackets"},
		{host: "ann@web:22", want: "includes a port"},
		{host: "ann@10.0.0.2/24", want: "includes a netmask"},
		{host: "ann@-oProxyCommand", want: "expected a host name"},
		{host: "ann@", want: "expected a host name"},
	} {
		var environ []string
		if tt.overlay != "" {
			environ = []string{KeyOverlay + `={"nodes":{"n":` + tt.overlay + `}}`}
		}
		env, err := ParseEnvironment(environ)
		if err != nil {
			t.Fatal(err)
		}
		m, err := Complete(nodemap.Map{
			Defaults: nodemap.SSH{User: "ops", Options: []string{"Port=2", "Compression=yes"}},
			Nodes:    []nodemap.Node{{Name: "n", Host: tt.host, SSH: tt.own}},
		}, env)
		got := fmt.Sprint(err)
		if n := m.Nodes[0]; err == nil {
			got = fmt.Sprintf("%s %s %v", n.SSH.User, n.Host, n.SSH.Options)
		}
		if !strings.Contains(got, tt.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%+v: got %s", tt, got)
		}
	}
}

func TestSettingsAsPeopleSaveThem(t *testing.T) {
	const pin = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl"
	for form, text := range inputtest.Strings(pin + "\n# a comment\n" + pin + " root@web\n") {
		if keys, err := ParseHostKeys(text); err != nil || len(keys) != 2 || !accepted(t, "hostKey", text) {
			t.Errorf("hostKey, %s: %q, %v", form, keys, err)
		}
	}
	for form := range inputtest.Strings("") {
		set := func(name, value string) string { return name + "=" + inputtest.Strings(value + "\n")[form] }
		env, err := ParseEnvironment([]string{
			set(KeyUser, "ann"), set(KeyKey, "/a key"), set(KeyUntrusted, "1"), set(KeyEvalProcesses, "2"), set(KeyNodes, "{\n\"nodes\": {\"web\": {}}\n}"),
		})
		if got := fmt.Sprintln(env.User, env.Key, env.Untrusted, env.EvalProcesses, env.Names()); err != nil || got != "ann /a key true 2 [web]\n" {
			t.Errorf("variables, %s: %q, %v", form, got, err)
		}
	}
}
