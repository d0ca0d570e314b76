package system

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file finds the places with data that get no successor.

// Loss says that a service in a container gives up a folder of the host, and from then on writes to a place that each restart empties.
type Loss struct {
	// Service is that of the new system.
	Service *Service
	Folder  string
	// Volume is where an OCI container had the folder. It is empty in a NixOS container.
	Volume string
	// Certain is set if the folder has data. A volume may also have had files that the container only served.
	Certain bool
}

// Losses compares the services of two systems. A folder comes only once, without those below it.
func Losses(before, after *System) (all []Loss) {
	var found []Loss
	for _, name := range slices.Sorted(maps.Keys(after.Services)) {
		was, is := before.Services[name], after.Services[name]
		if was != nil && !is.IsBase && !slices.Equal(was.Data, is.Data) {
			found = slices.Concat(found, volatileFolders(was, is), lostVolumes(was, is))
		}
	}
	slices.SortStableFunc(found, func(a, b Loss) int { return len(a.Folder) - len(b.Folder) })
	for _, loss := range found {
		isKnown := slices.ContainsFunc(all, func(known Loss) bool { return IsWithin(loss.Folder, known.Folder) && (known.Certain || !loss.Certain) })
		if !isKnown {
			all = append(all, loss)
		}
	}
	return all
}

// volatileFolders returns the folders with data that a NixOS container would keep in its ephemeral root, or on a tmpfs.
func volatileFolders(was, is *Service) (all []Loss) {
	for _, from := range was.Data {
		becomesVolatile := slices.ContainsFunc(is.Data, func(p Path) bool { return p.Volatile && p.Place == from.Place && !slices.Contains(was.Data, p) })
		if from.Certainty == Certain && !from.Volatile && becomesVolatile && !slices.Contains(is.Data, from) {
			all = append(all, Loss{Service: is, Folder: from.Path, Certain: true})
		}
	}
	return all
}

// lostVolumes returns the volumes of an OCI container at whose target it would have no volume any more.
func lostVolumes(was, is *Service) (all []Loss) {
	if len(was.Images) == 0 || len(is.Images) == 0 {
		return nil
	}
	moves := movesOf(was, is)
	for _, from := range was.Data {
		target, isVolume := strings.CutPrefix(from.Place, volumePlace)
		if !isVolume || from.Certainty != Certain || is.hasVolumeAround(target) {
			continue
		}
		isMoved := slices.ContainsFunc(moves, func(m Move) bool { return m.From == from.Path })
		if !isMoved && !is.isReadOnlyAt(target) && !followsVolume(was, is, from.Path) {
			all = append(all, Loss{Service: is, Folder: from.Path, Volume: target, Certain: isVolumeForData(from.Path, target)})
		}
	}
	return all
}

// hasVolumeAround reports whether a path in the container is in a writable volume.
func (s *Service) hasVolumeAround(file string) bool {
	return slices.ContainsFunc(s.Data, func(p Path) bool {
		target, isVolume := strings.CutPrefix(p.Place, volumePlace)
		return isVolume && IsWithin(file, target)
	})
}

func (s *Service) isReadOnlyAt(target string) bool {
	return regexp.MustCompile(`[:=]` + regexp.QuoteMeta(target) + `/?[:,](?:\S*,)?(?:ro|readonly)\b`).MatchString(s.Text())
}

// followsVolume reports whether a folder gets another target, and the container may look there: because its image changes too,
// or because a setting names that target.
func followsVolume(was, is *Service, folder string) bool {
	for _, p := range is.Data {
		target, isVolume := strings.CutPrefix(p.Place, volumePlace)
		if !isVolume || !(IsWithin(folder, p.Path) || IsWithin(p.Path, folder)) {
			continue
		}
		isNamed := slices.ContainsFunc(is.Data, func(setting Path) bool { return IsWithin(setting.Path, target) && !isVolumeKey(setting.Place) })
		if isNamed || !slices.Equal(was.Images, is.Images) {
			return true
		}
	}
	return false
}

// isVolumeKey reports whether a place is only the option that declares a volume.
func isVolumeKey(place string) bool {
	return MatchesAny([]string{"v", "volume*", "argument", "dst", "target", "destination"}, place)
}

// isVolumeForData goes by the names on both sides. Many images keep their database in /config.
func isVolumeForData(source, target string) bool {
	hasDataName := dataWord.MatchString(strings.ToLower(target)) || path.Base(target) == "config"
	return hasDataName || IsWithin(target, StateRoot) || IsWithin(source, StateRoot) || path.Base(source) == "_data"
}
