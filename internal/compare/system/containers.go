package system

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file says where a NixOS container keeps the files of its guest.

func (s *Service) isNspawn() bool { return strings.HasPrefix(s.name, "container@") }

// guestRoot is the root folder of a NixOS container. It was elsewhere before stateVersion 22.05.
func (s *Service) guestRoot() string {
	name := strings.TrimPrefix(s.name, "container@")
	if strings.Contains(s.text, "/etc/containers/") {
		return "/var/lib/containers/" + name
	}
	return "/var/lib/nixos-containers/" + name
}

// onHost returns where the host has a path of this service's guest.
func (s *Service) onHost(file string) string {
	source, target := s.bindAround(file)
	if source == "" {
		source = s.guestRoot()
		if s.Container != nil {
			source = s.Container.onHost(source)
		}
	}
	return path.Join(source, strings.TrimPrefix(file, target))
}

// bindAround returns the innermost bind mount that has a path of the guest. Its source is empty for the guest's root.
func (s *Service) bindAround(file string) (source, target string) {
	target = "/"
	for _, p := range s.Data {
		if point, isVolume := strings.CutPrefix(p.Place, volumePlace); isVolume && IsWithin(file, point) && len(point) > len(target) {
			source, target = p.Path, point
		}
	}
	return source, target
}

// tmpfsFlag matches an option of systemd-nspawn. Its group is the mount point.
var tmpfsFlag = regexp.MustCompile(`--tmpfs=(/[^\s:"']*)`)

// forgets reports whether a restart of this container empties a path of its guest.
func (s *Service) forgets(file string) bool {
	text := s.Text()
	source, target := s.bindAround(file)
	isOnTmpfs := slices.ContainsFunc(captures(tmpfsFlag, text), func(point string) bool { return IsWithin(file, point) && IsWithin(point, target) })
	return isOnTmpfs || (source == "" && strings.Contains(text, "--ephemeral"))
}
