package files

import (
	"strings"
	"testing"
)

func TestAccountChangesThatAreNotApplied(t *testing.T) {
	for _, c := range []struct{ head, before, after, want string }{
		{`"mutableUsers":true,`, `"uid":1200`, `"uid":1500`, "uid 1200 → 1500: not applied"},
		{``, `"gid":1200`, `"gid":1500`, "gid 1200 → 1500: not applied"},
		{`"mutableUsers":true,`, `"uid":null`, `"uid":1500`, "uid none → 1500"},
		{`"mutableUsers":true,`, `"uid":1200`, `"uid":null`, "uid 1200 → none"},
		{`"mutableUsers":true,`, `"hashedPassword":"a"`, `"hashedPassword":"b"`, "hashedPassword changed: not applied"},
		{`"mutableUsers":true,`, `"password":"a"`, `"password":null`, "password changed: not applied"},
		{`"mutableUsers":true,`, `"initialPassword":"a"`, `"initialPassword":null`, "initialPassword changed"},
		{`"mutableUsers":true,`, `"home":"/a"`, `"home":"/b"`, "home /a → /b"},
		{`"mutableUsers":false,`, `"hashedPassword":"a"`, `"hashedPassword":"b"`, "hashedPassword changed"},
		{``, `"hashedPasswordFile":"/a"`, `"hashedPasswordFile":"/b"`, "hashedPasswordFile changed"},
		{``, `"initialPassword":"a"`, `"initialPassword":"b"`, "initialPassword changed: not applied"},
	} {
		file := func(field string) string { return `{` + c.head + `"users":[{"name":"bob",` + field + `}]}` }
		items := accountChanges(file(c.before), file(c.after))
		if len(items) != 1 || strings.Join(items[0].Details, ", ") != c.want {
			t.Errorf("%s%s → %s: got %+v", c.head, c.before, c.after, items)
		}
	}
}
