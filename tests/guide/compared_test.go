package guide

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/cli"
)

var (
	featureRow    = regexp.MustCompile(`(?m)^\| (\d+)\. .*$`)
	ourCell       = regexp.MustCompile(`^ \*\*(yes|partly|no)\*\*: \S`)
	inlineCommand = regexp.MustCompile("`((?:deploy-ssh|go test|nix|man|tofu) [^`]+)`")
	testCommand   = regexp.MustCompile(`^go test (\./\S+) -run (Test\w+)$`)
)

// The comparison backs each claim about deploy-ssh with a command, and counts its own rows right.
func TestCompared(t *testing.T) {
	const features, columns = 134, 8
	text := documents(t)["docs/compared.md"]
	rows := featureRow.FindAllStringSubmatch(text, -1)
	if len(rows) != features {
		t.Errorf("%d features, want %d", len(rows), features)
	}
	count := map[string]int{}
	for i, row := range rows {
		number, cells := row[1], strings.Split(strings.Trim(row[0], "|"), "|")
		if number != strconv.Itoa(i+1) || len(cells) != columns {
			t.Fatalf("want feature %d with %d cells: %s", i+1, columns, row[0])
		}
		answer := ourCell.FindStringSubmatch(cells[1])
		if answer == nil {
			t.Errorf("feature %s: want yes, partly or no, and then how or why: %s", number, cells[1])
			continue
		}
		count[answer[1]]++
		commands := inlineCommand.FindAllStringSubmatch(cells[1], -1)
		if answer[1] != "no" && len(commands) == 0 {
			t.Errorf("feature %s: no command shows it", number)
		}
		for _, command := range commands {
			if err := checkCommand(command[1]); err != nil {
				t.Errorf("feature %s: %s: %v", number, command[1], err)
			}
		}
	}
	want := fmt.Sprintf("Of the %d features below, deploy-ssh has %d, has %d in part, and lacks %d.",
		features, count["yes"], count["partly"], count["no"])
	if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
		t.Errorf("the document must say: %s", want)
	}
}

// checkCommand checks calls of deploy-ssh and of go test, and runs nothing.
func checkCommand(command string) error {
	if strings.HasPrefix(command, "go test ") {
		return checkTestCommand(command)
	}
	calls, err := Calls(command)
	if err != nil {
		return err
	}
	for _, args := range calls {
		if err := cli.Parse(args); err != nil {
			return err
		}
	}
	return nil
}

// checkTestCommand looks in the named package, because go test passes if -run matches nothing there.
func checkTestCommand(command string) error {
	m := testCommand.FindStringSubmatch(command)
	if m == nil {
		return fmt.Errorf("want the form %s", testCommand)
	}
	dir, name := m[1], m[2]
	paths, err := filepath.Glob(filepath.Join(project, dir, "*_test.go"))
	if err != nil {
		return err
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if strings.Contains(string(text), "\nfunc "+name+"(") {
			return nil
		}
	}
	return fmt.Errorf("%s has no %s", dir, name)
}
