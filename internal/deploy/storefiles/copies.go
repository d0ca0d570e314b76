package storefiles

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
)

// parseCopies reads the lines of copies.sh in an answer. It leaves out a copy in which the host has not looked up every file.
func parseCopies(answer string) map[danger.Copy]danger.CopyFacts {
	all := map[danger.Copy]danger.CopyFacts{}
	var pair danger.Copy
	for line := range strings.Lines(answer) {
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		if name == "copy" {
			pair.From, pair.To, _ = strings.Cut(value, "\t")
			all[pair] = danger.CopyFacts{Original: map[string]danger.File{}, Copied: map[string]danger.File{}}
		}
		facts, isListed := all[pair]
		if !isListed {
			continue
		}
		switch {
		case name == "copied" && value == "late":
			delete(all, pair)
			continue
		case name == "copied":
			addFile(facts.Copied, pair.To, value)
		case name == "original" && value == "gone":
			facts.IsGone = true
		case name == "original" && !addFile(facts.Original, pair.From, value):
			facts.IsSample = true
		}
		all[pair] = facts
	}
	return all
}

// addFile reads "f DEVICE:INODE TIME SIZE PATH", and reports whether the line has that form.
func addFile(files map[string]danger.File, folder, line string) bool {
	fields := strings.SplitN(line, " ", 5)
	if len(fields) < 5 {
		return false
	}
	sinceEpoch, timeErr := time.ParseDuration(fields[2] + "s")
	size, sizeErr := strconv.ParseInt(fields[3], 10, 64)
	if timeErr != nil || sizeErr != nil {
		return false
	}
	name := strings.TrimPrefix(strings.TrimPrefix(fields[4], folder), "/")
	files[name] = danger.File{Size: size, Modified: time.Unix(0, 0).Add(sinceEpoch)}
	return true
}

// addExtent reads "FILES BYTES NEWEST", which may end with "part". It leaves out a line of another form.
func addExtent(all map[string]danger.Extent, folder, line string) {
	extent := danger.Extent{IsPart: strings.HasSuffix(line, " part")}
	var newest int64
	if _, err := fmt.Sscan(line, &extent.Files, &extent.Bytes, &newest); err == nil {
		extent.Newest = time.Unix(newest, 0)
		all[folder] = extent
	}
}
