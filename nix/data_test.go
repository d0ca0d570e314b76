package nix_test

import (
	"os"
	"strings"
	"testing"
)

func TestArgumentsOfTheModulesForData(t *testing.T) {
	move := func(service, from, to string) string {
		return `(lib.moveData { service = ` + service + `; from = "` + from + `"; to = "` + to + `"; })`
	}
	long := "/srv/" + strings.Repeat("long ", 20)
	rows := [][2]string{
		{move(`"shop.service"`, "/var/lib/shop/", "/var/lib/shop2"), ""},
		{move(`[ "shop" "till@a" ]`, "/srv/Ann's [files]", "/srv/.hidden"), ""},
		{move(`"shop"`, "/srv/a", "/srv/b") + move(`"shop"`, "/srv/c", "/srv/d"), ""},
		{move(`"shop"`, long+"a", "/srv/b") + move(`"shop"`, long+"c", "/srv/d"), ""},
		{move(`"shop"`, "/srv/a", "/srv/b") + move(`"shop"`, "/srv/a", "/srv/d"), "move-srv-a: the module is used twice"},
		{move(`"shop"`, "/srv/a", "/srv/a/"), "neither inside /srv/a nor around it"},
		{move(`"shop"`, "/srv/a", "/srv/a/b"), "neither inside"},
		{move(`"shop"`, "/srv/a/b", "/srv/a"), "neither inside"},
		{move(`"shop"`, "shop", "/srv/b"), "move-data.from: "},
		{move(`"shop"`, "/srv/a", "/"), "move-data.to: "},
		{move(`"shop"`, "/srv/a", "/srv/b/../a"), "move-data.to: "},
		{move(`[ ]`, "/srv/a", "/srv/b"), "move-data.service"},
		{move(`"shop till"`, "/srv/a", "/srv/b"), "move-data.service"},
		{`(lib.moveData { service = "shop"; from = /srv/a; to = "/srv/b"; })`, "move-data.from: "},
		{`(lib.moveData { service = "shop"; to = "/srv/b"; })`, "from"},
		{`lib.moveData`, "has no configuration"},
		{`(lib.postgresUpgrade { from = 17; to = 18; })`, ""},
		{`(lib.postgresUpgrade { from = 17; to = 18; package = "${system "postgresql"}"; })`, ""},
		{`(lib.postgresUpgrade { from = "17"; to = 18; })`, "postgres-upgrade.from: "},
		{`(lib.postgresUpgrade { from = 18; to = 17; })`, "expected a version above 18"},
		{`(lib.postgresUpgrade { from = 17; to = 17; })`, "expected a version above 17"},
	}
	var maps []string
	for _, row := range rows {
		maps = append(maps, `{ nodes.web = { toplevel = abort "the system"; modules = [ `+row[0]+` ]; }; }`)
	}
	for i, problems := range judged(t, maps) {
		got, want := strings.Join(problems, "\n"), rows[i][1]
		if (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: expected %q, got %q", rows[i][0], want, got)
		}
	}
}

func TestTheGuideToDataWorksAsPasted(t *testing.T) {
	guide, err := os.ReadFile("../docs/data.md")
	if err != nil {
		t.Fatal(err)
	}
	const inputs = `{ self = { }; deploy-ssh.lib = lib;
		nixpkgs.legacyPackages.x86_64-linux.postgresql_18.withPackages = _: system "postgresql"; }`
	var examples, maps []string
	for _, block := range strings.Split(string(guide), "```nix\n")[1:] {
		example, _, _ := strings.Cut(block, "```")
		if !strings.HasPrefix(example, "outputs = ") {
			example = "outputs = { self, nixpkgs, deploy-ssh, ... }: {\n" + example + "};"
		}
		nodes := `({ ` + example + ` }.outputs ` + inputs + `).nodes`
		examples = append(examples, example)
		maps = append(maps, `{ nodes = builtins.mapAttrs (_: node: node // { toplevel = abort "the system"; }) `+nodes+`; }`)
	}
	if len(examples) == 0 {
		t.Fatal("the guide has no examples")
	}
	for i, problems := range judged(t, maps) {
		if len(problems) > 0 {
			t.Errorf("%s\n%v", examples[i], problems)
		}
	}
}
