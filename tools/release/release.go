// Package release makes the parts of a release: archives of the program with its manual,
// completions and OpenTofu modules, their checksums, and the notes of a version.
//
// The same sources and the same Go make the same bytes on every machine: names, order, owners,
// modes and times in the archives are fixed, and the program contains no path of the machine.
package release

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tools/docs"
	"github.com/deploy-ssh/deploy-ssh/tools/manual"
)

// Target is a platform, named as Go does.
type Target struct {
	OS, Arch string
	// Untried is set if nobody has deployed from such a machine yet.
	Untried bool
}

// Targets returns the platforms of a release.
func Targets() []Target {
	return []Target{
		{OS: "linux", Arch: "amd64"}, {OS: "linux", Arch: "arm64"},
		{OS: "darwin", Arch: "amd64", Untried: true}, {OS: "darwin", Arch: "arm64", Untried: true},
	}
}

// name is the folder in a target's archive, and the archive's name without its extension.
func (t Target) name(version string) string {
	name := strings.Join([]string{docs.Name, version, t.OS, t.Arch}, "-")
	if t.Untried {
		name += "-untried"
	}
	return name
}

// Dist says how to make the archives.
type Dist struct {
	// Source is the project's folder. Out is the folder for the archives; Make creates it.
	Source, Out string
	// Commit is the short hash of the sources; empty without git.
	Version, Commit string
	// Time is the time of every file in the archives.
	Time    time.Time
	Targets []Target
	// Env is added to the environment of go build.
	Env []string
	// Quick makes larger archives in less time.
	Quick bool
}

// Make builds the program for each target and writes the archives and SHA256SUMS.
// It returns the sums in the form of sha256sum, sorted by name.
func (d Dist) Make(ctx context.Context) (string, error) {
	shared, err := d.shared(ctx)
	if err != nil {
		return "", err
	}
	if err := os.MkdirAll(d.Out, 0o755); err != nil {
		return "", err
	}
	level := gzip.BestCompression
	if d.Quick {
		level = gzip.BestSpeed
	}
	var sums []string
	for _, t := range d.Targets {
		program, err := d.build(ctx, t)
		if err != nil {
			return "", err
		}
		files := append(slices.Clone(shared), File{Name: "bin/" + docs.Name, Mode: 0o755, Data: program})
		archive, err := Archive(t.name(d.Version), d.Time, level, files)
		if err != nil {
			return "", fmt.Errorf("packing %s: %w", t.name(d.Version), err)
		}
		name := t.name(d.Version) + ".tar.gz"
		if err := os.WriteFile(filepath.Join(d.Out, name), archive, 0o644); err != nil {
			return "", err
		}
		sum := sha256.Sum256(archive)
		sums = append(sums, hex.EncodeToString(sum[:])+"  "+name+"\n")
	}
	slices.SortFunc(sums, func(a, b string) int { return strings.Compare(a[64:], b[64:]) })
	text := strings.Join(sums, "")
	return text, os.WriteFile(filepath.Join(d.Out, "SHA256SUMS"), []byte(text), 0o644)
}

// shared returns the files that every archive has.
func (d Dist) shared(ctx context.Context) ([]File, error) {
	licence, err := os.ReadFile(filepath.Join(d.Source, "LICENSE"))
	if err != nil {
		return nil, err
	}
	files := []File{{Name: "LICENSE", Mode: 0o644, Data: licence}}
	pages, err := manual.Files(os.DirFS(d.Source))
	if err != nil {
		return nil, err
	}
	for name, text := range pages {
		files = append(files, File{Name: name, Mode: 0o644, Data: []byte(text)})
	}
	modules, err := d.tofuModules(slices.Collect(maps.Keys(pages)))
	if err != nil {
		return nil, err
	}
	files = append(files, modules...)
	generated, err := docs.Generate(os.DirFS(d.Source))
	if err != nil {
		return nil, err
	}
	for name, text := range generated {
		if strings.HasSuffix(name, ".1") {
			files = append(files, File{Name: "share/man/man1/" + path.Base(name), Mode: 0o644, Data: []byte(text)})
		}
	}
	completions, err := docs.Completions(ctx)
	if err != nil {
		return nil, err
	}
	for name, text := range completions {
		files = append(files, File{Name: "share/" + name, Mode: 0o644, Data: []byte(text)})
	}
	return files, nil
}

