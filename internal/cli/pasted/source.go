package pasted

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file translates what names the flake or file, and the nodes in it.

// chooseNodes translates what names the flake, the nodes and their address.
func (t *translation) chooseNodes() {
	if ref := t.valueOf("flake"); strings.HasSuffix(ref, "#") {
		t.fixesRef = true
		t.remove("flake")
		t.add("--flake", strings.TrimSuffix(ref, "#"))
	}
	for i, word := range t.words {
		t.words[i] = strings.TrimSuffix(word, "#")
		t.fixesRef = t.fixesRef || t.words[i] != word
	}
	switch name := t.their("hostname"); {
	case name == "":
	case t.tool == peers.DeployRS:
		t.isDeployRS = true
		t.add("--target-host", name)
	default:
		t.add("--on", name)
	}
	if ref := cmp.Or(t.Getenv("NH_OS_FLAKE"), t.Getenv("NH_FLAKE")); t.tool == peers.Nh && ref != "" && !slices.ContainsFunc(t.words, t.IsRef) {
		t.words = append(t.words, ref)
	}
	if program := t.their("elevation-strategy", "elevation-program"); program != "" && program != "auto" {
		t.add("--elevate", strings.Replace(filepath.Base(program), "passwordless", nodemap.Sudo, 1))
	}
}

func (t *translation) hasNodeInRef() bool {
	return slices.ContainsFunc(t.words, func(word string) bool { return strings.Contains(word, "#") })
}

// chooseUpdates puts nix flake update in front of the command where nh or nixos-rebuild would run it. It reports whether
// the line needs no channels updated.
func (t *translation) chooseUpdates() bool {
	if inputs := t.allTheir("update-input"); t.their("update") != "" || inputs != nil {
		update := slices.Concat([]string{"nix", "flake", "update"}, inputs)
		ref := slices.Concat(slices.DeleteFunc(append(slices.Clone(t.words), t.valueOf("flake")), func(word string) bool { return !t.IsRef(word) }), []string{"."})[0]
		if ref, _, _ = strings.Cut(ref, "#"); ref != nodemap.DefaultFlake {
			update = append(update, "--flake", ref)
		}
		t.before = append(t.before, shell.Line(update...), "&&")
	}
	if t.their("upgrade", "upgrade-all") == "" {
		return true
	}
	t.drop("--upgrade", "it updates channels; for a flake, run nix flake update first")
	return !t.NoFlake(t.afterDash)
}

// chooseSource translates the flags that say where the configuration is, and reports whether they fit the other arguments.
func (t *translation) chooseSource() bool {
	file, attribute := t.nixFile(), t.their("attr")
	hasRef := t.verb[0] != "logs" && slices.ContainsFunc(t.words, t.IsRef) // a unit may look like one
	if file != "" && (t.hasAny("flake") || t.NoFlake(t.afterDash) || hasRef) {
		return false
	}
	var nix []string
	switch {
	case file == "":
	case attribute != "":
		t.words, nix = slices.Insert(t.words, 0, attribute), []string{"--file", file}
	case nodemap.IsHive(file):
		t.words = slices.Insert(t.words, 0, file)
	case filepath.Base(file) == "flake.nix":
		t.words = slices.Insert(t.words, 0, flakeFolder(file))
	case t.looksLikeHive(file):
		if !t.IsRef(file) {
			file = "./" + file
		}
		t.words = slices.Insert(t.words, 0, file)
	case len(t.words) > 0: // the first one would be read as the attribute
		t.words, nix = slices.Insert(t.words, 0, nodemap.Attribute), []string{"--file", file}
	default:
		nix = []string{"--file", file}
	}
	for _, path := range t.allTheir("include") {
		nix = append(nix, "-I", path)
	}
	nix = append(nix, t.nix...)
	t.afterDash = append(nix, t.afterDash...)
	return nix == nil || t.verb[0] != "exec" && t.verb[0] != "ssh" // for these, a command follows --
}

// hiveWords are attributes that most hives have.
var hiveWords = regexp.MustCompile(`\b(meta|deployment)\s*[.=]`)

// looksLikeHive guesses whether a file is for colmena. Only that tool has --config, but it shares -f with nixos-rebuild.
func (t *translation) looksLikeHive(file string) bool {
	if slices.Contains(t.Args, "--config") || slices.Contains(t.Args, "--config="+file) {
		return true
	}
	if filepath.Ext(file) != ".nix" {
		return false
	}
	text, _ := t.ReadFile(file)
	return hiveWords.Match(text)
}

// flakeFolder is the reference for the path of a flake.nix.
func flakeFolder(file string) string {
	dir := filepath.Dir(file)
	if dir == "." || filepath.IsAbs(dir) {
		return dir
	}
	return "./" + dir
}

// nixFile is the file that nixos-rebuild would evaluate for these flags; empty if they name none.
func (t *translation) nixFile() string {
	file := t.their("file", "path", "config")
	if file == "" && t.their("attr") == "" {
		if slices.ContainsFunc(t.allTheir("include"), func(path string) bool { return strings.HasPrefix(path, "nixos-config=") }) {
			return "<nixpkgs/nixos>"
		}
		return ""
	}
	inFolder := filepath.Join(file, "system.nix")
	if t.exists(inFolder) {
		return inFolder
	}
	return cmp.Or(file, "default.nix")
}

func (t *translation) exists(file string) bool {
	_, err := t.ReadFile(file)
	return err == nil
}
