package ssh

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// This file is about settings that name files in the Nix store, as UserKnownHostsFile=${./known_hosts} does. A garbage
// collection may have deleted such a file, and ssh must never write to one.

// storePrefix is the beginning of every path in this machine's store.
func (c *Client) storePrefix() string {
	return filepath.Clean(cmp.Or(c.getenv("NIX_STORE_DIR"), storepath.Dir)) + "/"
}

// inStore reports whether a file is in the store, also by way of links. It need not exist.
func (c *Client) inStore(file string) bool {
	file = c.absolute(file)
	for range maxLinks {
		if dir, err := filepath.EvalSymlinks(filepath.Dir(file)); err == nil {
			file = filepath.Join(dir, filepath.Base(file))
		}
		target, err := os.Readlink(file)
		if err != nil {
			break
		}
		if !filepath.IsAbs(target) {
			target = filepath.Join(filepath.Dir(file), target)
		}
		file = target
	}
	return strings.HasPrefix(file, c.storePrefix())
}

// maxLinks is Linux's limit for the links in one path.
const maxLinks = 40

// savesInStore reports whether ssh would write a host's first key to a file in the store.
func (c *Client) savesInStore(e Effective) bool {
	files := c.files(e, userFiles)
	discards := strings.HasPrefix(e.Get(userFiles), os.DevNull+" ")
	return len(files) > 0 && !discards && c.inStore(files[0])
}

// pathEnd matches where a path in an option may end. A quoted name can go on after it.
var pathEnd = regexp.MustCompile(`[^\pL\pN_.+/@-]|$`)

// missingInStore returns an error if an option names a file in the store that isn't there. ssh would take a missing
// known_hosts file for an empty one, and so would an ssh that a ProxyCommand starts.
func (c *Client) missingInStore(item string) error {
	if strings.EqualFold(optionKey(item), "SetEnv") { // its values are for the host
		return nil
	}
	item = strings.ReplaceAll(item, `\ `, " ")
	start := regexp.MustCompile(`(?:^|[^\w./-]|\s-[A-Za-z])(` + regexp.QuoteMeta(c.storePrefix()) + `)`)
	for _, at := range start.FindAllStringSubmatchIndex(item, -1) {
		if file, exists := leadingFile(item[at[2]:]); !exists {
			return fmt.Errorf("%s is not in this machine's Nix store; if it belongs to a package, build that first, "+
				"and if it is a new file of the flake, run git add", file)
		}
	}
	return nil
}

// leadingFile returns the path with which a text begins. If ssh or a shell has yet to complete it, that is its folder.
func leadingFile(text string) (file string, exists bool) {
	ends := pathEnd.FindAllStringIndex(text, -1)
	file = text[:ends[0][0]]
	if strings.ContainsAny(text[ends[0][0]:ends[0][1]], "%$*") {
		file = filepath.Dir(file)
		_, err := os.Stat(file)
		return file, err == nil
	}
	for _, end := range ends {
		if _, err := os.Stat(text[:end[0]]); err == nil {
			return text[:end[0]], true
		}
	}
	return file, false
}
