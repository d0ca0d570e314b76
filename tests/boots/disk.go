package boots

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"os"
	"path/filepath"
)

// A disk has one partition, which has /boot, and room for GRUB before it. The partition is FAT unless a
// method says otherwise. Programs such as mtools fill and read it, so no loop device and no mount is needed.
type disk string

const (
	sector         = 512
	partitionStart = 2048 // in sectors
	diskSize       = 96 << 20
	rootSize       = 640 << 20
	grubModules    = "/usr/lib/grub/i386-pc"
)

// partition is the name that mtools have for it.
func (d disk) partition() string { return fmt.Sprintf("%s@@%d", d, partitionStart*sector) }

// write makes the disk anew with the files of a folder.
func (d disk) write(ctx context.Context, boot string) error {
	if err := d.create(ctx, diskSize, "fat", "/grub"); err != nil {
		return err
	}
	return run(ctx, io.Discard, "sh", "-ec", `
		mformat -i "$1" -F -T "$2" -H "$3" -v BOOT -N 1234ABCD ::
		mcopy -i "$1" -s -Q "$4"/* ::`,
		"sh", d.partition(), fmt.Sprint(diskSize/sector-partitionStart), fmt.Sprint(partitionStart), boot)
}

// create makes a disk with an empty partition. Its GRUB reads that with the module driver, and finds
// grub.cfg and its other modules in the folder prefix, as the one that grub-install makes.
func (d disk) create(ctx context.Context, size int64, driver, prefix string) error {
	core := string(d) + ".core"
	err := run(ctx, io.Discard, "grub-mkimage", "-O", "i386-pc", "-p", "(hd0,msdos1)"+prefix, "-o", core, "biosdisk", "part_msdos", driver)
	if err != nil {
		return err
	}
	start, err := os.ReadFile(filepath.Join(grubModules, "boot.img"))
	if err != nil {
		return err
	}
	entry := start[446:510]
	clear(entry)    // the other three with it: that is where boot.img has its code for floppy disks
	entry[0] = 0x80 // BIOSes start from the active one
	entry[4] = 0xef // an EFI system partition
	binary.LittleEndian.PutUint32(entry[8:], partitionStart)
	binary.LittleEndian.PutUint32(entry[12:], uint32(size/sector-partitionStart))
	// boot.img goes on with the second sector, where its image is without further ado.
	rest, err := os.ReadFile(core)
	if err != nil {
		return err
	}
	if len(start)+len(rest) > partitionStart*sector {
		return fmt.Errorf("GRUB's image of %d bytes doesn't fit before the partition", len(rest))
	}
	if err := os.WriteFile(string(d), append(start, rest...), 0o600); err != nil {
		return err
	}
	return os.Truncate(string(d), size)
}

// writeExt4 makes a disk whose partition is a root file system with /boot in it.
func (d disk) writeExt4(ctx context.Context, root string) error {
	if err := d.create(ctx, rootSize, "ext2", "/boot/grub"); err != nil {
		return err
	}
	return makeExt4(ctx, string(d), partitionStart*sector, rootSize, root)
}

// writeBtrfs makes a disk whose partition is a /boot on btrfs.
func (d disk) writeBtrfs(ctx context.Context, boot string) error {
	if err := d.create(ctx, rootSize, "btrfs", "/grub"); err != nil {
		return err
	}
	return run(ctx, io.Discard, "sh", "-ec", `
		truncate -s "$3" "$1.btrfs"
		mkfs.btrfs -q --rootdir "$4" "$1.btrfs"
		dd if="$1.btrfs" of="$1" bs=1M seek="$2" oflag=seek_bytes conv=notrunc,sparse status=none`,
		"sh", string(d), fmt.Sprint(partitionStart*sector), fmt.Sprint(rootSize-partitionStart*sector), boot)
}

// makeExt4 writes a file system with the files of a folder into an image, from the byte start to the byte end.
func makeExt4(ctx context.Context, image string, start, end int64, folder string) error {
	return run(ctx, io.Discard, "mke2fs", "-q", "-F", "-t", "ext4", "-b", "4096", "-E", fmt.Sprintf("offset=%d,nodiscard", start),
		"-d", folder, image, fmt.Sprintf("%dk", (end-start)>>10))
}

// read brings the files back, for the loader may have changed them.
func (d disk) read(ctx context.Context, boot string) error {
	if err := os.RemoveAll(boot); err != nil {
		return err
	}
	if err := os.Mkdir(boot, 0o755); err != nil {
		return err
	}
	return run(ctx, io.Discard, "mcopy", "-i", d.partition(), "-s", "-Q", "-n", "-m", "::*", boot)
}
