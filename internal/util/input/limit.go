package input

import (
	"fmt"
	"io"
	"io/fs"
)

// Limit is how large an input of one kind may be.
type Limit struct {
	// Of names the kind, as in "the limit for a plan".
	Of    string
	Bytes int64
}

// ReportBytes is the size of [Report], for constants that follow from it.
const ReportBytes = 64 << 20

// The limits on what people give the program.
var (
	// Password is what PAM reads: PAM_MAX_RESP_SIZE, without the NUL.
	Password = Limit{"a password", 511}
	Secret   = Limit{"a secret", 1 << 20}
	// SecretFile has room for the armor and the recipients of the largest secret.
	SecretFile = Limit{"an encrypted secret", 2 << 20}
	// SSHKey is also for a public key and a certificate.
	SSHKey = Limit{"an ssh key", 1 << 20}
	// SSHFile has room for some hundred thousand known hosts.
	SSHFile = Limit{"ssh's settings or host keys", 64 << 20}
	// Names is more than Nix accepts as arguments.
	Names  = Limit{"a list of nodes", 1 << 20}
	Report = Limit{"a report", ReportBytes}
	Plan   = Limit{"a plan", 256 << 20}
	// Output is for programs that have no smaller limit, such as Nix.
	Output = Limit{"a program's output", 256 << 20}
)

// TooLarge refuses an input by its size.
type TooLarge struct {
	Limit Limit
	Size  int64
	// Unfinished says that the input may go on after Size.
	Unfinished bool
}

func (e *TooLarge) Error() string {
	least := ""
	if e.Unfinished {
		least = "at least "
	}
	return fmt.Sprintf("it has %s%d bytes, but the limit for %s is %s", least, e.Size, e.Limit.Of, e.Limit)
}

// String is the size in the largest unit that is exact.
func (l Limit) String() string {
	size, units := l.Bytes, []string{"bytes", "KiB", "MiB", "GiB"}
	for len(units) > 1 && size%1024 == 0 {
		size, units = size/1024, units[1:]
	}
	return fmt.Sprintf("%d %s", size, units[0])
}

// Check returns a [*TooLarge] for a size past the limit.
func (l Limit) Check(size int64) error {
	if size > l.Bytes {
		return &TooLarge{Limit: l, Size: size}
	}
	return nil
}

// Read reads all of an input, or returns a [*TooLarge]. It never returns a part, and ends on an endless input.
func (l Limit) Read(from io.Reader) ([]byte, error) {
	all, err := io.ReadAll(io.LimitReader(from, l.Bytes+1))
	if err != nil {
		return nil, err
	}
	if int64(len(all)) <= l.Bytes {
		return all, nil
	}
	if file, ok := from.(fs.File); ok {
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() && info.Size() > l.Bytes {
			return nil, l.Check(info.Size())
		}
	}
	return nil, &TooLarge{Limit: l, Size: int64(len(all)), Unfinished: true}
}
