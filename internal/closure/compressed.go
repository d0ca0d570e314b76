package closure

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/klauspost/compress/zstd"
	"github.com/nix-community/go-nix/pkg/narinfo"
)

// mostMeasured bounds how many bytes are compressed for an estimate, so that it takes only seconds.
const mostMeasured = 2 << 30

// storeNeeds is how much room some paths need in the host's store. If that compresses, and they wouldn't fit otherwise, it
// is a low estimate, so that we refuse only what can't fit.
func (p preflight) storeNeeds(missing []narinfo.NarInfo) int64 {
	size := narBytes(missing)
	if !p.compresses || p.storeLacks(size) == 0 {
		return size
	}
	const assumedRatio = 0.25 // if this machine doesn't have the files, as with a build host
	ratio := assumedRatio
	if compressed, read := compressedSize(missing); read > 0 {
		ratio = float64(compressed) / float64(read)
	}
	// The host may use a higher level than we have time for.
	return int64(float64(size) * ratio * 3 / 4)
}

// compressedSize is the size of the files of some paths as one zstd stream, which usually beats a file system's small
// blocks. read is how many of their bytes it covers.
func compressedSize(paths []narinfo.NarInfo) (compressed, read int64) {
	var size bytesize.Counter
	encoder, err := zstd.NewWriter(&size, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1))
	if err != nil {
		return 0, 0
	}
	left := int64(mostMeasured)
	for _, path := range paths {
		_ = filepath.WalkDir(path.StorePath, func(name string, entry fs.DirEntry, err error) error {
			if left == 0 {
				return fs.SkipAll
			}
			if err == nil && entry.Type().IsRegular() {
				left -= copyAtMost(encoder, name, left)
			}
			return nil
		})
	}
	_ = encoder.Close() // the counter never fails
	return size.Load(), mostMeasured - left
}

// copyAtMost writes the beginning of a file, and returns how many bytes it could read.
func copyAtMost(w io.Writer, name string, most int64) int64 {
	file, err := os.Open(name)
	if err != nil {
		return 0
	}
	defer func() { _ = file.Close() }()
	// The encoder's ReadFrom would begin a new block for each file.
	n, _ := io.CopyN(struct{ io.Writer }{w}, file, most)
	return n
}
