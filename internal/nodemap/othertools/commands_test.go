package othertools

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestReadFlags(t *testing.T) {
	for words, want := range map[string]Flags{
		"-p|2222|-p22":                          {Options: []string{"Port=2222", "Port=22"}},
		"-p 2222|-o ProxyJump=gw":               {Options: []string{"Port=2222", "ProxyJump=gw"}},
		"-o|ProxyCommand nc %h %p|-oPort = 2":   {Options: []string{"ProxyCommand=nc %h %p", "Port=2"}},
		"-4CJ|a@gw:22":                          {Options: []string{"AddressFamily=inet", "Compression=yes", "ProxyJump=a@gw:22"}},
		"-l|ann|-o|user=bob":                    {User: "ann"},
		"-t|-o|ControlMaster=auto|-S|/tmp/sock": {Ours: []string{"-t", "-o ControlMaster", "-S"}},
		"-F|ssh_config":                         {Config: "ssh_config"},
		"-W|a:22":                               {Unknown: "-W"},
		"-o|RemoteCommand=x":                    {Unknown: "-o RemoteCommand"},
		"-p":                                    {Unknown: "-p"},
		"Port=22":                               {Unknown: `"Port=22"`},
	} {
		if diff := cmp.Diff(want, ReadFlags(strings.Split(words, "|"))); diff != "" {
			t.Errorf("%s: -want +got\n%s", words, diff)
		}
	}
}

func TestElevator(t *testing.T) {
	for command, want := range map[string]string{
		"sudo -H --": "sudo", "/run/wrappers/bin/sudo -S -u root": "sudo", "doas -u root": "doas", "run0": "run0",
		"sudo -u ops": "", "sudo -A": "", "pkexec": "", "doas -H": "", "sudo nice": "",
	} {
		if got := elevator(strings.Fields(command)); got != want {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
}
