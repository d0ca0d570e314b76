package pipeline

import (
	"strings"
	"testing"
)

func TestAFailedFetchIsExplained(t *testing.T) {
	const (
		noBranch = "… while fetching the input 'git+ssh://forge/x'\nerror: resolving Git reference 'master': revspec 'master' not found"
		hostKey  = "Host key verification failed.\r\nfatal: Could not read from remote repository."
		noName   = "ssh: Could not resolve hostname forge: Name or service not known"
		noUser   = "fatal: could not read Username for 'https://forge': No such device or address"
	)
	for name, tt := range map[string]struct{ output, nixError, want string }{
		"an unknown server":     {hostKey, noBranch, "known_hosts"},
		"a misspelt one":        {noName + "\n" + noName, noBranch, noName},
		"no password for https": {noUser, "error: resolving Git reference 'master': revspec 'master' not found", noUser},
		"git has no complaint":  {"warning: Git tree '/f' is dirty", noBranch, ""},
		"another error":         {hostKey, "error: undefined variable 'x'", ""},
		"a builder's key":       {"Host key verification failed.", "cannot build on 'ssh://big': error: failed to start SSH connection", ""},
	} {
		var fetch refusedFetch
		for line := range strings.Lines(tt.output) {
			fetch.hear(line)
		}
		got := fetch.advice(t.Context(), tt.nixError)
		if (got == "") != (tt.want == "") || strings.Count(got, tt.want) != 1 {
			t.Errorf("%s: got %q, want %q once", name, got, tt.want)
		}
	}
}
