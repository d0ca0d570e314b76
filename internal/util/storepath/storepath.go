// Package storepath has the type of a path in a Nix store. Only parsing creates one, so
// code that has one need not ask again whether it is safe in a script or an argument.
package storepath

import (
	"fmt"
	"path"
	"strings"
)

// Dir is the directory of the store on NixOS.
const Dir = "/nix/store"

// Path is the path of a store object, such as a system's toplevel. The zero value is none.
type Path struct{ text string }

// The characters of the parts. No shell, URL or Nix command gives any of them another meaning.
const (
	letters   = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"
	dirChars  = letters + "+._-/"
	hashChars = "0123456789abcdfghijklmnpqrsvwxyz"
	nameChars = letters + "+._?=-"
)

const hashLength = 32

// valid reports whether a text is a clean directory, Nix's hash, a dash and a name.
func valid(text string) bool {
	dir, base := path.Split(text)
	if len(dir) < 2 || path.Clean(text) != text || len(base) < hashLength+2 || base[hashLength] != '-' {
		return false
	}
	only := func(text, chars string) bool { return strings.Trim(text, chars) == "" }
	return dir[0] == '/' && only(dir, dirChars) && only(base[:hashLength], hashChars) && only(base[hashLength:], nameChars)
}

// Parse reads a store path. An empty text is the zero value.
func Parse(text string) (Path, error) {
	if text != "" && !valid(text) {
		return Path{}, fmt.Errorf("%q is not a store path; wanted one such as /nix/store/HASH-NAME", text)
	}
	return Path{text}, nil
}

// MustParse is [Parse] for a path that is known to be one, such as a test's. It panics
// where Parse fails.
func MustParse(text string) Path {
	p, err := Parse(text)
	if err != nil {
		panic(err)
	}
	return p
}

// String is the whole path; empty for the zero value.
func (p Path) String() string { return p.text }

// IsZero reports whether there is no path.
func (p Path) IsZero() bool { return p.text == "" }

// Equal reports whether both are the same path, as == does; package cmp asks it.
func (p Path) Equal(other Path) bool { return p == other }

// Name is the last part without the hash, such as nixos-system-web1-26.05.
func (p Path) Name() string {
	_, name, _ := strings.Cut(p.text[strings.LastIndexByte(p.text, '/')+1:], "-")
	return name
}

// MarshalText implements [encoding.TextMarshaler].
func (p Path) MarshalText() ([]byte, error) { return []byte(p.text), nil }

// UnmarshalText implements [encoding.TextUnmarshaler] by [Parse].
func (p *Path) UnmarshalText(text []byte) (err error) {
	*p, err = Parse(string(text))
	return err
}
