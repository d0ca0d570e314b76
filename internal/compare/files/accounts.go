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
	items := append(compareAccounts(User, was.Users, is.Users), compareAccounts(Group, was.Groups, is.Groups)...)
	if !bytes.Equal(was.MutableUsers, is.MutableUsers) {
		items = append(items, Item{Kind: User, Name: "users.mutableUsers", State: Changed, Details: []string{fmt.Sprintf("%s → %s", was.MutableUsers, is.MutableUsers)}})
	}
	return items
}

func compareAccounts(kind ItemKind, before, after []account) (items []Item) {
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
			item.Details = append(fieldChanges(was, is), memberChanges(was, is)...)
		}
		if item.State != Changed || len(item.Details) > 0 {
			items = append(items, item)
		}
	}
	return items
}

func fieldChanges(was, is account) (details []string) {
	for _, field := range lists.Union(slices.Collect(maps.Keys(was)), slices.Collect(maps.Keys(is))) {
		from, to := was.text(field), is.text(field)
		switch {
		case from == to || field == "members":
		case field == "shell" && path.Base(from) != path.Base(to):
			details = append(details, "shell "+path.Base(from)+" → "+path.Base(to))
		case slices.Contains(shownFields, field):
			details = append(details, field+" "+cmp.Or(from, "none")+" → "+cmp.Or(to, "none"))
		default:
			details = append(details, field+" changed")
		}
	}
	return details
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
