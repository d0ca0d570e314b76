package flake

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"regexp"
)

// fileInCopy matches a file in the store's copy of a source, and captures its path within that source.
var fileInCopy = regexp.MustCompile(`(?:/[\w.+-]+)+/[0-9a-z]{32}-(?:[0-9a-z]{32}-)?source/([^\s:'"` + "`" + `,]+)`)

// withOwnFiles makes Nix's error name the user's files instead of their copies in the store. It recognises a copy by its
// content, because Nix can't say where it copied a flake whose flake.nix doesn't parse. So files of inputs, and of
// another revision, keep their store paths.
func (s *Session) withOwnFiles(ctx context.Context, words string) string {
	if !fileInCopy.MatchString(words) {
		return words
	}
	f, ok := s.folder(ctx)
	if !ok {
		return words
	}
	return fileInCopy.ReplaceAllStringFunc(words, func(copied string) string {
		name := fileInCopy.FindStringSubmatch(copied)[1]
		relative, err := filepath.Rel(filepath.Clean(f.prefix), name)
		if err != nil || !sameContent(copied, filepath.Join(f.top, name)) {
			return copied
		}
		return filepath.Join(f.dir, relative)
	})
}

// largestCompared bounds the files that [sameContent] reads.
const largestCompared = 16 << 20

func sameContent(a, b string) bool {
	var contents [][]byte
	for _, path := range []string{a, b} {
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() || info.Size() > largestCompared {
			return false
		}
		content, err := os.ReadFile(path)
		if err != nil {
			return false
		}
		contents = append(contents, content)
	}
	return bytes.Equal(contents[0], contents[1])
}
