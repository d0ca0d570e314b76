package effects

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
)

func with(file, text string) *system.System {
	return &system.System{Files: map[string]string{file: strings.ReplaceAll(text, "; ", "\n")}}
}

func TestForgottenUsers(t *testing.T) {
	const onlyRoot = `{"users":[{"name":"root"}]}`
	for name, c := range map[string]struct{ before, after, want string }{
		"two people":            {`{"mutableUsers":true,"users":[{"name":"root"},{"name":"bob"},{"name":"ann"}]}`, onlyRoot, "ann bob"},
		"one comes back":        {onlyRoot, `{"users":[{"name":"root"},{"name":"bob"}]}`, ""},
		"the user of a service": {`{"mutableUsers":true,"users":[{"name":"nginx","isSystemUser":true}]}`, onlyRoot, ""},
		"declared passwords":    {`{"mutableUsers":false,"users":[{"name":"bob"}]}`, onlyRoot, ""},
		"userborn":              {`{"users":[{"name":"bob","isNormal":true},{"name":"nginx","isNormal":false}]}`, onlyRoot, "bob"},
		"an unread file":        {`{"users":[{"name":"bob"}]}`, "", ""},
	} {
		if got := strings.Join(ForgottenUsers(c.before, c.after), " "); got != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestGenerated(t *testing.T) {
	zram := func(text string) *system.System { return with(system.ZramGenerator, text) }
	crypttab := func(text string) *system.System { return with(system.Crypttab, text) }
	withUnit := func(s *system.System, text string) *system.System {
		s.Units = units.NewFolder(map[string]units.File{"systemd-zram-setup@.service": {Text: "[Service]\n" + text}})
		return s
	}
	quadlet := func(text, dropIn string) *system.System {
		return &system.System{Quadlets: units.Folder{"app.container": {File: units.File{Text: text}}}, Units: units.Folder{"app.service": {DropIns: dropIn}}}
	}
	const small, large, resized = "[zram0]; size=1; algorithm=zstd", "[zram0]; size=2; algorithm=zstd", "zram0 in /etc/systemd/zram-generator.conf"
	const stays = "X-RestartIfChanged=false\n"
	for name, c := range map[string]struct {
		before, after, booted *system.System
		want                  string
	}{
		"another size":              {zram(small), zram(large), zram(small), resized},
		"the boot is unknown":       {zram(small), zram(large), nil, resized},
		"enabled since the boot":    {zram(small), zram(large), zram(""), resized},
		"back to the booted size":   {zram(large), zram(small), zram(small), ""},
		"unchanged":                 {zram(large), zram(large), zram(small), ""},
		"another order, a comment":  {zram(small), zram("[zram0]; # hello; algorithm = zstd; size=1"), nil, ""},
		"enabled":                   {zram(""), zram(small), nil, ""},
		"a second device":           {zram(small), zram(small + "; [zram1]; size=2"), nil, ""},
		"a trigger restarts it":     {withUnit(zram(small), "A=1"), withUnit(zram(large), "A=2"), nil, ""},
		"its unit must not restart": {withUnit(zram(small), stays+"A=1"), withUnit(zram(large), stays+"A=2"), nil, resized},
		"an option of a disk":       {crypttab("data /dev/a none"), crypttab("data /dev/a none discard"), nil, "data in /etc/crypttab"},
		"another image":             {quadlet("Image=a", ""), quadlet("Image=b", ""), zram(""), "app.service in /etc/containers/systemd"},
		"only a comment":            {quadlet("Image=a", ""), quadlet("# hi\nImage=a", ""), nil, ""},
		"a module restarts it":      {quadlet("Image=a", "X-Hash=1"), quadlet("Image=b", "X-Hash=2"), nil, ""},
		"a new disk":                {crypttab("data /dev/a"), crypttab("data  /dev/a; more /dev/b"), nil, ""},
	} {
		if got := strings.Join(Generated(c.before, c.after, c.booted), ", "); got != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
