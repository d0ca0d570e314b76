package ssh

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// storeWith makes a folder that stands for the Nix store.
func storeWith(t *testing.T, files map[string]string) string {
	t.Helper()
	store, err := filepath.EvalSymlinks(t.TempDir())
	for name, text := range files {
		path := filepath.Join(store, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o644))
	}
	if err != nil {
		t.Fatal(err)
	}
	return store
}

func TestMissingInStore(t *testing.T) {
	t.Parallel()
	store := storeWith(t, map[string]string{"h-hosts": "", "h-source/my keys/hosts": "", "h-nc/bin/nc": ""})
	c := clientWith(t, "NIX_STORE_DIR="+store)
	for item, missing := range map[string]string{
		`UserKnownHostsFile=@/h-hosts`:                                 "",
		`UserKnownHostsFile=~/.ssh/absent @/h-hosts`:                   "",
		`UserKnownHostsFile="@/h-source/my keys/hosts"`:                "",
		`UserKnownHostsFile=@/h-source/my\ keys/hosts`:                 "",
		`UserKnownHostsFile=@/h-source/host-%h`:                        "",
		`UserKnownHostsFile=/mnt@/h-gone`:                              "",
		`ProxyCommand=sh -c '@/h-nc/bin/nc %h %p'`:                     "",
		`ProxyCommand=env PATH=@/h-nc/bin:$PATH nc %h %p`:              "",
		`SetEnv=LOCALE_ARCHIVE=@/h-gone`:                               "",
		`UserKnownHostsFile=@/h-gone`:                                  "h-gone",
		`UserKnownHostsFile=@/h-hosts @/h-gone`:                        "h-gone",
		`GlobalKnownHostsFile="@/h-gone"`:                              "h-gone",
		`UserKnownHostsFile=@/h-source/untracked`:                      "h-source/untracked",
		`UserKnownHostsFile=@/h-gone/%h`:                               "h-gone",
		`ProxyCommand=ssh -o UserKnownHostsFile=@/h-gone -W %h:%p hop`: "h-gone",
		`ProxyCommand=ssh -F@/h-gone -W %h:%p hop`:                     "h-gone",
	} {
		err := c.missingInStore(strings.ReplaceAll(item, "@", store))
		if missing == "" && err != nil || missing != "" && !strings.HasPrefix(fmt.Sprint(err), store+"/"+missing+" is not in") {
			t.Errorf("%s: got %v, want %q to be missing", item, err, missing)
		}
	}
}

// A missing store file stops every run that logs in, and `check`, whichever tool's map names it.
func TestMissingStoreFileIsAnError(t *testing.T) {
	t.Parallel()
	store := storeWith(t, nil)
	for _, s := range []Settings{{}, {SpareKeys: true}, {KeyNeed: KeyOptional}, {KeyNeed: KeyUnused}} {
		s.Host, s.Options = "web1", []string{"GlobalKnownHostsFile=" + store + "/h-hosts"}
		id, err := clientWith(t, "NIX_STORE_DIR="+store).Prepare(t.Context(), "web1", s)
		said := fmt.Sprint(err)
		if s.KeyNeed == KeyUnused && err == nil {
			said = fmt.Sprint(id.Notes)
		}
		if (err == nil) != (s.KeyNeed == KeyUnused) || !strings.Contains(said, "/h-hosts is not in this machine's Nix store") {
			t.Errorf("%+v: got %s", s, said)
		}
	}
}

func TestNoFirstKeyGoesToTheStore(t *testing.T) {
	t.Parallel()
	h := newReinstalled(t)
	key := h.install(t)
	line := fmt.Sprintf("[127.0.0.1]:%d %s", h.port, key)
	files := map[string]string{"h-known": line, "h-others": "db " + otherKey, "h-keys/id.pub": ""}
	store, link := storeWith(t, files), filepath.Join(t.TempDir(), "known_hosts")
	if err := os.Symlink(store+"/h-others", link); err != nil {
		t.Fatal(err)
	}
	others := "UserKnownHostsFile=" + store + "/h-others"
	for name, tt := range map[string]struct {
		s       Settings
		refused bool
	}{
		"a known host":             {Settings{Options: []string{"UserKnownHostsFile=" + store + "/h-known"}}, false},
		"known in the second file": {Settings{Options: []string{others + " " + store + "/h-known"}}, false},
		"another file comes first": {Settings{Options: []string{"UserKnownHostsFile=" + t.TempDir() + "/hosts " + store + "/h-others"}}, false},
		"a global file":            {Settings{Options: []string{"GlobalKnownHostsFile=" + link}}, false},
		"only a global file":       {Settings{Options: []string{"UserKnownHostsFile=/dev/null", "GlobalKnownHostsFile=" + link}}, false},
		"keys are discarded":       {Settings{Options: []string{"UserKnownHostsFile=/dev/null " + link}}, false},
		"an unknown host":          {Settings{Options: []string{others}}, true},
		"through a link":           {Settings{Options: []string{"UserKnownHostsFile=" + link}}, true},
		"a file for each host":     {Settings{Options: []string{"UserKnownHostsFile=" + store + "/h-keys/%h"}}, true},
		"accept-new":               {Settings{Options: []string{others, "StrictHostKeyChecking=accept-new"}}, true},
		"no checking":              {Settings{Options: []string{others, "StrictHostKeyChecking=no"}}, true},
		"a weakened pin":           {Settings{Options: []string{others, "StrictHostKeyChecking=accept-new"}, HostKeys: []string{otherKey}}, true},
		"the operator's file":      {Settings{ClientConfig: write(t, others+"\n")}, true},
	} {
		t.Run(name, func(t *testing.T) {
			before := h.logins.Load()
			_, err := h.connect(t, []string{"NIX_STORE_DIR=" + store, "XDG_STATE_HOME=" + t.TempDir()}, tt.s)
			failed, _ := errors.AsType[*remote.Error](err)
			switch {
			case !tt.refused && err != nil:
				t.Errorf("got %v, want a login", err)
			case tt.refused && (failed == nil || failed.Kind != remote.HostKeyRefused || h.logins.Load() != before):
				t.Errorf("got %v, want a refusal", err)
			case tt.refused && tt.s.HostKeys == nil && !strings.Contains(err.Error(), "\n  "+line+"\n"):
				t.Errorf("the error doesn't offer the line %q:\n%v", line, err)
			}
			for file, want := range files {
				if text, _ := os.ReadFile(filepath.Join(store, file)); string(text) != want {
					t.Errorf("%s now has %q", file, text)
				}
			}
		})
	}
}

func TestNoKeyIsSavedBesideAKeyInTheStore(t *testing.T) {
	t.Parallel()
	store, state := storeWith(t, map[string]string{"h-source/id.pub": ""}), t.TempDir()
	places := clientWith(t, "NIX_STORE_DIR="+store, "XDG_STATE_HOME="+state).places(store + "/h-source/id.pub")
	if !strings.HasPrefix(places.Write, state) {
		t.Errorf("first keys go to %s", places.Write)
	}
}
