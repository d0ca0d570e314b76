package danger

import (
	"fmt"
	"slices"
	"testing"
)

// toNewDataset moves the state to a file system that only the new system has.
func toNewDataset(c *Change) {
	service("Environment=DATA=/var/lib/a", "Environment=DATA=/x/a")(c)
	add(fstab, "tank/data /x zfs defaults")(c)
	pool("legacy")(c)
	folders("/var/lib/a", "")(c)
}

func mountedAt(source string, view View) edit {
	return func(c *Change) { c.Host.Views = map[string][]View{source: {view}} }
}

func listed(from, to string, facts CopyFacts) edit {
	return func(c *Change) { c.Host.Copies[Copy{from, to}] = facts }
}

func afterStep(c *Change) { c.AfterStep = true }

var (
	halfCopied   = copied("/var/lib/a", "/var/lib/b", partial)
	onlySettings = listed("/var/lib/a", "/var/lib/b", CopyFacts{Original: map[string]File{"a.conf": {}}})
	movedFilms   = service("Environment=FILMS=/srv/a", "Environment=FILMS=/srv/b")
)

var arrivalCases = []ruleCase{
	{"to a dataset that isn't mounted", "state-directory: mount tank/data at /mnt/new, run `mkdir -p /mnt/new/a && cp -a /var/lib/a/. /mnt/new/a`, leave", []edit{toNewDataset}},
	{"with nothing to copy", "", []edit{toNewDataset, folders("", "/var/lib/a")}},
	{"copied while it is mounted elsewhere", "", []edit{toNewDataset, mountedAt("tank/data", View{"/", "/mnt/new"}), copied("/var/lib/a", "/mnt/new/a", complete)}},
	{"mounted elsewhere, and empty", "state-directory: cp -a /var/lib/a/. /mnt/new/a", []edit{toNewDataset, mountedAt("tank/data", View{"/", "/mnt/new"}), folders("", "/mnt/new/a")}},
	{"only another part of it is mounted", "state-directory: isn't mounted yet", []edit{toNewDataset, mountedAt("tank/data", View{"/b", "/mnt/new"}), folders("/mnt/new/a", "")}},
	{"copied while it is mounted in its place", "", []edit{toNewDataset, func(c *Change) { c.Host.Mounted = []string{"/x"} }, copied("/var/lib/a", "/x/a", complete)}},
	{"a subvolume that is mounted with its parent", "", []edit{
		add(fstab, "/dev/sdc /srv btrfs subvol=srv"), mountedAt("/dev/sdc", View{"/", "/mnt/new"}), copied("/srv", "/mnt/new/srv", complete),
	}},
	{"a share covers some files", "hidden-files?", []edit{add(fstab, "nas:/srv /srv nfs defaults"), folders("/srv", "")}},
	{"a share covers a service's data", "hidden-files", []edit{both(unit("app.service", "Environment=DATA=/srv/a")), add(fstab, "nas:/srv /srv nfs defaults"), folders("/srv", "")}},

	{"half a copy", `state-directory: lacks all or part of "b"`, []edit{stateMoved, halfCopied}},
	{"a step may have converted the files", "", []edit{stateMoved, halfCopied, afterStep}},
	{"a step excuses no outdated copy", "state-directory", []edit{stateMoved, copied("/var/lib/a", "/var/lib/b", outdated), afterStep}},
	{"a mount may have other files", "", []edit{persist("/srv"), copied("/srv", "/data/srv", partial)}},
	{"only a sample is compared", "state-directory?: compared only a part of /var/lib/a", []edit{stateMoved, copied("/var/lib/a", "/var/lib/b", complete), func(c *Change) {
		facts := factsOf(complete, "")
		facts.IsSample = true
		listed("/var/lib/a", "/var/lib/b", facts)(c)
	}}},
	{"its only file names the old instance", "", []edit{service("StateDirectory=a\nRuntimeDirectory=a", "StateDirectory=b\nRuntimeDirectory=b"), onlyOldState, onlySettings}},
	{"its only file is left behind for no reason", "state-directory", []edit{stateMoved, onlyOldState, onlySettings}},

	{"a note says what the host saw", "state-directory?: moves from /srv/a, which has files, to /srv/b, which has none", []edit{movedFilms, folders("/srv/a", "/srv/b")}},
	{"or what it didn't", "state-directory?: gave no answer about the new one", []edit{movedFilms, folders("/srv/a", "")}},
}

