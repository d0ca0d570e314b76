package vault

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// sopsVariables lead sops to keys of age; see its age/keysource.go. Those that can make somebody wait come last.
var sopsVariables = []struct {
	name string
	// get returns the text with the keys. Its error never quotes the value, which may be a key.
	get func(ctx context.Context, r reader, value string, atHand bool) ([]byte, error)
}{
	{"SOPS_AGE_KEY", keysInValue},
	{"SOPS_AGE_KEY_FILE", keysInFile},
	{"SOPS_AGE_SSH_PRIVATE_KEY_FILE", keysInFile},
	{"SOPS_AGE_KEY_CMD", keysOfCommand},
	{"SOPS_AGE_SSH_PRIVATE_KEY_CMD", keysOfCommand},
}

// sopsKeys returns a way to the keys of each of sops's variables that is set. As in sops, one that fails is no error while
// another key fits.
func sopsKeys(ctx context.Context, local child.Local, atHand bool) (ways []func() keyring) {
	for _, variable := range sopsVariables {
		value := input.Value(child.Getenv(local.Env, variable.name))
		if value == "" {
			continue
		}
		ways = append(ways, sync.OnceValue(func() (ring keyring) {
			ctx, cancel := context.WithTimeoutCause(ctx, commandLimit, fmt.Errorf("it took longer than %v", commandLimit))
			defer cancel()
			text, err := variable.get(ctx, reader{local: local}, value, atHand)
			if err != nil {
				err = fmt.Errorf("$%s gives no key: %w", variable.name, err)
			} else {
				err = ring.add("$"+variable.name, text)
			}
			if err != nil {
				ring.unused = append(ring.unused, err.Error())
			}
			return ring
		}))
	}
	return ways
}

func keysInValue(_ context.Context, _ reader, value string, _ bool) ([]byte, error) {
	return []byte(value), nil
}

func keysInFile(ctx context.Context, r reader, path string, atHand bool) ([]byte, error) {
	if info, err := os.Stat(r.path(path)); atHand && err == nil && !info.Mode().IsRegular() {
		return nil, errors.New("this run reads no pipe")
	}
	return r.readFile(ctx, path, input.Secret)
}

func keysOfCommand(ctx context.Context, r reader, line string, atHand bool) ([]byte, error) {
	if atHand {
		return nil, errors.New("this run starts no command")
	}
	words, err := splitWords(line)
	if err != nil {
		return nil, err
	}
	if _, err := r.local.Find(words[0]); err != nil {
		return nil, errors.New("its first word is no program in PATH; no shell reads it")
	}
	defer showToChildren()()
	return r.run(ctx, words)
}

// splitWords splits a command as sops does: at blanks, with quotes, backslashes and comments. It expands nothing.
func splitWords(line string) ([]string, error) {
	var words []string
	var word []rune // nil between words
	var quote rune
	var escaped, comment bool
	for _, c := range line + "\n" {
		switch {
		case comment:
			comment = c != '\n'
		case escaped:
			word, escaped = append(word, c), false
		case c == '\\' && quote != '\'':
			escaped = true
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
			word = append(word, c)
		case c == '"' || c == '\'':
			quote, word = c, append([]rune{}, word...)
		case c == '#' && word == nil:
			comment = true
		case !strings.ContainsRune(" \t\r\n", c):
			word = append(word, c)
		case word != nil:
			words, word = append(words, string(word)), nil
		}
	}
	switch {
	case word != nil:
		return nil, errors.New("it has an open quote, or a backslash at its end")
	case len(words) == 0:
		return nil, errors.New("it names no command")
	}
	return words, nil
}

// privateKey matches one of age, with the part that is secret.
var privateKey = regexp.MustCompile(`AGE-SECRET-KEY-(?:PQ-)?1([0-9A-Z]{58,})`)

// KeysIn returns the private keys of age that sops's variables hold, for redactors: a user's command may print its environment.
func KeysIn(env []string) (keys []redact.Secret) {
	for _, variable := range sopsVariables {
		for _, found := range privateKey.FindAllStringSubmatch(child.Getenv(env, variable.name), -1) {
			keys = append(keys, redact.New(found[1]))
		}
	}
	return keys
}
