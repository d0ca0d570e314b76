package activate

import (
	"bytes"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// Preview is what an activation would do to a host's units.
type Preview struct {
	Stop, Restart, Reload, Start []string
	// Kept are units that have changed and would go on as they are.
	Kept []string
	// RestartsSystemd is whether systemd itself would restart.
	RestartsSystemd bool
}

// previewLimit bounds a dry run, which only compares files.
const previewLimit = 3 * time.Minute

// PreviewOf asks a system that is on the host what its activation would do. Unlike a supervised
// run of [DryActivate] it leaves nothing on the host. When somebody holds the lock it fails at
// once.
func PreviewOf(ctx context.Context, conn interface {
	Run(context.Context, remote.Script) error
}, toplevel string) (Preview, error) {
	var said bytes.Buffer
	err := conn.Run(ctx, remote.Script{
		Doing: "asking the system what its activation would do", Output: &said, Timeout: previewLimit + 30*time.Second,
		Text: previewScript(toplevel),
	})
	if err != nil {
		return Preview{}, err
	}
	return parsePreview(said.String())
}

// parsePreview reads the output of preview.sh. The texts are those of both generations of
// switch-to-configuration, the one in Perl and the one in Rust.
func parsePreview(said string) (Preview, error) {
	body, end, complete := strings.CutLast(strings.TrimRight(said, "\n"), "\nended with ")
	code, err := strconv.Atoi(end)
	if !complete || err != nil {
		return Preview{}, fmt.Errorf("the output of the dry run ends early, after %d bytes", len(said))
	}
	var log logScanner
	log.Write([]byte(body))
	log.flush()
	if code != 0 {
		if log.messages.LastError != "" {
			return Preview{}, message.Quoting(fmt.Sprintf("switch-to-configuration dry-activate ended with exit code %d", code), log.messages.LastError)
		}
		return Preview{}, fmt.Errorf("switch-to-configuration dry-activate ended with exit code %d", code)
	}
	var p Preview
	for line := range strings.Lines(body) {
		line = strings.TrimSpace(line)
		if line == "would restart systemd" {
			p.RestartsSystemd = true
		}
		for prefix, into := range map[string]*[]string{
			"would stop the following units: ":             &p.Stop,
			"would NOT stop the following changed units: ": &p.Kept,
			"would restart the following units: ":          &p.Restart,
			"would reload the following units: ":           &p.Reload,
			"would start the following units: ":            &p.Start,
		} {
			if names, ok := strings.CutPrefix(line, prefix); ok {
				*into = append(*into, strings.Split(names, ", ")...)
			}
		}
	}
	return p, nil
}
