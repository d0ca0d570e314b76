package flake

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// This file reads a NixOS configuration without a flake, as nixos-rebuild --file and --attr do. It becomes a map with one node.

// wholeFile is the attribute through which we read a file that is itself a configuration. Nix calls a function, such as
// <nixpkgs/nixos>, only when it selects an attribute.
const wholeFile = "config"

// inFile reports whether the reference is an attribute of a file or an expression.
func (r Request) inFile() bool { return !strings.Contains(r.Ref, "#") && !r.hive }

// readFile reads the attribute of a file. One that lacks the default attribute may be a configuration.
func (s *Session) readFile(ctx context.Context) (document, error) {
	doc, err := s.readAnswer(ctx, s.request)
	if s.request.Ref != nodemap.Attribute || !LacksAttribute(err, nodemap.Attribute) {
		return doc, err
	}
	s.request.Ref = wholeFile
	whole, wholeErr := s.readAnswer(ctx, s.request)
	if LacksAttribute(wholeErr, wholeFile) {
		s.request.Ref = nodemap.Attribute
		return doc, err
	}
	return whole, wholeErr
}

// fileMapValue is [Request.mapValue] for the attribute of a file. A configuration's node is named after its attribute, or
// after its host name if it is the whole file.
func (r Request) fileMapValue() string {
	if r.Ref == wholeFile {
		return `(if value ? system.build then [ {
			name = if value.networking.hostName or "" == "" then "nixos" else value.networking.hostName;
			toplevel = value.system.build.toplevel;
		} ] else value)`
	}
	return fmt.Sprintf("(if value ? config && value ? options then [ { name = %s; toplevel = value; } ] else value)", nixString(lastAttribute(r.Ref)))
}

// lastAttribute is the last name of an attribute path, such as hosts.web or hosts."web.example.org".
func lastAttribute(path string) string {
	if quoted, ok := strings.CutSuffix(path, `"`); ok {
		return quoted[strings.LastIndex(quoted, `"`)+1:]
	}
	return path[strings.LastIndex(path, ".")+1:]
}

// LacksAttribute reports whether Nix has said that its file has no such attribute.
func LacksAttribute(err error, name string) bool {
	nix, ok := errors.AsType[*child.Error](err)
	return ok && nix.Cause == nil && strings.Contains(nix.Stderr, fmt.Sprintf("attribute '%s' in selection path '%[1]s' not found", name))
}
