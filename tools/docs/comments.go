package docs

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

const modulePath = "github.com/deploy-ssh/deploy-ssh/"

// comments reads the comments of struct fields from the project's source.
type comments struct {
	project fs.FS
	// byFolder has the comments of the packages that were read so far, by "Type.Field".
	byFolder map[string]map[string]string
}

func newComments(project fs.FS) comments {
	return comments{project: project, byFolder: map[string]map[string]string{}}
}

// describe returns the comment of one of t's fields, with the names of JSON in place of those of Go.
func (c comments) describe(t reflect.Type, field reflect.StructField) (string, error) {
	declaredIn := t
	if depth := len(field.Index); depth > 1 {
		declaredIn = t.FieldByIndex(field.Index[:depth-1]).Type
	}
	folder := strings.TrimPrefix(declaredIn.PkgPath(), modulePath)
	if c.byFolder[folder] == nil {
		found, err := readFieldComments(c.project, folder)
		if err != nil {
			return "", err
		}
		c.byFolder[folder] = found
	}
	return withJSONNames(c.byFolder[folder][declaredIn.Name()+"."+field.Name], t), nil
}

func readFieldComments(project fs.FS, folder string) (map[string]string, error) {
	paths, err := fs.Glob(project, folder+"/*.go")
	if err != nil {
		return nil, err
	}
	found := map[string]string{}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		text, err := fs.ReadFile(project, path)
		if err != nil {
			return nil, err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for node := range ast.Preorder(file) {
			if spec, ok := node.(*ast.TypeSpec); ok {
				addFieldComments(found, spec)
			}
		}
	}
	return found, nil
}

// addFieldComments adds the comments of a struct. A field without one shares the comment above it, if that names the field.
func addFieldComments(found map[string]string, spec *ast.TypeSpec) {
	structure, ok := spec.Type.(*ast.StructType)
	if !ok {
		return
	}
	var latest string
	for _, field := range structure.Fields.List {
		if field.Doc != nil {
			latest = strings.Join(strings.Fields(field.Doc.Text()), " ")
		}
		for _, name := range field.Names {
			if field.Doc != nil || slices.Contains(goWord.FindAllString(latest, -1), name.Name) {
				found[spec.Name.Name+"."+name.Name] = latest
			}
		}
	}
}

var goWord = regexp.MustCompile(`\b([A-Z][A-Za-z]+|nil)\b`)

func withJSONNames(comment string, t reflect.Type) string {
	return goWord.ReplaceAllStringFunc(comment, func(word string) string {
		if word == "nil" {
			return "absent"
		}
		field, _ := t.FieldByName(word)
		if name, _ := jsonName(field); name != "" {
			return code(name)
		}
		return word
	})
}
