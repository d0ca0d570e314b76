package bulk

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

//go:embed apt.sh
var aptScript string

//go:embed packages.txt
var packageList string

// Package is one version of a Debian package.
type Package struct {
	Name, Version string
	// Size is its bytes when unpacked, as Debian estimates them.
	Size    int64
	Depends []string
	// File is its .deb on this machine.
	File string
}

// aptTimeout bounds the search for pairs, with all downloads.
const aptTimeout = 20 * time.Minute

// Pairs finds the packages of packages.txt that a Debian release and its updates have in two versions.
// It takes them in the list's order until the newer ones have size bytes, and downloads what the
// rig's cache lacks. Log gets apt's own complaints.
func Pairs(ctx context.Context, suite string, size int64, log io.Writer) (older, newer []Package, err error) {
	root, err := rig.Root(ctx, suite, log)
	if err != nil {
		return nil, nil, err
	}
	cache := filepath.Join(filepath.Dir(root), suite+".pairs")
	ctx, cancel := context.WithTimeoutCause(ctx, aptTimeout, fmt.Errorf("not done within %v", aptTimeout))
	defer cancel()
	apt := func(verb string, args []string) (string, error) {
		cmd := exec.CommandContext(ctx, "sh", append([]string{"-ec", aptScript, "apt.sh", cache, root, suite, verb}, args...)...)
		cmd.Stderr, cmd.WaitDelay = log, time.Second
		out, err := cmd.Output()
		if err != nil {
			return "", fmt.Errorf("asking apt to %s packages of %s: %w", verb, suite, errors.Join(err, context.Cause(ctx)))
		}
		return string(out), nil
	}
	var names []string
	for line := range strings.Lines(packageList) {
		if !strings.HasPrefix(line, "#") {
			names = append(names, strings.Fields(line)...)
		}
	}
	shown, err := apt("show", names)
	if err != nil {
		return nil, nil, err
	}
	older, newer = choose(names, versions(shown, cache+"/debs"), size)
	if len(newer) == 0 {
		return nil, nil, fmt.Errorf("%s and its updates have none of the packages in two versions", suite)
	}
	var wanted []string
	for _, p := range slices.Concat(older, newer) {
		wanted = append(wanted, p.Name+"="+p.Version)
	}
	_, err = apt("download", wanted)
	return older, newer, err
}

// choose takes the two newest versions of each name that has two, until size is reached.
func choose(names []string, all map[string][]Package, size int64) (older, newer []Package) {
	for _, name := range names {
		if found := all[name]; len(found) >= 2 && size > 0 {
			older, newer = append(older, found[1]), append(newer, found[0])
			size -= found[0].Size
		}
	}
	return older, newer
}

var series = regexp.MustCompile(`^(\d+:)?\d+(\.\d+)?`)

// PointReleases are the newer packages whose versions begin with the same two numbers as those of the older ones.
func PointReleases(older, newer []Package) (found []Package) {
	for i, p := range newer {
		if series.FindString(p.Version) == series.FindString(older[i].Version) {
			found = append(found, p)
		}
	}
	return found
}

// versions reads what apt-cache show prints, which has the newest version of a package first.
// Debs is the folder of downloads.
func versions(shown, debs string) map[string][]Package {
	all := map[string][]Package{}
	for stanza := range strings.SplitSeq(strings.TrimSpace(shown), "\n\n") {
		fields := map[string]string{}
		for line := range strings.SplitSeq(stanza, "\n") {
			key, value, _ := strings.Cut(line, ": ")
			fields[key] = value
		}
		kib, _ := strconv.ParseInt(fields["Installed-Size"], 10, 64) // an optional field
		p := Package{Name: fields["Package"], Version: fields["Version"], Size: kib << 10}
		// apt-get download names its files so.
		p.File = fmt.Sprintf("%s/%s_%s_%s.deb", debs, p.Name, strings.ReplaceAll(p.Version, ":", "%3a"), fields["Architecture"])
		for dependency := range strings.SplitSeq(fields["Pre-Depends"]+","+fields["Depends"], ",") {
			name, _, _ := strings.Cut(strings.TrimSpace(dependency), " ")
			if name, _, _ = strings.Cut(name, ":"); name != "" && !slices.Contains(p.Depends, name) {
				p.Depends = append(p.Depends, name)
			}
		}
		if !slices.ContainsFunc(all[p.Name], func(o Package) bool { return o.Version == p.Version }) {
			all[p.Name] = append(all[p.Name], p)
		}
	}
	return all
}
