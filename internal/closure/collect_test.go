package closure

import (
	"slices"
	"testing"

	"github.com/nix-community/go-nix/pkg/narinfo"
)

func TestPresentRoots(t *testing.T) {
	path := func(name string, references ...string) narinfo.NarInfo {
		return narinfo.NarInfo{StorePath: "/nix/store/" + name, References: references}
	}
	missing := []narinfo.NarInfo{path("system", "bash", "etc")}
	paths := append([]narinfo.NarInfo{path("bash", "bash", "glibc"), path("glibc"), path("etc"), path("x.drv", "source"), path("source")}, missing...)
	want := []string{"/nix/store/bash", "/nix/store/etc", "/nix/store/source"}
	if got := presentRoots(paths, missing); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
