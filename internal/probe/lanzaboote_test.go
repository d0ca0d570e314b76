package probe

import "testing"

// lanzabooteHooks are the forms of nix/modules/lanzaboote.nix since 0.4.2.
var lanzabooteHooks = map[string]string{
	"one line": "PATH=/nix/store/systemd/lib/systemd:$PATH\n# Use the system from the kernel's hostPlatform\n/nix/store/tool/bin/lzbt  install \\\n" +
		"  --configuration-limit 0 \\\n'--public-key=/var/lib/sbctl/db.pem' /efi /nix/var/nix/profiles/system-*-link\n",
	"many lines": "/nix/store/tool/bin/lzbt install \\\n  --configuration-limit 0 \\\n  /efi \\\n  /nix/var/nix/profiles/system-*-link\n",
}

func TestBootEntryOfLanzaboote(t *testing.T) {
	stub := func(name, system string) map[string]string {
		return map[string]string{"efi/EFI/Linux/nixos-generation-" + name + ".efi": "MZ\x00ID=lanza\n\x00init=/nix/store/" + system + "/init loglevel=4\x00"}
	}
	menu := merged(map[string]string{"efi/loader/loader.conf": loaderConf("default nixos-*")}, stub("9-zz", "old"), stub("10-zz", "new"))
	pinned, text := efi("LoaderEntryDefault", "nixos-generation-9-zz.efi")
	for _, tt := range []struct {
		name  string
		files map[string]string
		want  string
	}{
		{"the newest generation", nil, boots("systemd-boot", "new")},
		{"whatever the profile has", stub("11-aa", "newer"), boots("systemd-boot", "newer")},
		{"the base comes first", stub("10-specialisation-gui-aa", "gui"), boots("systemd-boot", "new")},
		{"one that has tries left", stub("11-aa+2-1", "newer"), boots("systemd-boot", "newer")},
		{"one that has none", stub("11-aa+0-3", "newer"), boots("systemd-boot", "new")},
		{"an entry from before lanzaboote", map[string]string{"efi/loader/entries/nixos-generation-3.conf": "sort-key nixos\noptions init=/nix/store/first/init\n"}, boots("systemd-boot", "new")},
		{"another system's image", map[string]string{"efi/EFI/Linux/arch.efi": "MZ"}, boots("systemd-boot", "new")},
		{"one that the default could mean", map[string]string{"efi/EFI/Linux/nixos-rescue.efi": "MZ"}, ""},
		{"a choice in the firmware", map[string]string{pinned: text}, boots("systemd-boot", "old") + "boot-variable LoaderEntryDefault\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			for _, hook := range lanzabooteHooks {
				wantBootEntryBy(t, installer("a-hook", map[string]string{"a-hook": hook}), merged(menu, tt.files), tt.want)
			}
		})
	}
	t.Run("another program that takes the generations", func(t *testing.T) {
		wantBootEntryBy(t, installer("a-hook", map[string]string{"a-hook": "sign /efi /nix/var/nix/profiles/system-*-link\n"}), menu, "")
	})
}
