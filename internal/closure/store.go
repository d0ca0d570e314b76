package closure

import (
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/nix-community/go-nix/pkg/narinfo"
	"github.com/nix-community/go-nix/pkg/narinfo/signature"
	"github.com/nix-community/go-nix/pkg/nixhash"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// query asks the deployer's store for the closure of some paths: every path with its hash, size,
// references and signatures. URL and Compression stay empty.
func (e Engine) query(ctx context.Context, roots ...string) ([]narinfo.NarInfo, error) {
	if e.asking != nil {
		select {
		case e.asking <- struct{}{}:
			defer func() { <-e.asking }()
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	var all []narinfo.NarInfo
	known := map[string]bool{}
	for _, args := range installables(roots) {
		paths, err := e.pathInfo(ctx, args)
		if failed, ok := errors.AsType[*child.Error](err); ok && strings.Contains(failed.Stderr, "--json-format") {
			// From 2.34 on Nix wants this flag; older versions don't know it.
			paths, err = e.pathInfo(ctx, args, "--json-format", "1")
		}
		if err != nil {
			return nil, err
		}
		for _, p := range paths {
			if !known[p.StorePath] {
				known[p.StorePath], all = true, append(all, p)
			}
		}
	}
	return all, nil
}

func (e Engine) pathInfo(ctx context.Context, installables []string, form ...string) ([]narinfo.NarInfo, error) {
	args := slices.Concat(e.nix("path-info", "--json"), form, []string{"--recursive"}, installables)
	// Parsed as it comes, because a large closure makes tens of megabytes.
	r, w := io.Pipe()
	done := make(chan error, 1)
	go func() {
		_, err := e.Runner.Run(ctx, child.Command{Name: "nix", Args: args, Stdout: w, Subject: "nix path-info"})
		_ = w.Close()
		done <- err
	}()
	paths, parseErr := parsePathInfo(r)
	if parseErr == nil {
		_, parseErr = io.Copy(io.Discard, r) // the last newline
	}
	_ = r.Close() // ends Nix when its answer makes no sense
	switch err := <-done; {
	case err != nil && (parseErr == nil || errors.Is(parseErr, io.EOF) || errors.Is(parseErr, io.ErrUnexpectedEOF)):
		return nil, err
	case parseErr != nil:
		return nil, fmt.Errorf("reading the answer of nix path-info: %w", parseErr)
	}
	return paths, nil
}

// installables are the arguments that name paths to Nix: for one command the derivations, which it uses
// themselves, not what they build, and for another the other paths.
func installables(paths []string) (commands [][]string) {
	derivations := lists.Filter(paths, isDerivation)
	if len(derivations) > 0 {
		commands = append(commands, append([]string{"--derivation"}, derivations...))
	}
	if others := lists.Without(paths, derivations); len(others) > 0 {
		commands = append(commands, others)
	}
	return commands
}

func isDerivation(path string) bool { return strings.HasSuffix(path, ".drv") }

// pathInfo is what Nix knows about a path.
type pathInfo struct {
	Path       string   `json:"path"` // only in a list
	NarHash    string   `json:"narHash"`
	NarSize    uint64   `json:"narSize"`
	References []string `json:"references"`
	Signatures []string `json:"signatures"`
	Deriver    string   `json:"deriver"`
	CA         string   `json:"ca"`
}

// largestEntry has room for 50,000 references. A list of empty strings takes many times its size once it is read.
const largestEntry = 4 << 20

// parsePathInfo reads the answer of `nix path-info --json`: a list of objects up to
// Nix 2.18, later an object whose keys are the paths (format 1).
func parsePathInfo(r io.Reader) ([]narinfo.NarInfo, error) {
	d := jsontext.NewDecoder(r)
	start, err := d.ReadToken()
	if err != nil {
		return nil, err
	}
	isObject := start.Kind() == '{'
	if !isObject && start.Kind() != '[' {
		return nil, fmt.Errorf("it begins with %v", start)
	}
	paths := []narinfo.NarInfo{}
	room := uint64(storepath.LargestClosure)
	for d.PeekKind() != ']' && d.PeekKind() != '}' {
		key := ""
		if isObject {
			token, err := d.ReadToken()
			if err != nil {
				return nil, err
			}
			key = token.String()
		}
		entry, err := d.ReadValue()
		if err != nil {
			return nil, err
		}
		if len(entry) > largestEntry {
			return nil, fmt.Errorf("it has more than %d bytes about the path %q", largestEntry, key)
		}
		var p *pathInfo
		if err := json.Unmarshal(entry, &p); err != nil {
			return nil, err
		}
		if p == nil || p.NarHash == "" {
			return nil, fmt.Errorf("path %q is not valid in the store", key)
		}
		if key != "" {
			p.Path = key
		}
		info, err := p.narInfo()
		if err != nil {
			return nil, fmt.Errorf("path %q: %w", p.Path, err)
		}
		if p.NarSize > room {
			return nil, fmt.Errorf("path %q: with its %d bytes, the closure has more than 1 PiB", p.Path, p.NarSize)
		}
		room -= p.NarSize
		paths = append(paths, info)
	}
	_, err = d.ReadToken()
	return paths, err
}

func (p *pathInfo) narInfo() (narinfo.NarInfo, error) {
	if err := validPath(p.Path); err != nil {
		return narinfo.NarInfo{}, err
	}
	algorithm := nixhash.SHA256
	hash, err := nixhash.ParseAny(p.NarHash, &algorithm)
	if err != nil {
		return narinfo.NarInfo{}, fmt.Errorf("%q is no hash", p.NarHash)
	}
	base32, err := nixhash.NewHashWithEncoding(hash.Algo(), hash.Digest(), nixhash.NixBase32, true)
	if err != nil {
		return narinfo.NarInfo{}, err
	}
	info := narinfo.NarInfo{StorePath: p.Path, NarHash: base32, NarSize: p.NarSize, CA: p.CA}
	for _, reference := range p.References {
		if err := validPath(reference); err != nil {
			return narinfo.NarInfo{}, err
		}
		info.References = append(info.References, path.Base(reference))
	}
	if p.Deriver != "" {
		info.Deriver = path.Base(p.Deriver)
	}
	for _, text := range p.Signatures {
		// A signature of an unknown kind can't be passed on.
		if s, err := signature.ParseSignature(text); err == nil {
			info.Signatures = append(info.Signatures, s)
		}
	}
	return info, nil
}

// validPath rejects everything but store paths in /nix/store.
func validPath(p string) error {
	if _, err := storepath.Parse(p); err != nil {
		return err
	}
	if path.Dir(p) != storepath.Dir {
		return fmt.Errorf("%q is not a path in %s", p, storepath.Dir)
	}
	return nil
}
