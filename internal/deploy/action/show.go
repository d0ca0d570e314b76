package action

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// MostShown is the size of the largest file that is compared for people.
const MostShown = 64 << 10

// Content is what a file has in it on the host, and what a step puts there. A missing file has only Wanted.
type Content struct {
	Found, Wanted []byte
}

// Public reports whether everybody on the host can read the file that a step puts.
func Public(put nodemap.Put) bool {
	mode, _ := strconv.ParseUint(put.Complete().Mode, 8, 12)
	return mode&0o004 != 0
}

// Contents reads files in one exchange. One that is too large, or whose text has secrets, has no
// content. The same is true of one that not everybody on the host can read, now or as it is wanted: either text may have
// secrets that the map doesn't know.
func (a *Actor) Contents(ctx context.Context, files []nodemap.Put) ([]Content, error) {
	all := make([]Content, len(files))
	var asked []int
	var calls strings.Builder
	for i, put := range files {
		if len(put.Text.Secrets()) > 0 || put.Absent || !Public(put) {
			continue
		}
		wanted, err := a.wanted(ctx, put)
		if err != nil || len(wanted) > MostShown {
			continue
		}
		all[i].Wanted, asked = wanted, append(asked, i)
		calls.WriteString("show " + shell.Words(path.Clean(put.Path)) + "\n")
	}
	if len(asked) == 0 {
		return all, nil
	}
	var out bytes.Buffer
	err := a.Host.Run(ctx, remote.Script{
		Doing:  "reading files that differ",
		Text:   scripts.Program("show.sh", shell.Vars{"files": calls.String(), "most": MostShown + 1}).String(),
		Output: &out, Most: int64(len(asked)) * 2 * MostShown, Timeout: a.bound(0),
	})
	if err != nil {
		return nil, err
	}
	lines := strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
	if len(lines) != len(asked) {
		return nil, &remote.Error{Kind: remote.Noise, Doing: "reading files that differ", Words: fmt.Sprintf("%d answers to %d questions", len(lines), len(asked))}
	}
	for n, i := range asked {
		if lines[n] == "missing" {
			continue
		}
		found, err := base64.StdEncoding.DecodeString(lines[n])
		found, whole := bytes.CutSuffix(found, []byte("x"))
		if err != nil || !whole || len(found) > MostShown {
			all[i] = Content{}
			continue
		}
		all[i].Found = found
	}
	return all, nil
}

// wanted is the beginning of what a step puts into a file, one byte longer than what is shown.
func (a *Actor) wanted(ctx context.Context, put nodemap.Put) ([]byte, error) {
	content, _, _, err := a.open(ctx, put)
	if err != nil {
		return nil, err
	}
	defer func() { _ = content.Close() }()
	return io.ReadAll(io.LimitReader(content, MostShown+1))
}
