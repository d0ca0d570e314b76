package files

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
)

const store = "/nix/store/00000000000000000000000000000000-"

// linked is a store whose /etc has many links to one file of the largest size that is compared.
type linked struct {
	name  string
	links int
	// onRead, unless nil, is called before each answer.
	onRead func()
}

func (l linked) system() System {
	return System{Store: l, Toplevel: store + l.name, Closure: []string{store + l.name, store + "text"}}
}

func (l linked) List(_ context.Context, folders []Folder) (all []Listing, _ error) {
	for _, f := range folders {
		listing := Listing{{Path: f.Path, Folder: true}, {Path: f.Path + "/etc", Folder: true}}
		for i := range l.links {
			listing = append(listing, Entry{Path: fmt.Sprint(f.Path, "/etc/", i), Link: store + "text"})
		}
		all = append(all, listing)
	}
	return all, nil
}

func (l linked) Read(_ context.Context, paths []string, _ int64) (all []Content, _ error) {
	if l.onRead != nil {
		l.onRead()
	}
	for _, p := range paths {
		text := strings.Repeat(strings.Repeat("-", 1023)+"\n", MostText/1024)
		all = append(all, Content{Real: p, Size: int64(len(text)), Whole: true, Text: text})
	}
	return all, nil
}

// The file is read once, so the limits of a store don't bound its diffs.
func TestManyLinksToOneFile(t *testing.T) {
	const links, compared = 300, 2 * MostTexts / MostText
	none, many := linked{name: "none"}.system(), linked{name: "many", links: links}.system()
	for state, both := range map[State][2]System{Added: {none, many}, Removed: {many, none}} {
		changes, err := Compare(t.Context(), both[0], both[1], nil)
		if err != nil {
			t.Fatal(err)
		}
		diffs, large := 0, 0
		for _, c := range changes.Changes.Changed {
			switch {
			case c.State != state:
			case c.Unified != "":
				diffs++
			case c.Withheld == Large:
				large++
			}
		}
		if diffs != compared || large != links-compared {
			t.Errorf("%s: %d diffs and %d large files, want %d and %d", state, diffs, large, compared, links-compared)
		}
	}
}

func TestAnInterruptEndsAComparison(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err := Compare(ctx, linked{name: "old", links: 1}.system(), linked{name: "new", onRead: cancel}.system(), nil)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
}
