package screenshot

import (
	"regexp"
	"slices"
	"testing"
)

func TestSVG(t *testing.T) {
	text := regexp.MustCompile(`<text [^>]*>(.*)</text>`)
	for output, want := range map[string][]string{
		"a <b>\r\n\r\nc\r\n":    {"a &lt;b&gt;", "", "c"},
		"0123456789":            {"01234567", "89"},
		"\x1b[31mno\x1b[0m → 2": {`<tspan fill="#ff7b72">no</tspan> → 2`},
		"waiting\r\x1b[Kok":     {"ok"},
		"a\r\n\x1b[?7lb\r\nc\x1b[2A\r\x1b[?7h\n\x1b[Jd": {"a", "d"},
	} {
		svg, err := SVG(output, 8)
		var got []string
		for _, found := range text.FindAllStringSubmatch(svg, -1) {
			got = append(got, found[1])
		}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: got %q and %v, want %q", output, got, err, want)
		}
	}
	for _, unknown := range []string{"\x1b[2J", "\x1b[35m", "\a"} {
		if _, err := SVG(unknown, 8); err == nil {
			t.Errorf("%q was drawn", unknown)
		}
	}
}
