package pipeline

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// NearestHive returns the relative path of the hive.nix in the working directory or above it; empty if there is none.
// Like colmena, it doesn't look above a flake.nix. Nor does it take a file that a stranger has put into a folder such as /tmp.
func NearestHive(d Deployer) string {
	if HasFile(d, nodemap.Hive) {
		return "./" + nodemap.Hive
	}
	here, _ := filepath.Abs(d.Path("."))
	dir, relative := real(here), nodemap.Hive
	for dir != filepath.Dir(dir) && !HasFile(Deployer{Dir: dir}, "flake.nix") {
		dir = filepath.Dir(dir)
		relative = "../" + relative
		hive, err := os.Lstat(filepath.Join(dir, nodemap.Hive))
		if err != nil {
			continue
		}
		folder, err := os.Stat(dir)
		isStrangers := !slices.Contains([]int{0, os.Getuid()}, owner(hive))
		if err != nil || (isPublic(folder) && isStrangers) {
			return ""
		}
		return relative
	}
	return ""
}

// hiveFolder is the absolute folder of a result of [NearestHive].
func hiveFolder(d Deployer, hive string) string {
	here, _ := filepath.Abs(d.Path("."))
	return filepath.Join(real(here), filepath.Dir(hive))
}

// isHive reports whether a reference is the path of a hive. Its name doesn't tell, because some flakes' folders end in .nix.
func isHive(d Deployer, ref string) bool {
	if nodemap.IsHive(ref) {
		return true
	}
	hasOtherMeaning := slices.Contains([]string{"flake.nix", flake.MorphFile}, filepath.Base(ref))
	if !nodemap.IsFlake(ref) || filepath.Ext(ref) != ".nix" || hasOtherMeaning {
		return false
	}
	info, err := os.Stat(d.Path(ref))
	return err == nil && info.Mode().IsRegular()
}

// refuseFile refuses a file in the place of a flake. Nix would ignore it, and take the flake above it.
func refuseFile(file, written string) error {
	info, err := os.Stat(file)
	isPath := nodemap.IsFlake(written) && !strings.Contains(written, ":")
	switch name := filepath.Base(file); {
	case err != nil, !info.Mode().IsRegular(), name == "flake.nix", name == "flake.lock":
		return nil
	case name == flake.MorphFile:
		return flake.ErrMorph
	case !isPath: // an attribute, or a name in Nix's registry
		return nil
	}
	return fmt.Errorf("%s is a file, not a flake; name the folder of a flake, or the .nix file of a colmena hive without an attribute", written)
}