// tofuModules returns the files of the OpenTofu modules. The patterns leave out any state or provider that a trial has left there.
// Their README keeps only its links to the given pages of the manual.
func (d Dist) tofuModules(pages []string) (files []File, err error) {
	source := os.DirFS(d.Source)
	for _, pattern := range []string{"tofu/README.md", "tofu/*.tf", "tofu/flake/*.tf", "tofu/flake/*.sh"} {
		names, _ := fs.Glob(source, pattern) // the patterns are valid
		if len(names) == 0 {
			return nil, fmt.Errorf("the sources have no %s", pattern)
		}
		for _, name := range names {
			data, err := fs.ReadFile(source, name)
			if err != nil {
				return nil, err
			}
			if path.Ext(name) == ".md" {
				data = []byte(manual.WithoutDeadLinks(name, string(data), pages))
			}
			files = append(files, File{Name: name, Mode: 0o644, Data: data})
		}
	}
	return files, nil
}

// build makes a static program that contains no path or time of this machine.
func (d Dist) build(ctx context.Context, t Target) ([]byte, error) {
	dir, err := os.MkdirTemp("", "deploy-ssh-release")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	out := filepath.Join(dir, docs.Name)
	ctx, cancel := context.WithTimeoutCause(ctx, 20*time.Minute, fmt.Errorf("building for %s/%s took longer than 20 minutes", t.OS, t.Arch))
	defer cancel()
	build := exec.CommandContext(ctx, "go", "build", "-trimpath", "-buildvcs=false",
		"-ldflags", "-s -w -buildid= -X github.com/deploy-ssh/deploy-ssh/internal/cli.Version="+d.Version+
			" -X github.com/deploy-ssh/deploy-ssh/internal/cli.Commit="+d.Commit,
		"-o", out, "./cmd/deploy-ssh")
	build.Dir = d.Source
	build.Env = append(append(os.Environ(), d.Env...), "CGO_ENABLED=0", "GOOS="+t.OS, "GOARCH="+t.Arch)
	if said, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("building for %s/%s: %w\n%s", t.OS, t.Arch, cmp.Or(context.Cause(ctx), err), said)
	}
	return os.ReadFile(out)
}

// File is a file of an archive.
type File struct {
	Name string
	Mode int64
	Data []byte
}

// Archive packs files into a folder, sorted by name, with each folder before its content. All
// files have the same time and belong to root. The level is gzip's.
func Archive(folder string, when time.Time, level int, files []File) ([]byte, error) {
	var packed bytes.Buffer
	// The header of gzip has neither name nor time.
	compressed, err := gzip.NewWriterLevel(&packed, level)
	if err != nil {
		return nil, err
	}
	archive := tar.NewWriter(compressed)
	header := func(name string, mode, size int64, kind byte) error {
		return archive.WriteHeader(&tar.Header{
			Typeflag: kind, Name: name, Mode: mode, Size: size, ModTime: when.UTC().Truncate(time.Second),
			Uname: "root", Gname: "root", Format: tar.FormatUSTAR,
		})
	}
	files = slices.Clone(files)
	slices.SortFunc(files, func(a, b File) int { return strings.Compare(a.Name, b.Name) })
	made := map[string]bool{}
	for _, f := range files {
		name := path.Join(folder, f.Name)
		var above []string
		for dir := path.Dir(name); dir != "." && !made[dir]; dir = path.Dir(dir) {
			made[dir] = true
			above = append(above, dir)
		}
		slices.Reverse(above)
		for _, dir := range above {
			if err := header(dir+"/", 0o755, 0, tar.TypeDir); err != nil {
				return nil, err
			}
		}
		if err := header(name, f.Mode, int64(len(f.Data)), tar.TypeReg); err != nil {
			return nil, err
		}
		if _, err := archive.Write(f.Data); err != nil {
			return nil, err
		}
	}
	if err := archive.Close(); err != nil {
		return nil, err
	}
	if err := compressed.Close(); err != nil {
		return nil, err
	}
	return packed.Bytes(), nil
}
