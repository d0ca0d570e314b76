package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// section has the entries that the same nodes have.
type section struct {
	pages   []*page
	entries []*common
	// shares is set if its only node is in other sections, too.
	shares bool
}

// common is an entry with the nodes that have it.
type common struct {
	entry
	pages []int
	// most is the largest count of a tally, whose own is the smallest.
	most int
	diff string
}

// anyNode and anyHost stand for a node's name and its address in what is the same but for them.
const anyNode, anyHost = "<node>", "<host>"

// impersonal replaces the name and the address of the node in a text. Another name that the host has for itself stays, because
// it may be the only sign of a wrong machine.
func (p *page) impersonal(text string) string {
	n := p.node
	switch {
	case n.Host == n.Node || n.Host == n.HostName:
		return replaceWord(text, n.Node, anyNode)
	case len(n.Host) < len(n.Node): // one may be a part of the other
		return replaceWord(replaceWord(text, n.Node, anyNode), n.Host, anyHost)
	}
	return replaceWord(replaceWord(text, n.Host, anyHost), n.Node, anyNode)
}

// replaceWord puts a token wherever a name is not a part of a longer word.
func replaceWord(text, name, token string) string {
	if strings.Contains(anyNode+anyHost, name) {
		return text
	}
	inWord := func(r rune, _ int) bool { return unicode.IsLetter(r) || unicode.IsDigit(r) }
	var b strings.Builder
	for {
		before, after, found := strings.Cut(text, name)
		if b.WriteString(before); !found {
			return b.String()
		}
		if text = after; inWord(utf8.DecodeLastRuneInString(b.String())) || inWord(utf8.DecodeRuneInString(after)) {
			b.WriteString(name)
		} else {
			b.WriteString(token)
		}
	}
}

// sections puts each entry with all nodes that have it: first what most nodes have, then single nodes in their order.
func sections(pages []*page) []*section {
	// keys has the key of each entry, and users the number of nodes with a key.
	keysOf := func(p *page, change func(string) string) []string {
		keys, seen := make([]string, len(p.entries)), map[string]int{}
		for i, e := range p.entries {
			key := e.label + e.remark + "\x00" + change(cmp.Or(e.key, e.text))
			if v := p.node.Verdict; e.kind == detail || v != "" && v != verdict.Updated && v != verdict.Unchanged {
				key = p.node.Node + "\x00" + key
			}
			seen[key]++
			keys[i] = key + "\x00" + strconv.Itoa(seen[key])
		}
		return keys
	}
	exact, loose, users := make([][]string, len(pages)), make([][]string, len(pages)), map[string]int{}
	for i, p := range pages {
		exact[i], loose[i] = keysOf(p, func(s string) string { return s }), keysOf(p, p.impersonal)
		for _, key := range exact[i] {
			users[key]++
		}
	}
	byKey, ofPage := map[string]*common{}, make([][]*common, len(pages))
	for i, p := range pages {
		for k, e := range p.entries {
			key := "exact" + exact[i][k]
			if users[exact[i][k]] == 1 {
				key = "loose" + loose[i][k]
			}
			c := byKey[key]
			switch {
			case c == nil:
				if c = (&common{entry: e}); e.file != nil {
					c.diff = e.file.Unified
				}
				byKey[key], ofPage[i] = c, append(ofPage[i], c)
			case len(c.pages) == 1 && users[exact[i][k]] == 1:
				first := pages[c.pages[0]]
				c.text, c.diff = first.impersonal(c.text), first.impersonal(c.diff)
			}
			c.pages, c.count, c.most = append(c.pages, i), min(c.count, e.count), max(c.most, e.count)
		}
	}
	var all []*section
	byNodes, shares := map[string]*section{}, map[int]bool{}
	for i, p := range pages {
		for _, c := range ofPage[i] {
			key := fmt.Sprint(c.pages)
			if byNodes[key] == nil {
				byNodes[key] = &section{}
				for _, k := range c.pages {
					byNodes[key].pages, shares[k] = append(byNodes[key].pages, pages[k]), shares[k] || len(c.pages) > 1
				}
				all = append(all, byNodes[key])
			}
			byNodes[key].entries = append(byNodes[key].entries, c)
		}
		if own := byNodes[fmt.Sprint([]int{i})]; own != nil {
			own.shares = shares[i]
		} else if !shares[i] {
			all = append(all, &section{pages: []*page{p}})
		}
	}
	slices.SortStableFunc(all, func(a, b *section) int { return len(b.pages) - len(a.pages) })
	return all
}

func (s *section) nodes() []string {
	return lists.Map(s.pages, func(p *page) string { return p.node.Node })
}
