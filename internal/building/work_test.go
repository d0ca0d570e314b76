package building

import (
	"strings"
	"testing"
)

func TestWhatIsAPackage(t *testing.T) {
	for _, tt := range []struct {
		name, text string
		want       bool
	}{
		{"firefox-unwrapped-141.0", `("src","/s")`, true},
		{"firefox-141.0", `("buildCommand","wrap")`, false},
		{"linux-6.12", `("__json","{\"preferLocalBuild\":false,\"src\":\"/s\"}")`, true},
		{"our-app", `("preferLocalBuild",""),("src","/s")`, true},
		{"stage-2-init.sh", `("preferLocalBuild","1"),("src","/s")`, false},
		{"app-1.0-vendor", `("outputHash","x"),("src","/s")`, false},
		{"perl-5.40-env", `("__json","{\"buildCommand\":\"link\"}")`, false},
		{"browser-141", "", true},
		{"browser-141.tar.xz", "", false},
		{"initrd-linux-6.12", "", false},
		{"linux-6.12-modules-shrunk", "", false},
		{"nixos-system-web-26.05", "", false},
		{"unit-nginx.service", "", false},
	} {
		if got := parseDerivation("/nix/store/"+strings.Repeat("a", 32)+"-"+tt.name+".drv", tt.text).isPackage; got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestDownloads(t *testing.T) {
	for heading, want := range map[string]int64{
		"these 2 paths will be fetched (1.50 MiB download, 9.00 MiB unpacked):": 3 << 19,
		"this path will be fetched (0.5 KiB download, 1.0 MiB unpacked):":       512,
		"these 2 paths will be fetched (2.0 GiB download, 9.0 GiB unpacked):":   2 << 30,
	} {
		w := NewWork(nil)
		if !w.Add(heading) || !w.Add("  /nix/store/a-b") || w.Add("warning: no list") || w.Add("  /nix/store/c-d") {
			t.Errorf("%s: the list has the wrong lines", heading)
		}
		if w.DownloadBytes != want || len(w.Fetches) != 1 {
			t.Errorf("%s: got %d bytes for %v", heading, w.DownloadBytes, w.Fetches)
		}
	}
}

func TestSourcesHaveOwners(t *testing.T) {
	in := func(hash, name string) string { return "/nix/store/" + strings.Repeat(hash, 32) + "-" + name }
	built, cached, unused := in("a", "source.drv"), in("b", "source"), in("c", "source")
	order := []string{built, in("d", "shop-2.0-vendor.drv"), in("e", "shop-2.0.drv"), in("f", "etc.drv"), in("g", "app-1.drv")}
	texts := map[string]string{
		order[0]: `("outputHash","x")`,
		order[1]: `[("` + built + `",["out"])],("outputHash","x")`,
		order[2]: `[("` + built + `",["out"])],("src","/s")`,
		order[3]: `[("` + built + `",["out"])]`,
		order[4]: `("__json","{\"src\":\"` + cached + `\"}")`,
	}
	w := NewWork(func(path string) string { return texts[path] })
	w.Add("these 5 derivations will be built:")
	for _, drv := range order {
		w.Add("  " + drv)
	}
	for path, want := range map[string]string{built: "source of shop-2.0", cached: "source of app-1", unused: "source", order[3]: "etc"} {
		if got := w.Label(path); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
	if w.Sources() != 2 {
		t.Errorf("got %d sources, want 2", w.Sources())
	}
}