func TestArrivals(t *testing.T) { check(t, arrivalCases) }

func TestAnswersCanLeadToMoreQuestions(t *testing.T) {
	for name, tt := range map[string]struct {
		host Host
		want int
	}{"unmounted": {Host{}, 1}, "mounted": {Host{Views: map[string][]View{"tank/data": {{"/", "/mnt/new"}}}}, 2}} {
		var asked []Questions
		_ = changed(toNewDataset).Ask(func(q Questions) (Host, error) {
			asked = append(asked, q)
			return tt.host, nil
		})
		if len(asked) != tt.want || slices.Contains(asked[len(asked)-1].Folders, "/mnt/new/a") != (tt.want == 2) {
			t.Errorf("%s: expected %d rounds, got %+v", name, tt.want, asked)
		}
	}
}

func TestWhatStandsWithoutAnAnswer(t *testing.T) {
	keepsData := both(unit("app.service", "Environment=DATA=/data/a"))
	for name, tt := range map[string]struct {
		want  string
		edits []edit
	}{
		"a move":                       {"[state-directory:/var/lib/a]", []edit{stateMoved, copied("/var/lib/a", "/var/lib/b", complete)}},
		"a downgrade":                  {"[downgrade:shop-2.3]", []edit{olderShop}},
		"another cluster":              {"[postgresql:/var/lib/postgresql/16-to-15]", []edit{olderCluster}},
		"another database":             {"[database:app-sqlite]", []edit{takesUpPostgreSQL}},
		"a lost volume":                {"[state-directory:/srv/shop]", []edit{losesVolume("/data")}},
		"a service's disk goes":        {"[unmount:/data]", []edit{keepsData, noData}},
		"it gets another disk":         {"[other-device:/data]", []edit{keepsData, replace(fstab, "disk/by-label/data", "sdc")}},
		"it gets another dataset":      {"[other-device:/data]", []edit{keepsData, formerly(fstab, "tank/a /data zfs"), add(fstab, "tank/b /data zfs")}},
		"a mount covers its data":      {"[hidden-files:/data/a]", []edit{keepsData, add(fstab, "/dev/sdc /data/a ext4")}},
		"a rule deletes its data":      {"[state-directory:/data/a]", []edit{keepsData, tmpfiles("R /data/a")}},
		"a disk that no service needs": {"[]", []edit{noData}},
		"a new service with its disk":  {"[]", []edit{unit("app.service", "Environment=DATA=/x/a"), add(fstab, "/dev/sdc /x ext4")}},
		"a first PostgreSQL":           {"[]", []edit{newPostgreSQL}},
		"a folder of films":            {"[]", []edit{movedFilms}},
		"a lock-out":                   {"[]", []edit{iptables("")}},
	} {
		var got []string
		for _, d := range changed(tt.edits...).Shown() {
			got = append(got, d.Acceptance())
		}
		if fmt.Sprint(got) != tt.want {
			t.Errorf("%s: expected %s, got %s", name, tt.want, got)
		}
	}
}

func TestWhatAHostRemembers(t *testing.T) {
	got := Remembered([]string{"shop 2.3 → 1.7 (web)", "blog 2.3 → 2.1", "wiki 2026.1 → 2025.1", "app #abc → #def", "torn"}, true)
	if len(got) != 1 || got[0].Acceptance() != "downgrade:web-2.3" || !got[0].StopsRollback {
		t.Errorf("expected only the major downgrade, got %+v", got)
	}
}
