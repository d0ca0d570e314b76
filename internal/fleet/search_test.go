package fleet

import (
	"hash/maphash"
	"strings"
	"sync"
)

// search is a question whether a script, known by its hash, contains a text.
type search struct {
	script uint64
	text   string
}

var (
	searchSeed    = maphash.MakeSeed()
	searchResults sync.Map
)

// searchIn returns a function that reports whether the script contains a text. It remembers its answers, because the fake
// hosts get the same long scripts thousands of times, and searching them would take a third of these tests' time.
func searchIn(script string) func(text string) bool {
	hash := maphash.String(searchSeed, script)
	return func(text string) bool {
		found, known := searchResults.Load(search{hash, text})
		if !known {
			found = strings.Contains(script, text)
			searchResults.Store(search{hash, text}, found)
		}
		return found.(bool)
	}
}
