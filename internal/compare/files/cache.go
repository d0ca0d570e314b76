package files

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Cache keeps the answers of stores by path, so that what several systems share is asked for only once.
type Cache struct {
	Contents map[string]Content
	// Listings are sorted, so a unit comes before its drop-ins.
	Listings map[string]Listing
}

// NewCache returns an empty cache.
func NewCache() Cache { return Cache{map[string]Content{}, map[string]Listing{}} }

// Read adds files to Contents, in at most one exchange.
func (c Cache) Read(ctx context.Context, store Store, paths []string, mostText int64) error {
	if paths = notIn(c.Contents, paths); len(paths) == 0 {
		return nil
	}
	contents, err := store.Read(ctx, paths, mostText)
	for i, content := range contents {
		c.Contents[paths[i]] = content
	}
	return err
}

// List adds folders to Listings, in at most one exchange.
func (c Cache) List(ctx context.Context, store Store, paths []string) error {
	asked := lists.Map(notIn(c.Listings, paths), func(p string) Folder { return Folder{Path: p} })
	if len(asked) == 0 {
		return nil
	}
	listings, err := store.List(ctx, asked)
	for i, listing := range listings {
		if len(listing) == 0 {
			return errors.New("could not list " + asked[i].Path)
		}
		c.Listings[asked[i].Path] = slices.SortedFunc(slices.Values(listing), func(a, b Entry) int { return strings.Compare(a.Path, b.Path) })
	}
	return err
}

func notIn[T any](answers map[string]T, paths []string) []string {
	return slices.DeleteFunc(lists.Union(paths), func(p string) bool {
		_, known := answers[p]
		return known
	})
}
