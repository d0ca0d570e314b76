package pipeline

import "testing"

func TestCacheDir(t *testing.T) {
	for _, tt := range []struct {
		env  []string
		want string
	}{
		{[]string{"HOME=/h", "XDG_CACHE_HOME=/c"}, "/c"},
		{[]string{"HOME=/h", "XDG_CACHE_HOME=c"}, "/h/.cache"},
		{[]string{"HOME=/h", "XDG_CACHE_HOME="}, "/h/.cache"},
		{[]string{"HOME="}, ""},
		{nil, ""},
	} {
		if got := cacheDir(Deployer{Env: tt.env}); got != tt.want {
			t.Errorf("%q: got %q, want %q", tt.env, got, tt.want)
		}
	}
}
