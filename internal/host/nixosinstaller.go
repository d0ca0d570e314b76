package host

// InstallerNote warns of a host that is still the NixOS installer. That is no reason to refuse it: an installer on an SD card
// is meant to become the machine's system.
func (h Host) InstallerNote() string {
	if !h.RunsInstaller {
		return ""
	}
	return "warning: the host still runs the NixOS installer, which usually loses a deploy at its next boot; to install NixOS on a disk, use nixos-anywhere"
}
