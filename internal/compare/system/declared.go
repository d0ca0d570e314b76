package system

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// This file finds the secrets that a system declares for sops-nix and agenix. The activation script or a unit installs them.

var (
	// agenixPath matches the line of agenix's script that has the path of a secret (modules/age.nix).
	agenixPath = regexp.MustCompile(`(?m)^ *\[ "(/[^"$]*)" != "/[^"$]*" \] && mkdir -p `)
	// sopsManifestPath matches the file that sops-nix gives to its installer.
	sopsManifestPath = regexp.MustCompile(`/[^\s"'=]*-manifest(?:-for-users)?\.json`)
)

func (search *inputSearch) isSecret(file string) bool {
	return search.secrets[file] || strings.HasPrefix(file, "/run/agenix/") || strings.HasPrefix(file, "/run/secrets/")
}

// readInstaller takes a unit that installs secrets.
func (search *inputSearch) readInstaller(unit string) {
	for _, command := range search.system.settingsOf(unit)["ExecStart"] {
		for _, file := range plainPathsIn(command) {
			if search.sourceOf(file) != "" {
				search.installers = append(search.installers, file)
			}
		}
	}
}

// readDeclarations takes a script that may install secrets.
func (search *inputSearch) readDeclarations(script string) {
	for _, file := range captures(agenixPath, script) {
		search.declare(file)
	}
	for line := range strings.Lines(script) {
		if strings.Contains(line, "sops-install-secrets") {
			search.installers = append(search.installers, sopsManifestPath.FindAllString(line, -1)...)
		}
	}
}

// readManifest takes a file that may be a manifest of sops-nix (pkgs/sops-install-secrets/main.go).
func (search *inputSearch) readManifest(text string) {
	var manifest struct{ Secrets, Templates []struct{ Path string } }
	if json.Unmarshal([]byte(text), &manifest) != nil {
		return
	}
	for _, secret := range slices.Concat(manifest.Secrets, manifest.Templates) {
		search.declare(secret.Path)
	}
}

// declare leaves out a path that we wouldn't recognise in a service's files, such as one with a space.
func (search *inputSearch) declare(file string) {
	if slices.Equal(plainPathsInFile(file), []string{file}) {
		search.secrets[file] = true
	}
}
