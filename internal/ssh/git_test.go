package ssh

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// What the ssh of a real git is told, and what it makes of it.
func TestGitEnv(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git", "ssh")
	own := t.TempDir()
	if err := os.WriteFile(filepath.Join(own, "config"), []byte("[core]\n\tsshCommand = ssh -o 'User=own'\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	client := write(t, "Host forge\n  HostName 127.0.0.1\n  Port 2202\n  ConnectTimeout 3\n  BatchMode no\n")
	for _, tt := range []struct {
		name, config string
		env          []string
		want         map[string]string // of the ssh that git starts; nil when git's own settings are left alone
	}{
		{"nothing", "", nil, map[string]string{"batchmode": "yes", "connecttimeout": "15", "serveraliveinterval": "7", "port": "22"}},
		{"a client configuration", client, nil, map[string]string{"batchmode": "yes", "connecttimeout": "3", "serveraliveinterval": "7", "port": "2202"}},
		{"git's own command", "", []string{"GIT_CONFIG_GLOBAL=" + own + "/config"}, nil},
		{"a variable of git's", "", []string{"GIT_SSH_COMMAND=ssh -v"}, nil},
		{"both", client, []string{"GIT_CONFIG_GLOBAL=" + own + "/config"}, map[string]string{"port": "2202", "user": "own"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			c := clientWith(t, append([]string{"GIT_CONFIG_NOSYSTEM=1", "GIT_CONFIG_GLOBAL=/dev/null"}, tt.env...)...)
			env, err := c.GitEnv(t.Context(), tt.config, false)
			if err != nil {
				t.Fatal(err)
			}
			if (env == nil) != (tt.want == nil) {
				t.Fatalf("the environment is %q, want one: %v", env, tt.want != nil)
			}
			if tt.want == nil {
				return
			}
			// An ssh first in PATH says what it would do. Git calls it with the host and a command.
			bin := t.TempDir()
			ssh, _ := exec.LookPath("ssh")
			script := "#!/bin/sh\nexec " + ssh + " -G \"$@\" >" + bin + "/said\n"
			if err := os.WriteFile(filepath.Join(bin, "ssh"), []byte(script), 0o755); err != nil {
				t.Fatal(err)
			}
			git := exec.Command("git", "ls-remote", "ssh://forge/x")
			git.Env = append(append(c.Local.Env, env...), "PATH="+bin+":"+os.Getenv("PATH"))
			out, _ := git.CombinedOutput() // there is nothing at the other end
			said, err := os.ReadFile(filepath.Join(bin, "said"))
			if err != nil {
				t.Fatalf("git started no ssh: %v\n%s", err, out)
			}
			for keyword, want := range tt.want {
				if got := parseEffective(said).Get(keyword); got != want {
					t.Errorf("%s is %q, want %q", keyword, got, want)
				}
			}
			if strings.Contains(string(out), "usage:") {
				t.Errorf("ssh refuses its arguments: %s", out)
			}
		})
	}
}

func clientWith(t *testing.T, env ...string) *Client {
	t.Helper()
	c := client(t)
	c.Local.Env = append(c.Local.Env, env...)
	return c
}

// The ssh for a jump host gets only the file.
func TestJumpHostOfAnInput(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git", "ssh")
	open := []string{"forwardagent", "forwardx11", "gssapidelegatecredentials"}
	own := write(t, "StrictHostKeyChecking accept-new\n"+strings.Join(open, " yes\n")+" yes\n")
	for _, untrusted := range []bool{false, true} {
		c := clientWith(t, "GIT_CONFIG_NOSYSTEM=1", "GIT_CONFIG_GLOBAL=/dev/null")
		env, err := c.GitEnv(t.Context(), own, untrusted)
		if err != nil {
			t.Fatal(err)
		}
		words := strings.Fields(env[0])
		e, err := c.ask(t.Context(), "-F", words[slices.Index(words, "-F")+1], "gw")
		if strict := strictness(e) != ""; err != nil || strict != untrusted {
			t.Errorf("untrusted: %v; strict: %v; %v", untrusted, strict, err)
		}
		for _, keyword := range open {
			if e.Get(keyword) == "yes" {
				t.Errorf("untrusted: %v; it gets %s", untrusted, keyword)
			}
		}
	}
}

func TestHostOfAnUntrustedInputGetsNoVariable(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git", "ssh")
	c := clientWith(t, "GIT_CONFIG_NOSYSTEM=1", "GIT_CONFIG_GLOBAL=/dev/null")
	for _, untrusted := range []bool{false, true} {
		env, err := c.GitEnv(t.Context(), write(t, "SetEnv TOKEN=secret\nSendEnv NIX_*\nMatch final all\nSendEnv LC_*\n"), untrusted)
		if err != nil {
			t.Fatal(err)
		}
		ask := exec.CommandContext(t.Context(), "sh", "-c", asGit, "sh", "-G", "forge", "git-upload-pack 'x'")
		ask.Env = append(os.Environ(), env...)
		out, err := ask.Output()
		if err != nil {
			t.Fatal(err)
		}
		for _, sent := range []string{"TOKEN=secret", "NIX_*", "LC_*"} {
			if strings.Contains(string(out), sent) == untrusted {
				t.Errorf("untrusted: %v; ssh sends %s: %v", untrusted, sent, untrusted)
			}
		}
	}
}

// CI jobs often give git an ssh that accepts new keys.
func TestUntrustedInputBeatsTheUsersArguments(t *testing.T) {
	tooltest.Need(t, "ssh")
	const own = "-A -o StrictHostKeyChecking=accept-new -o SetEnv=TOKEN=secret"
	env, err := clientWith(t, "GIT_SSH_COMMAND=ssh "+own, "NIX_SSHOPTS="+own).GitEnv(t.Context(), "", true)
	if err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{asGit, `ssh $NIX_SSHOPTS "$@"`} {
		ask := exec.CommandContext(t.Context(), "sh", "-c", command, "sh", "-G", "forge", "git-upload-pack 'x'")
		ask.Env = append(os.Environ(), env...)
		out, err := ask.Output()
		if e := parseEffective(out); err != nil || strictness(e) == "" || e.Get("forwardagent") != "no" || strings.Contains(string(out), "TOKEN") {
			t.Errorf("%s: %v\n%s", command, err, out)
		}
	}
}

// asGit calls ssh as git does.
const asGit = `eval "$GIT_SSH_COMMAND"' "$@"'`

// Not parallel: a program that was just written can't start while another test's child still holds it open.
func TestURLsOfAnUntrustedInput(t *testing.T) {
	tooltest.Need(t, "git")
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "ssh"), []byte("#!/bin/sh\necho ssh started >&2\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	plant := exec.CommandContext(t.Context(), "sh", "-ec", "git init -q nix/store/x; git init -q --bare nix/store/y.git; echo gitdir: y.git >nix/store/z; git init -q mine; ln -s nix/store/x link; cp ssh git-remote-helper")
	plant.Dir = bin
	if out, err := plant.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	const started, name, path = "ssh started", "in its user or host", "in its path"
	for _, own := range []string{"", bin + "/ssh -v"} {
		c := clientWith(t, "PATH="+bin+":"+os.Getenv("PATH"), "GIT_SSH_COMMAND="+own, "GIT_CONFIG_NOSYSTEM=1", "GIT_CONFIG_GLOBAL=/dev/null")
		env, err := c.GitEnv(t.Context(), "", true)
		if err != nil {
			t.Fatal(err)
		}
		for command, want := range map[string]string{
			"git ls-remote ssh://git@forge.example:2222/~me/my%20x.git": started,
			"git ls-remote 'ssh://[::1]:22/x'":                          started,
			"git ls-remote me@corp@forge:a/b":                           started,
			"git ls-remote ssh://%2A.internal/x":                        name,
			"git ls-remote ssh://a%20%24x@forge/x":                      name,
			"git ls-remote ssh://a%0Ab@forge/x":                         name,
			"git ls-remote ssh://a@-F/x":                                name,
			"git ls-remote ssh://forge/%5C%27%3Bid":                     path,
			"git ls-remote helper::x":                                   "not allowed",
			"git -C mine rev-parse --is-inside-work-tree":               "true",
			"git -C nix/store/x status":                                 "in the Nix store",
			"git -C link status":                                        "in the Nix store",
			"git ls-remote file://$PWD/link":                            "in the Nix store",
			"git ls-remote file://host$PWD/link":                        "in the Nix store",
			"git ls-remote file://$PWD/nix/store/y/":                    "in the Nix store",
			"git ls-remote file://$PWD/nix/store/z":                     "in the Nix store",
			"git ls-remote file://$PWD/%6cink":                          "file URL with %",
			"git ls-remote file://$PWD/nix/store/z/":                    "in the Nix store",
			"git ls-remote file://[a/b]$PWD/link":                       "file URL with %",
			"git ls-remote '~root/..'$PWD/link":                         "path with ~",
			"git -C mine submodule add file://$PWD/mine sub":            "not allowed",
			"ssh builder nix-daemon --stdio":                            started,
			"ssh web1 -- git-lfs-authenticate '/;id' download":          "nothing with Git LFS",
		} {
			call := exec.CommandContext(t.Context(), "sh", "-c", command)
			call.Dir, call.Env = bin, slices.Concat(c.Local.Env, env, []string{"LC_ALL=C"})
			out, _ := call.CombinedOutput() // there is nothing at the other end
			if !strings.Contains(string(out), want) || want != started && strings.Contains(string(out), started) {
				t.Errorf("%s, with the command %q: want %q:\n%s", command, own, want, out)
			}
		}
	}
}

// The flake chooses the server, and can put a login into the URL, which git would save.
func TestUntrustedInputAndGitCredentials(t *testing.T) {
	tooltest.Need(t, "git")
	var asked, leaked atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked.Store(true)
		_, password, given := r.BasicAuth()
		if password == "mine" || r.Header.Get("Token") != "" {
			leaked.Store(true)
		}
		if !given {
			w.Header().Set("WWW-Authenticate", "Basic")
			w.WriteHeader(http.StatusUnauthorized)
		}
	}))
	defer server.Close()
	const gives, saves = `"!echo username=me; echo password=mine #"`, "store --file=saved"
	planted := strings.Replace(server.URL, "//", "//mallory:evil@", 1)
	for config, url := range map[string]string{
		"[credential] helper = " + gives:                                server.URL,
		"[http] extraHeader = Token: mine":                              server.URL,
		`[http "` + server.URL + "/a=\xe4\"] extraHeader = Token: mine": server.URL + "/a=%E4", // it would follow a redirect
		"[credential] helper = " + saves:                                planted,
		`[credential "` + server.URL + `"] helper = ` + saves:           planted,
	} {
		for _, untrusted := range []bool{false, true} {
			c := clientWith(t, "GIT_CONFIG_NOSYSTEM=1", "GIT_CONFIG_GLOBAL=/dev/null", "GIT_TERMINAL_PROMPT=0", "no_proxy=*", "LC_ALL=C.UTF-8")
			env, err := c.GitEnv(t.Context(), "", untrusted)
			if err != nil {
				t.Fatal(err)
			}
			for _, git := range []string{
				`echo "$0" >config; GIT_CONFIG_GLOBAL=$PWD/config git`,
				`git init -q; echo "$0" >>.git/config; git`,
				`git init -q --bare; echo "$0" >>config; cd /; git -C "$OLDPWD" --git-dir .`,
			} {
				call := exec.CommandContext(t.Context(), "sh", "-c", git+" ls-remote "+url, config)
				call.Dir, call.Env = t.TempDir(), slices.Concat(c.Local.Env, env)
				out, _ := call.CombinedOutput() // the server has no repository
				_, err = os.Stat(call.Dir + "/saved")
				if used := leaked.Swap(false) || err == nil; used == untrusted || !asked.Swap(false) {
					t.Errorf("%s in %s: used: %t, untrusted: %t\n%s", config, git, used, untrusted, out)
				}
			}
		}
	}
}
