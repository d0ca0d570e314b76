package files

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// accounts is users-groups.json (nixos/modules/config/users-groups.nix), or the file of userborn, which has the same shape.
type accounts struct {
	MutableUsers  json.RawMessage
	Users, Groups []account
}

// account is a user or a group.
type account map[string]json.RawMessage

func (a account) text(field string) string {
	var text string
	if json.Unmarshal(a[field], &text) != nil {
		text = string(a[field])
	}
	return text
}

func (a account) members() (names []string) {
	_ = json.Unmarshal(a["members"], &names) // without them the file is reported as changed
	return names
}

// shownFields are those whose values are no secret.
var shownFields = []string{
	"uid", "gid", "group", "home", "homeMode", "shell", "description", "expires", "createHome", "isSystemUser", "isNormal", "autoSubUidGidRange",
}

// accountChanges compares the users and groups of two systems. It returns nothing for a file in another format.
func accountChanges(before, after string) []Item {
	var was, is accounts
	if json.Unmarshal([]byte(before), &was) != nil || json.Unmarshal([]byte(after), &is) != nil {
		return nil
	}
	items := append(is.compare(User, was.Users, is.Users), is.compare(Group, was.Groups, is.Groups)...)
	if !bytes.Equal(was.MutableUsers, is.MutableUsers) {
		items = append(items, Item{Kind: User, Name: "users.mutableUsers", State: Changed, Details: []string{fmt.Sprintf("%s → %s", was.MutableUsers, is.MutableUsers)}})
	}
	return items
}

func (file accounts) compare(kind ItemKind, before, after []account) (items []Item) {
	byName := func(list []account) map[string]account {
		all := map[string]account{}
		for _, a := range list {
			all[a.text("name")] = a
		}
		return all
	}
	old, new := byName(before), byName(after)
	for _, name := range lists.Union(slices.Collect(maps.Keys(old)), slices.Collect(maps.Keys(new))) {
		was, is := old[name], new[name]
		item := Item{Kind: kind, Name: name, State: Changed}
		switch {
		case is == nil:
			item.State = Removed
		case was == nil:
			item.State = Added
			if uid := is.text("uid"); uid != "" {
				item.Details = []string{"uid " + uid}
			}
			item.Details = append(item.Details, memberChanges(was, is)...)
		default:
			item.Details = append(file.fieldChanges(was, is), memberChanges(was, is)...)
		}
		if item.State != Changed || len(item.Details) > 0 {
			items = append(items, item)
		}
	}
	return items
}

func (file accounts) fieldChanges(was, is account) (details []string) {
	for _, field := range lists.Union(slices.Collect(maps.Keys(was)), slices.Collect(maps.Keys(is))) {
		from, to := was.text(field), is.text(field)
		detail := field + " changed"
		switch {
		case from == to || field == "members":
			continue
		case field == "shell" && path.Base(from) != path.Base(to):
			detail = "shell " + path.Base(from) + " → " + path.Base(to)
		case slices.Contains(shownFields, field):
			detail = field + " " + cmp.Or(from, "none") + " → " + cmp.Or(to, "none")
		}
		if file.ignores(field, from, to) {
			detail += ": not applied"
		}
		details = append(details, detail)
	}
	return details
}

// ignores reports whether the activation of this file leaves a changed field of an existing account alone. Package effects has the
// sources, and asks the host about a first id, which the account may have already.
func (file accounts) ignores(field, from, to string) bool {
	isMutable, isUserborn := string(file.MutableUsers) == "true", file.MutableUsers == nil
	switch field {
	case "uid", "gid":
		return from != "" && to != ""
	case "password", "hashedPassword", "hashedPasswordFile":
		return isMutable
	case "initialPassword", "initialHashedPassword":
		return to != "" && (isMutable || isUserborn)
	}
	return false
}

func memberChanges(was, is account) (details []string) {
	if names := lists.Without(is.members(), was.members()); len(names) > 0 {
		details = append(details, "gains "+strings.Join(names, ", "))
	}
	if names := lists.Without(was.members(), is.members()); len(names) > 0 {
		details = append(details, "loses "+strings.Join(names, ", "))
	}
	return details
}
