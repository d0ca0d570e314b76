package data

import (
	"context"
	"encoding/json"

	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
	"github.com/deploy-ssh/deploy-ssh/tests/soak/data/history"
)

// flakeConfig is the file config.json, which flake.nix reads.
type flakeConfig struct {
	Host           string `json:"host"`
	ConfirmTimeout string `json:"confirmTimeout"`
	// Shop is the path of the service's program on the host, and Postgres the folder of PostgreSQL's versions.
	Shop     string `json:"shop"`
	Postgres string `json:"postgres"`

	Traits  []history.Trait `json:"traits"`
	Folders []string        `json:"folders"`

	Label   string         `json:"label"`
	Lines   []history.Line `json:"lines"`
	Major   int            `json:"major"`
	Tunings int            `json:"tunings"`
	Broken  bool           `json:"broken"`
}

// commit makes a configuration the newest commit of the player's repository.
func (p *player) commit(ctx context.Context, c history.Config) error {
	p.head = c
	p.oracle.Commit(c)
	config, err := json.Marshal(flakeConfig{
		Host:           p.host.Name,
		ConfirmTimeout: confirmTimeout.String(),
		Shop:           shopProgram,
		Postgres:       rigworld.Postgres,
		// Nix needs empty lists, and not null.
		Traits:  append([]history.Trait{}, p.history.Traits...),
		Folders: p.history.Folders(),
		Label:   c.Label(),
		Lines:   append([]history.Line{}, c.Lines...),
		Major:   c.Major,
		Tunings: c.Tunings,
		Broken:  c.Broken,
	})
	if err != nil {
		return err
	}
	_, err = p.onDeployer(ctx, `printf %s "$1" >config.json; git add .; git -c user.name=soak -c user.email=soak@example.org commit -qm "$2"`, string(config), c.Label())
	return err
}
