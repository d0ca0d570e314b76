package ssh

import (
	"net/url"
	"testing"
)

// A socket's path is one value in the store's URL, whatever it contains.
func TestStoreURL(t *testing.T) {
	t.Parallel()
	for _, socket := range []string{"/tmp/deploy-ssh.1/nix", "/my tmp/nix", "/nix&trusted=1&max-connections=9#x?y=+%20"} {
		store, err := url.Parse(SocketStore(socket))
		if err != nil {
			t.Fatal(err)
		}
		if query := store.Query(); query.Get("remote-store") != "unix://"+socket || len(query) > 1 || store.Fragment != "" {
			t.Errorf("SocketStore(%q) is %s", socket, store)
		}
	}
}
