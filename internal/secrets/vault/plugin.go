package vault

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"filippo.io/age"
	"filippo.io/age/plugin"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/tempdir"
)

// pluginRecipient is a key for which another program encrypts.
type pluginRecipient struct {
	key   *plugin.Recipient
	limit time.Duration
}

// pluginLimit is ample: to encrypt, a plugin needs neither a person nor a token.
const pluginLimit = 30 * time.Second

func parsePlugin(text string) (age.Recipient, error) {
	// The plugin has nothing to ask to encrypt something.
	refused := errors.New("deploy-ssh answers no questions of plugins")
	key, err := plugin.NewRecipient(text, &plugin.ClientUI{
		DisplayMessage: func(string, string) error { return nil },
		RequestValue:   func(string, string, bool) (string, error) { return "", refused },
		Confirm:        func(string, string, string, string) (bool, error) { return false, refused },
	})
	return pluginRecipient{key, pluginLimit}, err
}

func (r pluginRecipient) Wrap(fileKey []byte) ([]*age.Stanza, error) {
	stanzas, _, err := r.WrapWithLabels(fileKey)
	return stanzas, err
}

// WrapWithLabels runs the plugin in an empty, private folder: in /tmp, it could load what another user has planted.
// age takes that folder only from this process's TMPDIR, so nothing else may run meanwhile.
func (r pluginRecipient) WrapWithLabels(fileKey []byte) ([]*age.Stanza, []string, error) {
	dir, err := tempdir.Make(os.Getenv, "deploy-ssh-plugin-")
	if err != nil {
		return nil, nil, fmt.Errorf("making a folder for age-plugin-%s: %w", r.key.Name(), err)
	}
	before := os.TempDir()
	defer func() { _, _ = os.Setenv("TMPDIR", before), os.RemoveAll(dir) }()
	if err := os.Setenv("TMPDIR", dir); err != nil {
		return nil, nil, err
	}
	return r.ask(fileKey)
}

// ask waits for the plugin within its limit. age can't stop one, so after that the goroutine and the plugin's pipes last
// until the program exits, which the error leads to.
func (r pluginRecipient) ask(fileKey []byte) ([]*age.Stanza, []string, error) {
	type answer struct {
		stanzas []*age.Stanza
		labels  []string
		err     error
	}
	answered := make(chan answer, 1)
	go func() {
		stanzas, labels, err := r.key.WrapWithLabels(fileKey)
		answered <- answer{stanzas, labels, err}
	}()
	select {
	case a := <-answered:
		return a.stanzas, a.labels, a.err
	case <-time.After(r.limit):
		return nil, nil, fmt.Errorf("age-plugin-%s has not answered within %v", r.key.Name(), r.limit)
	}
}

// withoutPlugins are the recipients that need no other program. The operator is one of them; see [File.Check].
func (r Recipients) withoutPlugins() Recipients {
	return slices.DeleteFunc(slices.Clone(r), func(recipient age.Recipient) bool {
		_, isPlugin := recipient.(pluginRecipient)
		return isPlugin
	})
}
