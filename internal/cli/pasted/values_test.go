package pasted_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/cli"
	"github.com/deploy-ssh/deploy-ssh/internal/cli/pasted"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
)

// Each flag of the table gets a value in both spellings, in a line of each tool.
func TestNoValueVanishes(t *testing.T) {
	const marker = "marker"
	offers := 0
	for _, row := range peers.Table() {
		if row.Kind != peers.Flag {
			continue
		}
		for _, line := range []string{"-s .#a", "apply --no-gzip", "test --flake .#a --target-host ann@h", "os switch"} {
			flag := "--" + row.Theirs
			apart, joined := translate(pasted.Line{}, line+" "+flag+" "+marker, nil), translate(pasted.Line{}, line+" "+flag+"="+marker, nil)
			for _, offer := range []pasted.Offer{apart, joined} {
				isNoted := row.HasValue && slices.ContainsFunc(offer.Notes, func(note string) bool { return strings.HasPrefix(note, "dropped "+flag+":") })
				if offer.Command != "" && !strings.Contains(offer.Command, marker) && !isNoted {
					t.Errorf("%s with %s: the value is not in %s", line, flag, offer.Command)
				}
			}
			if joined.Command != "" {
				offers++
			}
			// nixos-rebuild's --diff has no value, and colmena's --nix-option has two.
			if row.HasValue && row.Theirs != "diff" && row.Theirs != "nix-option" && apart.Command != joined.Command {
				t.Errorf("%s with %s: the spellings give %q and %q", line, flag, apart.Command, joined.Command)
			}
		}
	}
	if offers < 50 {
		t.Errorf("only %d lines got an offer", offers)
	}
}

func TestValuesThatAnOfferWouldLose(t *testing.T) {
	for line, want := range map[string]string{
		"--targets=.#a":                  "deploy-ssh apply .#a",
		"--targets=.#a --targets=.#b":    "deploy-ssh apply .#a && deploy-ssh apply .#b",
		"--targets=.#a --groups eu":      "",
		"--targets= --boot":              "",
		"--targets --boot":               "",
		"--targets false .":              "",
		"apply boot --targets .#a":       "",
		"deploy --targets .#a":           "",
		"os switch -H a -H a":            "deploy-ssh switch --on a --local",
		"os switch -H a -H b":            "",
		"os switch --hostname=":          "",
		"os switch --ssh-user ann":       "",
		"apply --file a.nix --path b":    "",
		"switch web --rollback=false":    "",
		"switch web --no-net --fast=db":  "",
		".#a --ssh-opts=-lbob":           "",
		".#a --fast-connection=false":    "deploy-ssh apply .#a --substitute-on-destination",
		".#a --magic-rollback=sometimes": "",
	} {
		if got := translate(pasted.Line{}, line, nil).Command; got != want {
			t.Errorf("%s\n got %s\nwant %s", line, got, want)
		}
	}
	if cli.Parse([]string{"apply", "--skip-checks=web"}) == nil {
		t.Error("--skip-checks accepts a value, and ignores it")
	}
}

func TestOtherUserKeepsTheNodesElevation(t *testing.T) {
	offer := pasted.Translate(pasted.Line{
		Args: []string{".#a", "--ssh-user", "ann"}, Getenv: func(string) string { return "" },
		Nodes: func([]string) []nodemap.Node {
			return []nodemap.Node{{Name: "a"}, {Name: "b", Elevate: nodemap.Elevation{{Program: nodemap.Doas}}}}
		},
	}, cli.Grammar(cli.Process{}))
	if want := `{"a":{"user":"ann","elevate":"sudo"},"b":{"user":"ann"}}`; !strings.Contains(offer.Command, want) {
		t.Errorf("%s is not in %s", want, offer.Command)
	}
}
