package closure

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/nix-community/go-nix/pkg/narinfo"
)

// path is a store path whose hash part is made of one letter.
func pathOf(letter, name string) string {
	return "/nix/store/" + strings.Repeat(letter, 32) + "-" + name
}

func TestParseSurvey(t *testing.T) {
	const lacks = "store-free 100\npreflight complete\n"
	a, b := pathOf("a", "a"), pathOf("b", "b")
	for _, tt := range []struct {
		name, text string
		want       surveyed
		err        string
	}{
		{name: "all", text: "missing " + b + "\n" + lacks + "running-read yes\ngone " + a + "\ncame " + b + "\ngone-size 12\nlabel 26.05\n" +
			"newest 17 /s\nsurveyed yes\n",
			want: surveyed{runningRead: true, gone: []string{a}, came: []string{b}, goneSizes: map[string]int64{a: 12}, label: "26.05", newest: 17, newestSystem: "/s"}},
		{name: "nothing to say", text: lacks + "surveyed yes\n", want: surveyed{}},
		{name: "cut after the first half", text: lacks, err: "ends early"},
		{name: "cut in the first half", text: "store-free 100\n", err: "ends early"},
		{name: "the word in a line", text: "label preflight complete\nsurveyed yes\n", err: "ends early"},
		{name: "nothing", err: "ends early"},
		{name: "a size too few", text: lacks + "gone " + a + "\nsurveyed yes\n", err: "0 sizes of 1"},
		{name: "not a size", text: lacks + "gone " + a + "\ngone-size -1\nsurveyed yes\n", err: "not a size"},
		{name: "no path", text: lacks + "came /etc/shadow\nsurveyed yes\n", err: "came"},
		{name: "no generation", text: lacks + "newest x /s\nsurveyed yes\n", err: "newest generation"},
		{name: "noise", text: lacks + "motd\nsurveyed yes\n", err: `unexpected line "motd"`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, got, err := parseSurvey([]byte(tt.text))
			if tt.err != "" {
				if err == nil || !strings.Contains(err.Error(), tt.err) {
					t.Errorf("error %v, want one with %q", err, tt.err)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tt.want, got, cmp.AllowUnexported(surveyed{}), cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("survey (-want +got):\n%s", diff)
			}
		})
	}
}

// An incomplete answer counts for nothing.
func FuzzSurvey(f *testing.F) {
	f.Add("preflight complete\ngone " + somePath + "\ngone-size 1\nsurveyed yes\n")
	f.Fuzz(func(t *testing.T, text string) {
		_, s, err := parseSurvey([]byte(text))
		gone := slices.Compact(slices.Sorted(slices.Values(s.gone)))
		if err == nil && (len(gone) != len(s.goneSizes) || !strings.Contains(text, "surveyed")) {
			t.Errorf("%q is taken as %+v", text, s)
		}
	})
}

func TestCompare(t *testing.T) {
	kept, old, new, fetched := pathOf("a", "kept"), pathOf("b", "old"), pathOf("c", "new"), pathOf("d", "fetched")
	closure := []narinfo.NarInfo{{StorePath: kept, NarSize: 100}, {StorePath: new, NarSize: 20}, {StorePath: fetched, NarSize: 3}}
	// What a cache has of no part of the closure is not counted.
	lacks := preflight{storeFree: 5000, missing: []string{new, fetched}, cachesAsked: true, inCaches: []string{fetched, pathOf("e", "else")}}
	want := Survey{
		After: []string{kept, new, fetched}, Before: []string{kept, old},
		Missing: 2, MissingBytes: 23, CachesAsked: true, InCaches: 1, InCachesBytes: 3, StoreFree: 5000,
		Sizes: map[string]int64{kept: 100, old: 7, new: 20, fetched: 3},
	}
	said := surveyed{runningRead: true, gone: []string{old}, goneSizes: map[string]int64{old: 7}, came: []string{new, fetched}}
	if diff := cmp.Diff(want, compare(closure, lacks, said)); diff != "" {
		t.Errorf("survey (-want +got):\n%s", diff)
	}
	delete(want.Sizes, old)
	lacks = preflight{storeFree: lacks.storeFree, missing: lacks.missing}
	want = Survey{After: want.After, Sizes: want.Sizes, Missing: 2, MissingBytes: 23, StoreFree: 5000}
	if diff := cmp.Diff(want, compare(closure, lacks, surveyed{})); diff != "" {
		t.Errorf("of a host that doesn't know what it runs (-want +got):\n%s", diff)
	}
}

func TestRefuses(t *testing.T) {
	closure := []narinfo.NarInfo{{StorePath: somePath, NarSize: 100}}
	missing := []string{somePath}
	for _, tt := range []struct {
		name string
		p    preflight
		want string
	}{
		{"nothing", preflight{missing: missing, storeFree: 1000}, ""},
		{"read-only", preflight{readOnly: "/nix", storeFree: -1}, "read-only"},
		{"full", preflight{missing: missing, storeFree: 99}, "99 B free"},
		{"unsigned", preflight{missing: missing, storeFree: 1000, untrusted: "joe"}, "lacks a signature"},
		{"unsigned, without require-sigs", preflight{missing: missing, storeFree: 1000, untrusted: "joe", takesUnsigned: true}, ""},
		{"unsigned, but in a cache", preflight{missing: missing, storeFree: 1000, untrusted: "joe", inCaches: missing}, ""},
		{"unsigned, but there", preflight{storeFree: 1000, untrusted: "joe"}, ""},
	} {
		got := ""
		if err := tt.p.refuses(closure, true); err != nil {
			got = err.Error()
		}
		if tt.want == "" && got != "" || !strings.Contains(got, tt.want) {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}
