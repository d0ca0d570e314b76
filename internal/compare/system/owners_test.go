package system

import (
	"slices"
	"testing"
)

func TestFilesOfAServicesOwnUser(t *testing.T) {
	const films = "Environment=FILMS=/srv/{a|b}\n"
	asShop := func(text string) source { return source{"shop": "User=shop\n" + text} }
	for name, tt := range map[string]struct {
		source source
		owner  string
		want   bool
	}{
		"its user":                    {asShop(films), "shop", true},
		"another user":                {asShop(films), "bob", false},
		"root":                        {source{"shop": "User=root\n" + films}, "root", false},
		"nobody":                      {source{"shop": "User=nobody\n" + films}, "nobody", false},
		"a person":                    {withUsers(source{"shop": "User=ann\n" + films}), "ann", false},
		"a user with another name":    {source{"shop": "User=git\n" + films, "shop-jobs": "User=git"}, "git", true},
		"that others have too":        {source{"shop": "User=media\n" + films, "player": "User=media"}, "media", false},
		"it drops its privileges":     {source{"shopd": films}, "shop", true},
		"the second service's user":   {source{"web": "User=web\n" + films, "shop": "User=shop\n" + films}, "shop", true},
		"only a permission names it":  {asShop("ReadWritePaths=/srv/{a|b}"), "shop", true},
		"only the permission changes": {asShop("Environment=FILMS=/srv/a\nReadWritePaths=/srv/{a|b}"), "shop", false},
		"only the permission stays":   {asShop(films + "ReadWritePaths=/srv/a"), "shop", true},
		"below /var/www":              {asShop("Environment=A=/var/www/{a|b}"), "shop", true},
		"in /var/lib":                 {asShop("Environment=A=/var/lib/other/{a|b}"), "shop", false},
		"a disposable name":           {asShop("Environment=A=/srv/{thumbnails|b}"), "shop", false},
		"a disposable parent":         {asShop("Environment=A=/srv/downloads/{a|b}"), "shop", false},
		"a disposable key":            {asShop("Environment=WATCH_DIR=/srv/{a|b}"), "shop", false},
		"the service moves it":        {script("shop", "User=shop\n"+films, "{|mv /srv/a/* .}"), "shop", false},
		"an exporter":                 {source{"shop-exporter": "User=shop\n" + films}, "shop", false},
	} {
		moves := Moves(tt.source.read(t, "$1"), tt.source.read(t, "$2"))
		if got := slices.ContainsFunc(moves, func(m Move) bool { return m.IsOwnedBy(tt.owner) }); got != tt.want || len(moves) != 1 {
			t.Errorf("%s: expected %v, got %v for %+v", name, tt.want, got, moves)
		}
	}
}
