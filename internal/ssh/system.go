package ssh

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/inputfile"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// systemConfig is the file that ssh reads after the user's.
const systemConfig = "/etc/ssh/ssh_config"

// includes are the lines that read a client configuration, or without one the files that ssh reads when it is given none.
func (c *Client) includes(clientConfig string) (string, error) {
	if clientConfig != "" {
		return "    Include " + clientConfig + "\n", nil
	}
	c.system.once.Do(func() { c.system.path, c.system.err = anchored(c.Dir, filepath.Dir(systemConfig), systemConfig, nil) })
	// ssh finds the user's file by the password file, but ~ in an Include by $HOME.
	user := "~/.ssh/config"
	if own := c.home(user); own != c.getenv("HOME")+user[1:] {
		user = quoted(own)
	}
	return "    Include " + user + "\n    Include " + c.system.path + "\n", c.system.err
}

var (
	includeLine = regexp.MustCompile(`(?i)^\s*include[\s=]+(.*)`)
	configWord  = regexp.MustCompile(`#.*|(?:"[^"]*"|'[^']*'|\S)+`)
)

// anchored returns a file that means what path means to ssh as a part of the system's configuration: path itself, or a copy.
// A relative Include there starts in base, but ssh looks in ~/.ssh once our file includes it, and misses it without a word.
// above are the files that include path.
func anchored(dir *RunDir, base, path string, above []string) (string, error) {
	text, err := inputfile.Read(path, input.SSHFile)
	if err != nil || slices.Contains(above, path) {
		return path, nil // ssh reports that, or passes over the file
	}
	var copied strings.Builder
	changed := false
	for line := range strings.Lines(string(text)) {
		include := includeLine.FindStringSubmatch(line)
		if include == nil {
			copied.WriteString(line)
			continue
		}
		for _, word := range configWord.FindAllString(include[1], -1) {
			pattern := strings.NewReplacer(`"`, "", "'", "").Replace(word)
			if word[0] == '#' || pattern == "" {
				break
			}
			if !strings.ContainsAny(pattern[:1], "/~$%") {
				pattern, changed = base+"/"+pattern, true
			}
			files := expand(pattern)
			for _, file := range files {
				other, err := anchored(dir, base, file, append(above, path))
				if err != nil {
					return "", err
				}
				changed = changed || other != file
				fmt.Fprintf(&copied, "Include %s\n", quoted(other))
			}
			if files == nil {
				fmt.Fprintf(&copied, "Include %s\n", quoted(pattern)) // it may have tokens
			}
		}
	}
	// ssh checks the owner and the mode of a file only if it is included. A copy must not change that.
	switch open := !hostkeys.Protected(path); {
	case changed && open && above != nil:
		return "", fmt.Errorf("reading %s: others can write to it; run: sudo chown root %[2]s && sudo chmod go-w %[2]s", path, shell.Quote(path))
	case !changed && (!open || above != nil):
		return path, nil
	}
	name := strings.Map(func(r rune) rune { // for ssh's errors
		if r == '/' || !pasteable("/"+string(r)) {
			return '-'
		}
		return r
	}, path)
	return dir.Write(fmt.Sprintf("%.4x-copy-of%.200s", sha256.Sum256([]byte(path)), name), copied.String())
}

// expand is glob(3), for which ! negates a class, and a wildcard matches no hidden file.
func expand(pattern string) []string {
	files, _ := filepath.Glob(strings.ReplaceAll(pattern, "[!", "[^"))
	return slices.DeleteFunc(files, func(file string) bool { return filepath.Base(file)[0] == '.' && filepath.Base(pattern)[0] != '.' })
}
