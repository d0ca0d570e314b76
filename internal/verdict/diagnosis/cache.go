package diagnosis

import "regexp"

// cacheErrors match Nix's errors about a binary cache that doesn't answer. They capture its scheme and its address without a
// password. Nix only warns if it goes on without the cache.
var cacheErrors = []*regexp.Regexp{
	regexp.MustCompile(`error: unable to download '(https?://)(?:[^'/]*@)?([\w.:/~%\[\]-]{1,200}?)/(?:[0-9a-z]{32}\.narinfo|nix-cache-info|nar/[^'/]+)['?]`),
	regexp.MustCompile(`error: substituter '(\w+://)(?:[^'/]*@)?([\w.:/~%\[\]-]{1,200})[^']*' is disabled`),
}

var warningLine = regexp.MustCompile(`(?m)\bwarning: .*`)

// failedCache returns the binary cache that has made a build fail; empty if there is none.
func failedCache(reason string) string {
	errors := warningLine.ReplaceAllString(reason, "")
	for _, pattern := range cacheErrors {
		if m := pattern.FindStringSubmatch(errors); m != nil {
			return m[1] + m[2]
		}
	}
	return ""
}
