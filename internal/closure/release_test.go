package closure

import (
	"os"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

const (
	gcRoots   = "/nix/var/nix/gcroots/"
	copyRoots = gcRoots + "deploy-ssh-copy/"
	stepRoots = gcRoots + "deploy-ssh-steps/"
)

// makeOld makes a folder on a host that was last changed so many hours ago.
func makeOld(t *testing.T, h *scripttest.Host, folder string, hours int) {
	t.Helper()
	h.Mkdir(folder)
	then := time.Now().Add(-time.Duration(hours) * time.Hour)
	if err := os.Chtimes(h.Path(folder), then, then); err != nil {
		t.Fatal(err)
	}
}

func TestWhichRootsADeployReleases(t *testing.T) {
	type files = scripttest.Files
	const (
		gone, folder = scripttest.Absent, scripttest.Folder
		toOld, toNew = "-> /nix/store/old", "-> /nix/store/new"
		// An earlier deploy has activated the old system, and ours the new one.
		oldRoot, newRoot = gcRoots + "deploy-ssh-1", gcRoots + "deploy-ssh-2"
		ourCopy, pushed  = copyRoots + "new", copyRoots + "last"
		ourSteps         = stepRoots + "run-2"
		keptForWeb       = stepRoots + "kept-4b5e57f6eb2f42b9"
	)
	lock := func(deploy, until string) files {
		return files{"/nix/var/deploy-ssh-hold": deploy + " " + scripttest.BootID + " " + until + " 0 {}\n"}
	}
	released := files{oldRoot: gone, newRoot: toNew, ourCopy: gone, pushed: gone, ourSteps: gone}
	untouched := files{oldRoot: toOld, newRoot: toNew, ourCopy: folder, pushed: toNew, ourSteps: gone}
	for _, tt := range []struct {
		name, keepFor string
		full          bool
		files         files
		hoursOld      map[string]int
		want          files
	}{
		{name: "a good deploy", want: released},
		{name: "it has rolled back", files: files{"/run/current-system": toOld, "/etc/static": toOld + "/etc"}, want: files{oldRoot: toOld, newRoot: gone}},
		{name: "its activation stopped after etc", files: files{"/run/current-system": toOld}, want: files{oldRoot: toOld, newRoot: toNew}},
		{name: "both systems have the same etc", files: files{"/nix/store/old/etc": toNew + "/etc"}, want: released},
		{name: "a rollback would need the old system", files: files{"/run/deploy-ssh/failed-before": "/nix/store/old 2\n"}, want: files{oldRoot: toOld}},
		{name: "a specialisation needs its base", files: files{"/nix/store/old/specialisation/gui": toNew}, want: files{oldRoot: toOld}},
		{name: "the programs of steps replace earlier ones", keepFor: "web", files: files{keptForWeb + "/earlier": toOld},
			want: files{keptForWeb + "/earlier": gone, keptForWeb + "/tool": toNew, ourSteps: gone}},
		{name: "a deploy without a copy keeps them", keepFor: "web", files: files{keptForWeb + "/earlier": toOld, ourSteps: gone},
			want: files{keptForWeb + "/earlier": toOld}},

		{name: "another deploy has the lock", files: lock("3", "2000"), want: untouched},
		{name: "even in a full store", full: true, files: lock("3", "2000"), want: untouched},
		{name: "its lock has expired", files: lock("3", "1000"), want: released},
		{name: "we have the lock", files: lock("2", "2000"), want: released},
		{name: "another deploy copies", files: files{"/run/deploy-ssh-copy.77.x": folder, "/proc/77": folder}, want: untouched},
		{name: "that copy was killed", files: files{"/run/deploy-ssh-copy.77.x": folder}, want: released},
		{name: "an activation runs", files: files{"/run/deploy-ssh/3/test.sh": ""}, want: untouched},
		{name: "a rollback timer waits", files: files{"/run/deploy-ssh/3/back.sh": ""}, want: untouched},
		{name: "an activation has ended", files: files{"/run/deploy-ssh/3/test.sh": "", "/run/deploy-ssh/3/test.result": "exit-status 0\n"}, want: released},
		{name: "a step is unfinished", files: files{"/nix/var/deploy-ssh/steps": ""}, want: files{oldRoot: toOld, pushed: toNew, ourCopy: gone}},

		{name: "another system was pushed", files: files{pushed: toOld}, want: files{pushed: toOld}},
		{name: "leftovers expire",
			hoursOld: map[string]int{copyRoots + "a": 23, copyRoots + "b": 25, stepRoots + "run-1": 25, stepRoots + "kept-a": 7 * 24, stepRoots + "kept-b": 9 * 24},
			want:     files{copyRoots + "a": folder, copyRoots + "b": gone, stepRoots + "run-1": gone, stepRoots + "kept-a": folder, stepRoots + "kept-b": gone}},
		{name: "a full store keeps only what is in use", full: true,
			files: files{"/nix/var/deploy-ssh/steps": "", pushed: toOld, copyRoots + "a": folder, keptForWeb: folder},
			want:  files{oldRoot: gone, newRoot: toNew, pushed: gone, copyRoots + "a": gone, keptForWeb: folder}},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.SetUnits(scripttest.Units{"deploy-ssh-3-test.service": "", "deploy-ssh-3-back.service": ""})
			h.Mkdir("/nix/store/old/etc", "/nix/store/new/etc", ourCopy)
			h.Put(files{"/run/current-system": toNew, "/etc/static": toNew + "/etc", oldRoot: toOld, newRoot: toNew, pushed: toNew, ourSteps + "/tool": toNew})
			h.Put(tt.files)
			for path, hours := range tt.hoursOld {
				makeOld(t, h, path, hours)
			}
			h.Output(Release{Job: Job{Run: "2", Toplevel: "/nix/store/new"}, System: "/nix/store/new", Lock: "2", KeepFor: tt.keepFor, Full: tt.full}.text())
			h.Expect(tt.want)
		})
	}
}
