package vault

import (
	"context"
	"errors"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
)

// Ciphertext reads an age file without decrypting it. It refuses any other file, which may be a secret in plain text.
func Ciphertext(ctx context.Context, local child.Local, file string) ([]byte, error) {
	text, err := reader{local: local}.readFile(ctx, file, input.SecretFile)
	if err == nil && !isAge(text) {
		return nil, errors.New("it is not encrypted with age")
	}
	return text, err
}
