// Package nix holds what deploy-ssh says to Nix, and the shapes both agree on.
package nix

import _ "embed"

// Contract is a Nix function of a request and the user's node map.
// It returns the contract: the node map in the one form that the program reads.
// See the head of contract.nix for the request.
//
//go:embed contract.nix
var Contract string

// Uses is a function that Contract needs, for the modules of a map.
//
//go:embed uses.nix
var Uses string

// Profiles is a function that Contract needs, for the profiles of a node.
//
//go:embed profiles.nix
var Profiles string

// Schema is the JSON Schema (2020-12) of the contract and of the environment
// map; its $defs "contract" and "environment" are the two entry points.
//
//go:embed schema.json
var Schema []byte

// Readers is a Nix function that runs before Contract, and reads other tools' maps with the others.
var (
	//go:embed readers/default.nix
	Readers string
	//go:embed readers/deploy-rs.nix
	DeployRS string
	//go:embed readers/colmena.nix
	Colmena string
	//go:embed readers/hive.nix
	Hive string
	//go:embed readers/shared-pkgs.nix
	SharedPkgs string
	//go:embed readers/clan.nix
	Clan string
)
