package job

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
)

func TestWhichDeploysChangeTheLoader(t *testing.T) {
	at := func(kind bootmenu.Kind, folders ...string) bootmenu.Installer {
		return bootmenu.Installer{Kind: kind, Folders: folders}
	}
	systemdBoot, grub := at(bootmenu.SystemdBoot, "/boot"), at(bootmenu.GRUB, "/boot")
	for name, tt := range map[string]struct {
		booted, present, wanted bootmenu.Installer
		change                  func(*Plan)
		want                    bool
	}{
		"the same loader":          {grub, grub, grub, nil, false},
		"another one":              {systemdBoot, systemdBoot, grub, nil, true},
		"it has not booted yet":    {systemdBoot, grub, grub, nil, true},
		"the change is reverted":   {systemdBoot, grub, systemdBoot, nil, true},
		"one that we don't know":   {grub, grub, at(""), nil, true},
		"two of those":             {at(""), at(""), at(""), nil, false},
		"lanzaboote":               {systemdBoot, systemdBoot, at("lanzaboote", "/boot"), nil, false},
		"a further mirror":         {grub, grub, at(bootmenu.GRUB, "/boot2", "/boot"), nil, false},
		"another partition":        {grub, grub, at(bootmenu.GRUB, "/boot2"), nil, true},
		"a container":              {systemdBoot, systemdBoot, grub, func(p *Plan) { p.Host.Container = "lxc" }, false},
		"no boot entry is made":    {systemdBoot, systemdBoot, grub, func(p *Plan) { p.Phases = nil }, false},
		"the new system is unread": {grub, grub, grub, func(p *Plan) { delete(p.Host.BootLayout.Installers, p.ToBoot()) }, false},
		"the booted one is unread": {grub, grub, grub, func(p *Plan) { delete(p.Host.BootLayout.Installers, p.Host.Booted) }, false},
	} {
		p := smallBootPlan(5, 99)
		p.Host.Booted = numberedSystem(1)
		p.Host.BootLayout.Installers = map[string]bootmenu.Installer{p.Host.Booted: tt.booted, p.Host.Profile: tt.present, p.ToBoot(): tt.wanted}
		if tt.change != nil {
			tt.change(p)
		}
		if note := p.bootNote(); (note == LoaderChanges) != tt.want {
			t.Errorf("%s: the note is %q", name, note)
		}
	}
}
