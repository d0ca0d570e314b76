package ssh

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// What the user's own ssh is set to, apart from ssh's defaults. The scenarios have the files
// that ssh reads unasked.
func TestOwn(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		config string
		want   userConfig
	}{
		{"", userConfig{}},
		{"StrictHostKeyChecking ask", userConfig{}},
		{"BatchMode yes", userConfig{}},
		{"StrictHostKeyChecking no", userConfig{}},
		{"StrictHostKeyChecking ask\n BatchMode yes", userConfig{strict: "StrictHostKeyChecking ask with BatchMode yes"}},
		{"StrictHostKeyChecking yes", userConfig{strict: "StrictHostKeyChecking yes"}},
		{"StrictHostKeyChecking yes\n KnownHostsCommand /bin/cat /x %H", userConfig{strict: "StrictHostKeyChecking yes", command: "/bin/cat /x %H"}},
		{"KnownHostsCommand /bin/cat /x", userConfig{strict: "KnownHostsCommand", command: "/bin/cat /x"}},
		{"Match user admin\n StrictHostKeyChecking yes", userConfig{strict: "StrictHostKeyChecking yes"}},
		{"Match user admin\n StrictHostKeyChecking yes\nMatch all\n User deploy", userConfig{strict: "StrictHostKeyChecking yes", login: "deploy"}},
		{"User deploy", userConfig{login: "deploy"}},
	} {
		id := prepared(t, Settings{Host: "web1", User: "admin", ClientConfig: write(t, "Host web1\n "+tt.config+"\n")})
		got, err := id.config().userConfig(t.Context(), login{host: "web1", user: "admin"})
		if err != nil {
			t.Fatal(err)
		}
		if len(got.userFiles) == 0 {
			t.Errorf("%q: no known_hosts files", tt.config)
		}
		got.userFiles, got.globalFiles, got.namedGlobal, got.revoking = nil, nil, nil, nil
		if diff := cmp.Diff(tt.want, got, cmp.AllowUnexported(userConfig{})); diff != "" {
			t.Errorf("%q (-want +got):\n%s", tt.config, diff)
		}
	}
}

// A user of the operator's file that gives way to root is said; one that somebody has set is meant.
func TestOtherUserIsSaid(t *testing.T) {
	t.Parallel()
	config := write(t, "Host web1\n User deploy\n")
	const want = "logs in as root, not as deploy"
	for name, tt := range map[string]struct {
		settings Settings
		said     bool
	}{
		"by default":      {Settings{User: "root", DefaultUser: true}, true},
		"pinned":          {Settings{User: "root", DefaultUser: true, HostKeys: []string{anyKey}}, true},
		"by the operator": {Settings{User: "root"}, false},
		"the same":        {Settings{User: "deploy", DefaultUser: true}, false},
		"by an option":    {Settings{User: "root", DefaultUser: true, Options: []string{"User=x"}}, false},
	} {
		tt.settings.Host, tt.settings.ClientConfig = "web1", config
		if notes := strings.Join(prepared(t, tt.settings).Notes, "\n"); strings.Contains(notes, want) != tt.said {
			t.Errorf("%s: the notes are %q, want %q among them: %v", name, notes, want, tt.said)
		}
	}
}
