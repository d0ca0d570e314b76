package scripttest

import (
	"flag"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

var (
	label = regexp.MustCompile(regexp.QuoteMeta(shell.Label) + `([\w/. ]+)`)
	// programsRun has the names of the programs that this process's tests have run.
	programsRun sync.Map
)

// Ran notes the programs of a script for [Main]. Only a test that runs scripts without a [Host] has to call it.
func Ran(script string) {
	for _, match := range label.FindAllStringSubmatch(script, -1) {
		for name := range strings.FieldsSeq(match[1]) {
			programsRun.Store(name, true)
		}
	}
}

// Main is all of TestMain for a package with scripts. After a run of all its tests, it fails for each script in the package's folder
// that none of them has run, as a program or as a file that one uses. The package may test the scripts of other folders too.
func Main(m *testing.M, otherFolders ...string) {
	status := m.Run()
	isSet := func(name string) bool { return flag.Lookup(name).Value.String() != "" }
	isPartial := isSet("test.run") || isSet("test.list") || isSet("test.skip")
	if status != 0 || isPartial || os.Getuid() != 0 { // some tests need root
		os.Exit(status)
	}
	var programs []string
	for name := range programsRun.Range {
		programs = append(programs, name.(string))
	}
	if len(programs) == 0 { // this machine lacks the tools
		return
	}
	for _, folder := range append(otherFolders, ".") {
		if unrun, err := neverRun(folder, programs); err != nil || len(unrun) > 0 {
			fmt.Println("FAIL: no test of this package runs these scripts:", unrun, err)
			os.Exit(1)
		}
	}
}

// neverRun returns the scripts of a folder below internal that are no part of these programs.
func neverRun(folder string, programs []string) (unrun []string, err error) {
	folder, err = filepath.Abs(folder)
	if err != nil {
		return nil, err
	}
	root := folder[:strings.LastIndex(folder, "/internal/")] + "/internal/"
	used := map[string]bool{}
	for len(programs) > 0 {
		name := programs[0]
		programs = programs[1:]
		if used[root+name] {
			continue
		}
		used[root+name] = true
		text, err := os.ReadFile(root + name)
		if err != nil {
			return nil, err
		}
		programs = append(programs, shell.ParseHeader(path.Dir(name), string(text)).Uses...)
	}
	files, err := filepath.Glob(folder + "/*.sh")
	for _, file := range files {
		if !used[file] {
			unrun = append(unrun, filepath.Base(file))
		}
	}
	return unrun, err
}
