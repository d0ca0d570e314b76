package flake

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

func (k *keeping) collectGarbage(paths ...string) {
	k.t.Helper()
	if _, err := k.store.Runner.Run(k.t.Context(), child.Command{Name: "nix-store", Args: append([]string{"--delete"}, paths...)}); err != nil {
		k.t.Fatal(err)
	}
}

func TestOwnFiles(t *testing.T) {
	t.Parallel()
	const hash = "/nix/store/n4lqnff541ll61lvq697y9fcwl9vq7iq"
	for answer, want := range map[string]string{
		`{"defaults":{"ssh":{"options":["Port=22","UserKnownHostsFile=~/a @-hosts"]}}}`:             "-hosts",
		`{"nodes":[{},{"ssh":{"key":"@-keys/ann.pub"}}]}`:                                           "-keys",
		`{"nodes":[{"ssh":{"options":["ProxyCommand=sh '@-proxy.sh' %h"]}}]}`:                       "-proxy.sh",
		`{"theirs":{"shared":{"machinesFile":"@-machines"}}}`:                                       "-machines",
		`{"theirs":{"nodes":{"web":{"sshOptions":["-o","UserKnownHostsFile=@-hosts"]}}}}`:           "-hosts",
		`{"theirs":{"nodes":{"web":{"keys":{"a.key":{"keyFile":"@-a.key"}}}}}}`:                     "-a.key",
		`{"theirs":{"nodes":{"web":{"layers":[{},{"sshOpts":["-oUserKnownHostsFile=@-hosts"]}]}}}}`: "-hosts",
		`{"theirs":{"nodes":{"web":{"profiles":{"system":{"sshOpts":["-i","@-id.pub"]}}}}}}`:        "-id.pub",
		`{"nodes":[{"secrets":{"db":{"age":"@-source/db.age"}}}]}`:                                  "-source",

		// These are for the host, or yet to be built.
		`{"nodes":[{"after":[{"run":"@-nixos-system-web/sw/bin/true"}]}]}`:                    "",
		`{"nodes":[{"modules":[{"config":{"package":"@-postgresql"}}]}]}`:                     "",
		`{"theirs":{"nodes":{"web":{"privilegeEscalationCommand":["@-doas-6.8/bin/doas"]}}}}`: "",
	} {
		var wanted []string
		if want != "" {
			wanted = []string{hash + want}
		}
		if got := (document{answer: []byte(strings.ReplaceAll(answer, "@", hash))}).ownFiles(); !slices.Equal(got, wanted) {
			t.Errorf("%s names %q, want %q", answer, got, wanted)
		}
	}
}

// Only another evaluation brings back a file that Nix has copied to the store. A system that isn't built needs none.
func TestKeptEvaluationWithoutItsFiles(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, `{ nodes.web = rec {
		toplevel = system "web" {};
		ssh.options = [ "UserKnownHostsFile=${./known_hosts}" ];
		after = [ { name = "look"; run = "ls ${toplevel}"; } ];
		profiles.site = { package = "${./site}"; activate = "true"; };
		profiles.cached = { package = "${builtins.storeDir}/n4lqnff541ll61lvq697y9fcwl9vq7iq-elsewhere"; activate = "true"; };
	}; }`)
	k.write("known_hosts", "the pinned key")
	k.write("site/index.html", "hello")
	web := k.expect("the first run", true, "web", nil).Nodes[0]
	k.expect("the same again", false, "web", nil)

	file := strings.TrimPrefix(web.SSH.Options[0], "UserKnownHostsFile=")
	isBack := func(what string) {
		t.Helper()
		k.expect(what, true, "web", nil)
		if text, err := os.ReadFile(file); string(text) != "the pinned key" {
			t.Errorf("%s: the file has %q, %v", what, text, err)
		}
	}
	k.collectGarbage(file)
	isBack("after a collection")

	k.collectGarbage(file)
	if err := os.WriteFile(file, []byte("another key"), 0o644); err != nil {
		t.Fatal(err)
	}
	isBack("after ssh has written the file")

	site := web.Profiles[1].Package.String()
	k.collectGarbage(site)
	k.expect("without a profile's folder", true, "web", nil)
	if _, err := os.Stat(site + "/index.html"); err != nil {
		t.Error(err)
	}
	k.expect("with all files", false, "web", nil)
}
