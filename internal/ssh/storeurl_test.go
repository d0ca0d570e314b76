package ssh

import (
	"net/url"
	"testing"
)

func TestStoreURL(t *testing.T) {
	t.Parallel()
	if got := storeURL("-oProxyCommand=touch /tmp/x;#"); got != storeURL("") {
		t.Errorf("an option of ssh became the program: %s", got)
	}
	for _, program := range []string{
		"",
		"/run/current-system/sw/bin/nix-daemon",
		"/opt/my nix/nix-daemon",
		"/bin/nix-daemon&trusted=1&max-connections=9#x?y=+%20",
	} {
		store, err := url.Parse(storeURL(program))
		if err != nil {
			t.Fatal(err)
		}
		query := store.Query()
		if got := query.Get("remote-program"); got != program || len(query) > 1 || store.Fragment != "" {
			t.Errorf("storeURL(%q) is %s", program, store)
		}
	}
}
