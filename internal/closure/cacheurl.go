package closure

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// CacheURL is the address of a binary cache as Nix takes it. It may contain secrets: a user's
// name and password, or a token among its parameters.
type CacheURL struct {
	text redact.Secret
	url  *url.URL
}

// schemes are those of Nix's stores that are binary caches. Stores reached by SSH are not among
// them, because only the nodes' own identities open connections to hosts.
var schemes = []string{"http", "https", "s3", "file"}

// pushing are parameters that concern only who writes to a cache, harmless those that are not
// secret and may be shown. `nix help-stores` describes both.
var (
	pushing = []string{"secret-key", "secret-keys", "profile", "compression", "compression-level", "parallel-compression",
		"write-nar-listing", "index-debug-info", "multipart-upload", "multipart-threshold", "multipart-chunk-size", "buffer-size",
		"ls-compression", "log-compression", "narinfo-compression", "local-nar-cache", "storage-class"}
	harmless = append([]string{"endpoint", "region", "scheme", "addressing-style", "priority", "trusted", "want-mass-query", "path-info-cache-size"}, pushing...)
)

// ParseCacheURL reads the address of a binary cache. The error doesn't repeat it.
func ParseCacheURL(text string) (CacheURL, error) {
	// Nix's settings are words on a line, and # starts a comment there.
	if i := strings.IndexFunc(text, func(r rune) bool { return r <= ' ' || r == 0x7f || strings.ContainsRune(`'"#\`, r) }); i >= 0 {
		return CacheURL{}, fmt.Errorf("it has the character %q; write it as %%%02X", text[i], text[i])
	}
	// A part of such a password would pass for the port or the path, which errors and records show.
	if scheme, rest, _ := strings.Cut(text, "://"); scheme != "file" && strings.ContainsAny(rest[:strings.LastIndex(rest, "@")+1], "/?") {
		return CacheURL{}, errors.New("it has / or ? before an @; in a password write these as %2F and %3F, and any later @ as %40")
	}
	u, err := url.Parse(text)
	switch {
	case err != nil:
		if parse, ok := errors.AsType[*url.Error](err); ok {
			err = parse.Err
		}
		return CacheURL{}, fmt.Errorf("it is not a URL: %w", err)
	case !slices.Contains(schemes, u.Scheme):
		return CacheURL{}, fmt.Errorf("expected a binary cache URL, which begins with %s://", strings.Join(schemes, ":// or "))
	case u.Scheme == "file" && (u.Host != "" || !strings.HasPrefix(u.Path, "/")):
		return CacheURL{}, errors.New("expected a directory, as in file:///PATH")
	case u.Scheme != "file" && u.Host == "":
		return CacheURL{}, fmt.Errorf("expected a host after %s://", u.Scheme)
	}
	return CacheURL{redact.New(text), u}, nil
}

// IsZero reports whether there is no address.
func (u CacheURL) IsZero() bool { return u.url == nil }

// Local reports whether it is a folder. Other machines can read that only when they have mounted
// the same one.
func (u CacheURL) Local() bool { return u.url != nil && u.url.Scheme == "file" }

// String is the address without what may be secret.
func (u CacheURL) String() string {
	if u.url == nil {
		return ""
	}
	return (&url.URL{Scheme: u.url.Scheme, Host: u.url.Host, Path: u.url.Path}).String()
}

// secrets are the parts of the address that may be secret.
func (u CacheURL) secrets() []redact.Secret {
	if u.url == nil {
		return nil
	}
	var texts []string
	if user := u.url.User; user != nil {
		password, _ := user.Password()
		texts = append(texts, user.Username()+":"+password, password)
		if password == "" {
			texts = append(texts, user.Username()) // a token, then
		}
	}
	for _, item := range strings.Split(u.url.RawQuery, "&") {
		name, value, _ := strings.Cut(item, "=")
		if plain, err := url.QueryUnescape(value); err == nil {
			value = plain
		}
		if !slices.Contains(harmless, name) {
			texts = append(texts, value)
		}
	}
	return lists.Map(texts, redact.New)
}

// forReaders is the address without what concerns only who writes there.
func (u CacheURL) forReaders() CacheURL {
	var kept []string
	for _, item := range strings.Split(u.url.RawQuery, "&") {
		if name, _, _ := strings.Cut(item, "="); item != "" && !slices.Contains(pushing, name) {
			kept = append(kept, item)
		}
	}
	text, _, _ := strings.Cut(u.text.Reveal(), "?")
	read := *u.url
	read.RawQuery = strings.Join(kept, "&")
	if len(kept) > 0 {
		text += "?" + read.RawQuery
	}
	return CacheURL{redact.New(text), &read}
}

// pushConfig is the settings of Nix for a push. By default Nix compresses with xz, which is slower
// than most links. Nix must ask the cache for each path: what it remembers from before may have
// been deleted there, and would never be pushed again.
func (u CacheURL) pushConfig(c Compression) string {
	text := u.text.Reveal()
	if !u.url.Query().Has("compression") {
		kind := "zstd"
		if c.Level == 0 {
			kind = "none"
		}
		separator := "?"
		if strings.Contains(text, "?") {
			separator = "&"
		}
		text += separator + "compression=" + kind
	}
	return strings.Join([]string{
		"store = " + text,
		"narinfo-cache-positive-ttl = 0",
		"narinfo-cache-negative-ttl = 0",
		"connect-timeout = 15",
		"download-attempts = 3",
	}, "\n")
}
