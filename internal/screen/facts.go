package screen

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// factsText shows the hosts side by side, one fact after the other.
func factsText(all []report.Facts, s report.Summary, width int) string {
	var b strings.Builder
	var titles []string
	read := map[string]map[string]report.Fact{} // by title and node
	good := 0
	for _, f := range all {
		if f.Good() {
			good++
		}
		for _, fact := range f.Facts {
			title := facts.Wanted{Name: fact.Name, Args: fact.Args}.String()
			if read[title] == nil {
				titles = append(titles, title)
				read[title] = map[string]report.Fact{}
			}
			read[title][f.Node] = fact
		}
	}
	for _, title := range titles {
		text := factText(all, title, read[title], width)
		fmt.Fprintf(&b, "%s\n  %s\n\n", report.Printable(title), strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\n", "\n  "))
	}
	offers := lists.Map(all, func(f report.Facts) report.Result { return report.Result{Node: f.Node, Commands: f.Commands} })
	if commands := jointCommands(offers); len(commands) > 0 {
		b.WriteString(Layout{Width: width}.commands(commands, nil) + "\n")
	}
	for _, f := range all {
		for _, note := range f.Notes {
			fmt.Fprintf(&b, "%s: note: %s\n", f.Node, report.Printable(note))
		}
		if f.Verdict != "" {
			b.WriteString(Flow(f.Node+": ", string(f.Verdict)+": "+f.Reason, "  ", width) + "\n")
		}
	}
	fmt.Fprintf(&b, "%s\n", ending(len(all), good, "answered in full", s))
	return b.String()
}

// factText shows a fact of several hosts: first the fields that are the same on all of them, then a table with
// the others, then what was not read.
func factText(all []report.Facts, title string, of map[string]report.Fact, width int) string {
	var fields, nodes []string
	cells := map[string]map[string]string{} // by node and field
	var unread []Shared
	var replaced []replacedOn
	for _, f := range all {
		fact, asked := of[f.Node]
		switch {
		case !asked:
			continue
		case fact.Error != "":
			unread = Share(unread, f.Node, fact.Error, fact.Error)
			continue
		}
		if found, ok := fact.Replaced(); ok {
			replaced = append(replaced, replacedOn{f.Node, found})
			continue
		}
		names, texts := factFields(fact)
		fields = lists.Distinct(fields, names)
		nodes, cells[f.Node] = append(nodes, f.Node), texts
	}
	var b strings.Builder
	rows := [][]string{{"NODE"}}
	for _, node := range nodes {
		rows = append(rows, []string{node})
	}
	for _, field := range fields {
		same := !slices.ContainsFunc(nodes, func(node string) bool { return cells[node][field] != cells[nodes[0]][field] })
		if same {
			fmt.Fprintf(&b, "%s%s\n", prefix(field), cells[nodes[0]][field])
			continue
		}
		rows[0] = append(rows[0], cmp.Or(strings.ToUpper(field), "VALUE"))
		for i, node := range nodes {
			rows[i+1] = append(rows[i+1], cmp.Or(cells[node][field], "-"))
		}
	}
	if len(rows[0]) > 1 {
		b.WriteString(Table(rows, cmp.Or(width, Unlimited)-len("  "))) // factsText indents it
	}
	b.WriteString(replacedText(replaced, width))
	for _, why := range unread {
		fmt.Fprintf(&b, "%s: %s\n", strings.Join(why.Nodes, ", "), report.Printable(strings.TrimPrefix(why.text, title+": ")))
	}
	return b.String()
}

func prefix(field string) string {
	if field == "" {
		return ""
	}
	return field + ": "
}

// factFields are the names of an object's fields, and their texts. The name of another value is empty.
func factFields(f report.Fact) (names []string, texts map[string]string) {
	if f.Secret {
		return []string{""}, map[string]string{"": "secret"}
	}
	if raw, isRaw := f.Value.(json.RawMessage); isRaw {
		decoder := json.NewDecoder(bytes.NewReader(raw))
		decoder.UseNumber()
		if decoder.Decode(&f.Value) != nil {
			f.Value = string(raw)
		}
	}
	object, ok := f.Value.(map[string]any)
	if !ok {
		return []string{""}, map[string]string{"": cell(f.Value)}
	}
	texts = map[string]string{}
	known, _ := facts.Find(f.Name)
	for _, field := range known.Fields {
		value, there := object[field.Name]
		if !there {
			continue
		}
		names, texts[field.Name] = append(names, field.Name), cell(value)
		if number, isNumber := value.(json.Number); isNumber && field.Kind == facts.Bytes {
			if n, err := number.Int64(); err == nil {
				texts[field.Name] = bytesize.Text(n)
			}
		}
	}
	const most = 500 // each can become a column for all nodes
	for i, key := range slices.Sorted(maps.Keys(object)) {
		if i == most {
			names, texts["…"] = append(names, "…"), fmt.Sprintf("%d more with --json", len(object)-i)
			break
		}
		name := cell(key) // the host chooses it
		if _, done := texts[name]; !done {
			names, texts[name] = append(names, name), cell(object[key])
		}
	}
	return names, texts
}

// cell shows a value on one line. --json has the whole of a long one.
func cell(value any) string {
	const most = 100
	text := ""
	switch v := value.(type) {
	case string:
		text = v
	case []any:
		for i, element := range v {
			one := cell(element)
			if len(text)+len(one) > most {
				return fmt.Sprintf("%s and %d more", text, len(v)-i)
			}
			if i > 0 {
				text += ", "
			}
			text += one
		}
		return cmp.Or(text, "none")
	default:
		data, _ := json.Marshal(value) // it was read from JSON
		text = string(data)
	}
	return redact.Shortened(report.Printable(text), most)
}
