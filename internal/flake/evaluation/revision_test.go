package evaluation

import (
	"fmt"
	"testing"
)

func TestReadRevision(t *testing.T) {
	const local = `"lastModified":7,"locked":{"type":"git","url":"file:///my%20fleet"}}`
	for answer, want := range map[string]string{
		`{"revision":"abc",` + local:                 "abc,7,false,/my fleet",
		`{"dirtyRevision":"abc-dirty",` + local:      "abc,7,true,/my fleet",
		`{` + local:                                  ",7,true,/my fleet",
		`{"locked":{"type":"path","path":"/fleet"}}`: ",0,true,",
		`{"revision":"abc","locked":{"type":"git","url":"https://me:pw@example.org/x"}}`: "abc,0,false,",
	} {
		r := readRevision([]byte(answer))
		if got := fmt.Sprintf("%s,%d,%v,%s", r.Commit, r.Committed.Unix(), r.Dirty, r.Repository); got != want {
			t.Errorf("%s: %s, want %s", answer, got, want)
		}
	}
}
