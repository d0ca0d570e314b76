package system

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
)

// Texts returns those of some files in a store, by their paths. It asks only for the ones that it has not read with a system, in one
// exchange. The text of a file that is missing or too large is empty.
func (r *Reader) Texts(ctx context.Context, store files.Store, paths []string) (map[string]string, error) {
	if err := r.cache.Read(ctx, store, paths, files.MostText); err != nil {
		return nil, err
	}
	texts := map[string]string{}
	for _, file := range paths {
		texts[file] = r.cache.Contents[file].Text
	}
	return texts, nil
}
