package layout

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// project is the project's folder, from here.
const project = "../.."

// maintained are the documents for people who change the code. They name files, tests and
// declarations, which get other names.
func maintained(t *testing.T) map[string]string {
	t.Helper()
	texts := map[string]string{}
	for _, pattern := range []string{"ARCHITECTURE.md", "CONTRIBUTING.md", "*/README.md", "internal/*/README.md", "internal/*/*/README.md", "tests/*/README.md"} {
		paths, err := filepath.Glob(filepath.Join(project, pattern))
		if err != nil || len(paths) == 0 {
			t.Fatalf("%s: %d documents, %v", pattern, len(paths), err)
		}
		for _, path := range paths {
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			name, _ := filepath.Rel(project, path)
			texts[name] = string(text)
		}
	}
	return texts
}

var (
	fence    = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	codeSpan = regexp.MustCompile("`([^`\n]+)`")
	link     = regexp.MustCompile(`\]\(([^)#\s]+)[^)]*\)`)
	file     = regexp.MustCompile(`^[\w.*/-]+\.(go|sh|nix|md|json)$|^(cmd|internal|nix|tests|docs|examples|tofu|templates)/[\w.*/-]+$`)
	testName = regexp.MustCompile(`^(Test|Fuzz|Benchmark)[A-Z]\w*$`)
	member   = regexp.MustCompile(`^([a-z]+)\.([A-Za-z]\w*)(\.([A-Za-z]\w*))?$`)
)

// Each file, test and declaration that these documents name is there.
func TestDocumentsNameWhatIsThere(t *testing.T) {
	sources := map[string]string{} // of each package, by its name
	tests := ""
	for _, folder := range []string{"internal", "nix", "tests", "tools"} {
		err := filepath.WalkDir(filepath.Join(project, folder), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") {
				return err
			}
			text, err := os.ReadFile(path)
			if strings.HasSuffix(path, "_test.go") {
				tests += string(text)
			} else {
				sources[filepath.Base(filepath.Dir(path))] += string(text)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	declared := func(in, name string) bool {
		return regexp.MustCompile(`(?m)^\s*(func (\([^)]*\) )?|type |var |const )?` + name + `\b[\[( ,]`).MatchString(in)
	}
	named := 0
	for document, text := range maintained(t) {
		text = fence.ReplaceAllString(text, "")
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			if _, err := os.Stat(filepath.Join(project, filepath.Dir(document), m[1])); err != nil && !strings.Contains(m[1], "://") {
				t.Errorf("%s: the link %s leads nowhere", document, m[1])
			}
		}
		for _, m := range codeSpan.FindAllStringSubmatch(text, -1) {
			word := m[1]
			there := func() bool { return exists(t, filepath.Dir(document), word) }
			switch of := member.FindStringSubmatch(word); {
			case file.MatchString(word):
				named++
				if !there() {
					t.Errorf("%s names %s, which is not there", document, word)
				}
			case testName.MatchString(word):
				named++
				if !strings.Contains(tests, "func "+word+"(") {
					t.Errorf("%s names %s, but no such test is there", document, word)
				}
			case of != nil && slices.Contains([]string{"boot", "system", "systemd"}, of[1]) && of[2][:1] == strings.ToLower(of[2][:1]): // an option of NixOS or systemd
			case of != nil && sources[of[1]] != "" && !there():
				named++
				if name := of[2]; !declared(sources[of[1]], name) || of[4] != "" && !declared(sources[of[1]], of[4]) {
					t.Errorf("%s names %s, which package %s does not declare", document, word, of[1])
				}
			}
		}
	}
	if named < 50 {
		t.Errorf("only %d names were found", named)
	}
}

// exists reports whether a file is there: beside the document, in the project's folder, or in
// a package that the name begins with.
func exists(t *testing.T, beside, name string) bool {
	t.Helper()
	return slices.ContainsFunc([]string{beside, ".", "internal"}, func(folder string) bool {
		found, err := filepath.Glob(filepath.Join(project, folder, name))
		if err != nil {
			t.Fatal(err)
		}
		return len(found) > 0
	})
}

var (
	// treeEntry begins the entry of a folder. The further lines of an entry are indented more.
	treeEntry = regexp.MustCompile(`^( *)([a-z]+)/(\s|$)`)
	subfolder = regexp.MustCompile(`^([a-z/]+)/$`)
)

// architectureTree returns the picture of the folders and their layers.
func architectureTree(t *testing.T) string {
	t.Helper()
	_, section, _ := strings.Cut(maintained(t)["ARCHITECTURE.md"], "\n## The tree\n")
	section, _, _ = strings.Cut(section, "\n## ")
	tree := cmp.Or(fence.FindString(section), regexp.MustCompile(`(?m)(^    .*\n)+`).FindString(section))
	if tree == "" {
		t.Fatal("ARCHITECTURE.md has no section The tree with a code block")
	}
	return tree
}

// The tree in ARCHITECTURE.md has each folder of internal with the packages below it, and no other. Helpers of tests may be left out.
func TestArchitectureHasEveryPackage(t *testing.T) {
	var named []string
	folder, indent := "", -1
	for line := range strings.Lines(architectureTree(t)) {
		if m := treeEntry.FindStringSubmatch(line); m != nil && m[2] != "internal" && (indent < 0 || len(m[1]) == indent) {
			folder, indent, line = m[2], len(m[1]), line[len(m[0]):]
			named = append(named, folder)
		} else if len(line)-len(strings.TrimLeft(line, " ")) <= indent {
			folder = "" // beside internal
		}
		for word := range strings.FieldsSeq(line) {
			if m := subfolder.FindStringSubmatch(strings.Trim(word, "(),;:.")); m != nil && folder != "" {
				named = append(named, folder+"/"+m[1])
			}
		}
	}
	// A package further down may stand by its last name alone.
	var there []string
	for name := range packages(t) {
		if name, ok := strings.CutPrefix(name, "internal/"); ok {
			top, _, _ := strings.Cut(name, "/")
			short := top + "/" + filepath.Base(name)
			there = append(there, top, name, short)
			if !slices.Contains(named, name) && !slices.Contains(named, short) && !strings.HasSuffix(name, "test") {
				t.Errorf("the tree in ARCHITECTURE.md does not have %s", name)
			}
		}
	}
	for _, name := range named {
		if !slices.Contains(there, name) {
			t.Errorf("the tree in ARCHITECTURE.md has %s, which is no package", name)
		}
	}
}
