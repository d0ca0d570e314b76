package probe

import "testing"

func TestOnlyFilesInTheStoreAreRead(t *testing.T) {
	files := tree{"/nix/store/a/file": "x", "/etc/secret": "x", "/nix/store/a b/$x": "x",
		"/nix/store/a/inner": "-> file", "/nix/store/a/outer": "-> /etc/secret", "/nix/store/a/etc": "-> /etc", "/etc/static": "-> /nix/store/a"}
	ask := func(path string) string {
		return `FILE='` + path + `' STORE=/nix/store awk "$in_store"'BEGIN { print in_store(ENVIRON["FILE"]) ? "yes" : "no" }'`
	}
	check(t, "installer.sh", example{files: files}, []example{
		{name: "a file", call: ask("/nix/store/a/file"), want: "yes"},
		{name: "an odd name", call: ask("/nix/store/a b/$x"), want: "yes"},
		{name: "a link within the store", call: ask("/nix/store/a/inner"), want: "yes"},
		{name: "a folder that leads into the store", call: ask("/etc/static/file"), want: "yes"},
		{name: "a link out of the store", call: ask("/nix/store/a/outer"), want: "no"},
		{name: "a folder that leads out of the store", call: ask("/nix/store/a/etc/secret"), want: "no"},
		{name: "dots", call: ask("/nix/store/../../etc/secret"), want: "no"},
		{name: "a folder", call: ask("/nix/store/a"), want: "no"},
		{name: "a missing folder", call: "cd /nix/store/a; " + ask("/nix/store/gone/file"), want: "no"},
	})
}

func TestAnInstallerInTheStoreIsReadOnce(t *testing.T) {
	const lose = "rm /nix/store/new/bin/switch-to-configuration; "
	const show = `; echo "[$installer_facts]"`
	check(t, "installer.sh", example{files: bootable}, []example{
		{name: "the same question", call: "read_installer /nix/store/new; " + lose + "read_installer /nix/store/new" + show, want: "[grub|/boot|]"},
		{name: "another question", call: "read_installer /nix/store/new; " + lose + "read_installer /nix/store/new settings" + show, want: "[]"},
		{name: "another system", call: "read_installer /nix/store/new; read_installer /nix/store/old" + show, want: "[]"},
		{name: "a link can move", call: "read_installer /run/current-system; " + lose + "read_installer /run/current-system" + show, want: "[]"},
		{name: "no answer is not kept", want: "[grub|/boot|]",
			call: "mv /nix/store/new /nix/store/away; read_installer /nix/store/new; mv /nix/store/away /nix/store/new; read_installer /nix/store/new" + show},
	})
}

func TestReadText(t *testing.T) {
	check(t, "say.sh", example{call: `file_text=old; read_text /etc/text; printf '[%s]\n' "$file_text"`}, []example{
		{name: "lines", files: tree{"/etc/text": " a\\x2d  *\nb\n"}, want: `[ a\x2d  *; b]`},
		{name: "no final newline", files: tree{"/etc/text": "a\nb"}, want: "[a; b]"},
		{name: "an empty file", files: tree{"/etc/text": ""}, want: "[]"},
		{name: "no file", call: `file_text=old; read_text /etc/text 2>/dev/null; echo "[$file_text]"`, want: "[]"},
	})
}

func TestFindNeedy(t *testing.T) {
	needy := func(described string) string { return "find_needy '" + described + `' ' db.service'; echo "[$needy]"` }
	check(t, "units.sh", example{}, []example{
		{name: "each kind of need", want: "[ a.service b.service c.service d.service e.service]",
			call: needy("WantedBy=a.service x.target b.service\nRequiredBy=c.service\nBoundBy=d.service\n\nUpheldBy=e.service a.service")},
		{name: "other lists", call: needy("WantedBy=\nBefore=a.service b.service\nId=c.service\nTriggeredBy=d.service"), want: "[]"},
		{name: "described already", call: needy("RequiredBy=db.service"), want: "[]"},
		{name: "nothing described", call: needy(""), want: "[]"},
	})
}
