package screen

import (
	"strings"
	"testing"
)

func TestSpans(t *testing.T) {
	for nodes, want := range map[string]string{
		"a": "a", "web1 web2": "web1, web2", "web1 web10 web11 web2 web3 web9 db": "web1 to web3, web9 to web11, db",
		"web01 web02 web03": "web01 to web03", "web1 web2 web4": "web1, web2, web4", "web web0 web1": "web, web0, web1",
	} {
		if got := NodeSpans(strings.Fields(nodes)); got != want {
			t.Errorf("%s: %q, want %q", nodes, got, want)
		}
	}
}
