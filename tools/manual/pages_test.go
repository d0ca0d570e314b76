package manual

import "testing"

func TestWithoutDeadLinks(t *testing.T) {
	for text, want := range map[string]string{
		"[a](ssh.md#c), [d](../README.md), [e](#f), [g](https://example.org/h)": "",
		"see [the rules](../internal/ssh/README.md#pins).":                      "see the rules (`internal/ssh/README.md` in the source).",
		"[examples/web](../examples/web) shows":                                 "`examples/web` in the source shows",
	} {
		if want == "" {
			want = text
		}
		if got := WithoutDeadLinks("docs/install.md", text, []string{"docs/ssh.md", "README.md"}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
