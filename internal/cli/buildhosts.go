package cli

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
)

// buildHost is the value of --build-host.
type buildHost struct{ *nodemap.Deploy }

func (buildHost) Type() string { return "string" }

func (b buildHost) String() string { return *cmp.Or(b.BuildHost, new("")) }

func (b buildHost) Set(text string) (err error) {
	if b.BuildHost = &text; text != "" {
		_, _, err = settings.ParseBuildHost(text)
	}
	return err
}

// buildHosts is the value of --build-hosts.
type buildHosts struct{ *nodemap.Deploy }

func (buildHosts) Type() string { return "string" }

func (b buildHosts) String() string {
	return strings.Join(nodemap.SplitBuildHosts(buildHost(b).String()), ",")
}

func (b buildHosts) Set(text string) error {
	if text == "" {
		b.BuildHost = &text
		return nil
	}
	names := strings.Split(text, ",")
	for i, name := range names {
		names[i] = strings.TrimSpace(name)
		if _, _, err := settings.ParseBuildHost(names[i]); err != nil {
			return fmt.Errorf("entry %d of the list: %w", i+1, err)
		}
	}
	b.BuildHost = new(nodemap.JoinBuildHosts(names))
	return nil
}
