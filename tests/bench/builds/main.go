// Builds times `deploy-ssh build` for six nodes whose evaluations end three seconds apart, beside one `nix build` and another
// build of the program. It needs no host, and each run gets an empty store.
package main

import (
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/bench/stage"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

//go:embed flake.nix
var flake string

// The slow cache takes latency for each answer, and sends one path at a time.
const (
	latency      = 100 * time.Millisecond
	downloadTime = 700 * time.Millisecond
)

func main() { stage.Main("bench-builds", run) }

func run(ctx context.Context) error {
	program := flag.String("program", "bin/deploy-ssh", "the program to measure")
	other := flag.String("other", "", "another build of the program, for the rows without long builds")
	rounds := flag.Int("rounds", 1, "how often to measure each; a round takes three minutes")
	flag.Parse()
	if *rounds < 1 {
		return errors.New("-rounds must be at least 1")
	}
	dir, err := os.MkdirTemp("", "bench-builds-")
	if err != nil {
		return err
	}
	defer func() { _ = remove(dir) }()
	text := strings.NewReplacer("@platform@", nixtest.Platform(), "@path@", os.Getenv("PATH")).Replace(flake)
	if err := os.Mkdir(filepath.Join(dir, "flake"), 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "flake", "flake.nix"), []byte(text), 0o600); err != nil {
		return err
	}
	b := bench{dir: dir, rounds: *rounds}
	ref := "path:" + filepath.Join(dir, "flake") + "#"
	build := func(program, row string) []string {
		return []string{program, "build", ref + row, "--eval-processes", "1"}
	}

	fmt.Println("| each node needs | compared with | deploy-ssh | the other | ratio |\n|---|---|---|---|---|")
	err = b.compare(ctx, "long builds | nix build", build(*program, "compiles"), []string{"nix", "build", "--no-link", ref + "all.compiles"})
	if err != nil || *other == "" {
		return err
	}
	if err := b.compare(ctx, "configuration files | "+*other, build(*program, "configures"), build(*other, "configures")); err != nil {
		return err
	}
	cache := filepath.Join(dir, "cache")
	if _, err := b.measure(ctx, []string{"nix", "copy", "--to", "file://" + cache + "?compression=none", ref + "all.downloads"}); err != nil {
		return err
	}
	server := httptest.NewServer(slowCache(cache))
	defer server.Close()
	b.substituter = server.URL
	return b.compare(ctx, "downloads | "+*other, build(*program, "downloads"), build(*other, "downloads"))
}

type bench struct {
	dir, substituter string
	rounds           int
}

// compare runs two commands in turns, and prints a row with their medians.
func (b bench) compare(ctx context.Context, title string, ours, theirs []string) error {
	var seconds [2][]float64
	for range b.rounds {
		for i, command := range [][]string{ours, theirs} {
			took, err := b.measure(ctx, command)
			if err != nil {
				return err
			}
			seconds[i] = append(seconds[i], took.Seconds())
		}
	}
	median := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }
	our, their := median(seconds[0]), median(seconds[1])
	fmt.Printf("| %s | %.1f s | %.1f s | %.2f |\n", title, our, their, our/their)
	return nil
}

// measure runs a command with an empty store and home folder.
func (b bench) measure(ctx context.Context, command []string) (time.Duration, error) {
	root := filepath.Join(b.dir, "root")
	if err := remove(root); err != nil {
		return 0, err
	}
	if err := os.Mkdir(root, 0o700); err != nil {
		return 0, err
	}
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + root, "NIX_REMOTE=local",
		"NIX_STORE_DIR=" + root + "/store", "NIX_STATE_DIR=" + root + "/var", "NIX_LOG_DIR=" + root + "/log", "NIX_CONF_DIR=" + root + "/etc",
		"NIX_CONFIG=experimental-features = nix-command flakes\nflake-registry = " + root + "/none\nsandbox = false\nbuild-users-group =\n" +
			"max-jobs = 4\nrequire-sigs = false\nsubstituters = " + b.substituter,
	}
	began := time.Now()
	if out, err := cmd.CombinedOutput(); err != nil {
		return 0, fmt.Errorf("%s: %w\n%s", strings.Join(command, " "), err, out)
	}
	return time.Since(began), nil
}

func slowCache(dir string) http.Handler {
	var link sync.Mutex
	files := http.FileServer(http.Dir(dir))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(latency)
		if strings.HasPrefix(r.URL.Path, "/nar/") {
			link.Lock()
			defer link.Unlock()
			time.Sleep(downloadTime)
		}
		files.ServeHTTP(w, r)
	})
}

// remove deletes a folder with a store in it, whose folders are read-only.
func remove(dir string) error {
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() {
			_ = os.Chmod(path, 0o700)
		}
		return nil
	})
	return os.RemoveAll(dir)
}
