package upgrades

import (
	"context"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"

	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

// oneServiceStore has systems with at most one service, by their toplevels.
type oneServiceStore map[string]oneService

// oneService runs a version of the package with its name; the zero value is no service.
type oneService struct{ name, version, settings string }

func (s oneService) pkg() string {
	return "/nix/store/" + strings.Repeat("0", 32) + "-" + s.name + "-" + s.version
}

const unitFolder = "/etc/systemd/system"

func (s oneServiceStore) References(context.Context, []string) (map[string][]string, error) {
	all := map[string][]string{}
	for toplevel, service := range s {
		all[toplevel], all[service.pkg()] = []string{service.pkg()}, nil
	}
	return all, nil
}

func (s oneServiceStore) List(_ context.Context, folders []files.Folder) ([]files.Listing, error) {
	all := make([]files.Listing, len(folders))
	for i, folder := range folders {
		all[i] = files.Listing{{Path: folder.Path + "/multi-user.target"}}
		if toplevel, ok := strings.CutSuffix(folder.Path, unitFolder); ok && s[toplevel].version != "" {
			all[i] = append(all[i], files.Entry{Path: folder.Path + "/" + s[toplevel].name + ".service"})
		}
	}
	return all, nil
}

func (s oneServiceStore) Read(_ context.Context, paths []string, _ int64) ([]files.Content, error) {
	all := make([]files.Content, len(paths))
	for i, path := range paths {
		if toplevel, unit, _ := strings.Cut(path, unitFolder); strings.HasSuffix(unit, ".service") {
			text := "[Service]\nExecStart=" + s[toplevel].pkg() + "/bin/start\n" + s[toplevel].settings + "\n"
			all[i] = files.Content{Real: path, Size: int64(len(text)), Whole: true, Text: text}
		} else if strings.HasSuffix(path, unitFolder) {
			all[i] = files.Content{Real: path, Folder: true}
		}
	}
	return all, nil
}

func TestWhichServicesLeaveTheirVersion(t *testing.T) {
	const data = "StateDirectory=db"
	v1, v2, none := oneService{"db", "1.0", data}, oneService{"db", "2.0", data}, oneService{}
	for name, c := range map[string]struct {
		good, running, wanted oneService
		want                  string
	}{
		"no change":                  {v1, v1, v1, "leaving [], brought []"},
		"an upgrade":                 {v1, v1, v2, "leaving [{db true}], brought [db 1.0 → 2.0]"},
		"one without data":           {oneService{"db", "1.0", ""}, oneService{"db", "1.0", ""}, oneService{"db", "2.0", ""}, "leaving [{db false}], brought []"},
		"a return to the good one":   {v1, v2, v1, "leaving [], brought [db 2.0 → 1.0]"},
		"one in place of another":    {oneService{"shop", "3.0", data}, oneService{"shop", "3.0", data}, v1, "leaving [{db true}], brought [db 1.0 (the new service db may use existing data)]"},
		"a new service without data": {none, none, oneService{"db", "1.0", ""}, "leaving [], brought []"},
		"a new service":              {none, none, v1, "leaving [], brought [db 1.0 (the new service db may use existing data)]"},
	} {
		in, services := readSystems(t, c.good, c.running, c.wanted)
		services.HasFiles = map[string]bool{}
		for _, folder := range services.Folders(Decide(in).Moves) {
			services.HasFiles[folder] = c.wanted.settings == data
		}
		found := Decide(in).Compare(services)
		if got := fmt.Sprintf("leaving %v, brought %v", found.Leaving, found.Brought); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
		if len(found.Each) != len(found.Upgrades) || len(found.UpgradesWithout([]string{"db"})) > 0 {
			t.Errorf("%s: the host would be asked about %v", name, found.Each)
		}
		in.OldDefault = in.LastGood
		if found := Decide(in).Compare(services); len(found.Each) > 0 {
			t.Errorf("%s: %v may have run under the system on test", name, found.Each)
		}
		in.Work = steps.Nothing
		if found := Decide(in).Compare(services); len(found.Leaving)+len(found.Brought) > 0 {
			t.Errorf("%s: a plan without work has %+v", name, found)
		}
	}
}

// readSystems returns a deploy between systems with these services.
func readSystems(t *testing.T, good, running, next oneService) (Input, Services) {
	prefix := "/nix/store/" + strings.Repeat("0", 32)
	in := inputFor()
	in.LastGood, in.Running, in.OldSystem, in.Next = prefix+"-good", prefix+"-old", prefix+"-old", prefix+"-new"
	r := system.NewReader(system.Wanted{})
	if err := r.Read(t.Context(), oneServiceStore{in.LastGood: good, in.Running: running, in.Next: next}, Decide(in).SystemsToCompare()...); err != nil {
		t.Fatal(err)
	}
	return in, Services{Systems: r.Systems}
}

// The running system is that of a failed deploy, whose service has filled its folder since.
func TestAServiceThatAFailedDeployHasBrought(t *testing.T) {
	const data = "StateDirectory=db"
	v1, v2, none := oneService{"db", "1.0", data}, oneService{"db", "2.0", data}, oneService{}
	for name, c := range map[string]struct {
		good, running, wanted oneService
		want                  string
	}{
		"it is no upgrade":              {none, v1, v1, ""},
		"the fix upgrades it":           {none, v1, v2, "db 1.0 → 2.0"},
		"the target has an old version": {v1, v2, v2, "db 1.0 → 2.0"},
		"it has replaced another":       {oneService{"shop", "3.0", data}, v1, v1, "db 1.0 (db may have taken over another service's data)"},
		"only the fix brings it":        {none, none, v1, "db 1.0 (the new service db may use existing data)"},
	} {
		in, services := readSystems(t, c.good, c.running, c.wanted)
		in.OldDefault = in.LastGood
		if got := upgrade.List(Decide(in).Compare(services).Upgrades); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWhatIsAMajorUpgrade(t *testing.T) {
	major := upgrade.Upgrade{Major: true}
	for name, c := range map[string]struct {
		found Comparison
		want  bool
	}{
		"a major version":          {Comparison{Brought: []upgrade.Upgrade{{}, major}}, true},
		"a minor one":              {Comparison{Brought: []upgrade.Upgrade{{}}}, false},
		"a lower one":              {Comparison{Brought: []upgrade.Upgrade{{Major: true, Downgrade: true}}}, false},
		"the host runs it already": {Comparison{Upgrades: []upgrade.Upgrade{major}}, false},
	} {
		if got := c.found.BringsMajorUpgrade(); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
