package closure

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/delta"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// pairs gives missing paths their bases: the paths of the host's running system that the wanted closure lacks.
func pairs(ctx context.Context, h Surveyor, paths, missing []narinfo.NarInfo) ([]delta.Pair, error) {
	var answer bytes.Buffer
	err := h.Run(ctx, remote.Script{Doing: "asking the host for its old paths", Text: program("bases.sh", nil), Output: &answer, Most: mostPaths(paths)})
	if err != nil {
		return nil, err
	}
	old, err := parseBases(answer.String())
	if err != nil {
		return nil, fmt.Errorf("reading the host's old paths: %w", err)
	}
	wanted := lists.Set(pathNames(paths))
	old = slices.DeleteFunc(old, func(p narinfo.NarInfo) bool { return wanted[p.StorePath] })
	return delta.Pairs(sendingOrder(missing), old), nil
}

// parseBases reads the answer of bases.sh.
func parseBases(answer string) ([]narinfo.NarInfo, error) {
	words := strings.Fields(answer)
	n := len(words) / 3
	if len(words) != 3*n {
		return nil, fmt.Errorf("the answer has %d lines, not three for each path", len(words))
	}
	paths, hashes := words[:n], words[n:2*n]
	sizes, err := storepath.ParseSizes(paths, words[2*n:])
	if err != nil {
		return nil, err
	}
	all := make([]narinfo.NarInfo, n)
	for i, path := range paths {
		info := pathInfo{Path: path, NarHash: hashes[i], NarSize: uint64(sizes[path])} // #nosec G115 -- no size is negative
		if all[i], err = info.narInfo(); err != nil {
			return nil, fmt.Errorf("path %q: %w", path, err)
		}
	}
	return all, nil
}

func oldPaths(pairs []delta.Pair) []string {
	return lists.Map(pairs, func(p delta.Pair) string { return p.Old.StorePath })
}

// held returns the pairs whose base the deployer's store has, with the hash that the host has named, and the others. A patch
// tells about its base, so the hash also keeps a host from the paths of other nodes.
func (e Engine) held(ctx context.Context, pairs []delta.Pair) (held, others []delta.Pair, err error) {
	invalid, err := Invalid(ctx, e.Runner, oldPaths(pairs))
	if err != nil {
		return nil, nil, err
	}
	valid, err := e.query(ctx, lists.Without(oldPaths(pairs), invalid)...)
	if err != nil {
		return nil, nil, err
	}
	here := map[string]narinfo.NarInfo{}
	for _, p := range valid {
		here[p.StorePath] = p
	}
	for _, p := range pairs {
		if own, ok := here[p.Old.StorePath]; ok && bytes.Equal(own.NarHash.Digest(), p.Old.NarHash.Digest()) {
			held = append(held, delta.Pair{New: p.New, Old: own})
		} else {
			others = append(others, p)
		}
	}
	return held, others, nil
}

// fetchBases has the deployer's Nix get bases from its substituters, for so long. It builds nothing, because no base is a
// derivation. Whatever it doesn't get goes whole, so a failure is no error.
func (e Engine) fetchBases(ctx context.Context, pairs []delta.Pair, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_, _ = e.Runner.Run(ctx, child.Command{
		Name: "nix-store", Args: slices.Concat(e.options(), []string{"--realise", "--keep-going", "--ignore-unknown"}, oldPaths(pairs)),
		Subject: "fetching the bases of patches",
	})
}
