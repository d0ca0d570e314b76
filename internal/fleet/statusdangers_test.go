package fleet

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// A node has no files to search, so only the note about the failed search shows that there was one.
func TestStatusChecksTheNextBootWithoutSecrets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Add("a").Booted = "/older"
		f := s.fleet(func(report.Record) {})
		f.Tools.Nodes = []string{"a"}
		node := nodemap.Node{Name: "a", Secrets: map[string]nodemap.Secret{"token": {Source: nodemap.Source{File: "/missing"}}}}
		got := s.status(t.Context(), f, []nodemap.Node{node})[0]
		if !got.SecretsUnread || !strings.Contains(fmt.Sprint(got.Notes), "the next boot") {
			t.Errorf("got %+v", got)
		}
	})
}
