package danger

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// This file follows the first packet of a connection through a ruleset, as nft(8) describes it.

// nftChains has the statements of each chain of a table.
type nftChains map[string][][]string

var nftToken = regexp.MustCompile(`"[^"\n]*"|#.*|[{};\n]|!=|[^\s{};"#]+`)

// nftStatements splits tokens into statements. What is in braces stays with its statement.
func nftStatements(tokens []string) (all [][]string) {
	var words []string
	depth := 0
	for _, token := range slices.Concat(tokens, []string{"\n"}) {
		switch {
		case token[0] == '#':
			continue
		case token == "{":
			depth++
		case token == "}":
			depth--
		case depth == 0 && (token == "\n" || token == ";"):
			if words != nil {
				all = append(all, words)
			}
			words = nil
			continue
		}
		words = append(words, token)
	}
	return all
}

// nftBlock returns the words before the braces of a statement, and the statements in them.
func nftBlock(words []string) (head []string, body [][]string) {
	open := slices.Index(words, "{")
	if open < 0 || open == len(words)-1 {
		return words, nil
	}
	return words[:open], nftStatements(words[open+1 : len(words)-1])
}

// nftRuleset is a parsed ruleset.
type nftRuleset struct {
	interfacePatterns
	tables    map[string]nftChains
	variables map[string][]string
	// unread are the statements that bring rules from somewhere that we don't read.
	unread []string
	hooks  []nftHook
}

// nftHook is a chain that filters incoming packets. table has the rules of all chains in its table.
type nftHook struct {
	family, chain string
	policy        fates
	table         map[string][]nftRule
}

// nftRule is a parsed rule. verdict has its words from the verdict on; the entries of a vmap have verdicts of their own.
type nftRule struct {
	text       string
	conditions []condition
	verdict    []string
	vmap       []nftRule
}

func (r *nftRuleset) load(text string) {
	for _, words := range nftStatements(nftToken.FindAllString(strings.ReplaceAll(text, "\\\n", " "), -1)) {
		line := strings.Join(words, " ")
		switch head, body := nftBlock(words); words[0] {
		case "table":
			if len(head) == 2 {
				head = []string{"table", "ip", head[1]}
			}
			r.loadTable(strings.Join(head[1:], " "), body)
		case "define":
			r.define(words)
		case "include": // one from the store follows in the text, and NixOS's own only delete the previous rules
			if !storeHash.MatchString(line) && !strings.Contains(line, "deletions") {
				r.skip(words)
			}
		case "flush", "delete", "destroy":
			if line == "flush ruleset" {
				clear(r.tables)
			} else if len(words) > 2 && words[1] == "table" {
				delete(r.tables, strings.Join(words[2:], " "))
			} else {
				r.skip(words)
			}
		case "add", "insert", "replace", "create", "redefine":
			r.skip(words)
		}
	}
}

func (r *nftRuleset) loadTable(name string, body [][]string) {
	if r.tables[name] == nil {
		r.tables[name] = nftChains{}
	}
	for _, words := range body {
		switch head, rules := nftBlock(words); {
		case words[0] == "chain" && len(head) == 2:
			r.tables[name][head[1]] = append(r.tables[name][head[1]], rules...)
		case words[0] == "define":
			r.define(words)
		case words[0] == "include", words[0] == "flags":
			r.skip(words)
		}
	}
}

func (r *nftRuleset) define(words []string) {
	if len(words) > 3 {
		r.variables["$"+words[1]], _ = r.list(words[3:])
	}
}

func (r *nftRuleset) skip(words []string) {
	r.unread = append(r.unread, ruleText(strings.Join(words, " ")))
}

func parseNFTables(text string) nftRuleset {
	r := nftRuleset{tables: map[string]nftChains{}, variables: map[string][]string{}}
	r.load(text)
	for _, name := range slices.Sorted(maps.Keys(r.tables)) {
		family, _, _ := strings.Cut(name, " ")
		table := map[string][]nftRule{}
		for _, chain := range slices.Sorted(maps.Keys(r.tables[name])) {
			hook := nftHook{family: family, chain: chain, policy: accepted, table: table}
			filtersInput := false
			table[chain] = nil
			for _, words := range r.tables[name][chain] {
				switch line := strings.Join(words, " "); {
				case strings.HasPrefix(line, "type filter hook input"):
					filtersInput = true
				case strings.HasPrefix(line, "policy drop"):
					hook.policy = dropped
				case words[0] != "type" && words[0] != "policy":
					table[chain] = append(table[chain], r.parseRule(words))
				}
			}
			if filtersInput {
				r.hooks = append(r.hooks, hook)
			}
		}
	}
	return r
}

// nftWalk is the way of a packet through a ruleset.
type nftWalk struct {
	filtering
	host *Host
}

func (r nftRuleset) filter(h *Host) filtering {
	walk := nftWalk{filtering{unread: slices.Clip(r.unread)}, h}
	for _, hook := range r.hooks {
		if hook.family == "inet" || hook.family == walk.family() {
			ends := walk.chain(hook.table, hook.chain, map[string]fates{})
			walk.blocks = max(walk.blocks, ends.replace(returned, hook.policy).blocks())
		}
	}
	if r.unread != nil {
		walk.blocks = maybe
	}
	return walk.filtering
}

func (w *nftWalk) family() string {
	if w.host.Local.Addr().Is6() {
		return "ip6"
	}
	return "ip"
}

// chain returns what may become of the packet in a chain. known has the chains that were entered before.
func (w *nftWalk) chain(chains map[string][]nftRule, name string, known map[string]fates) fates {
	if _, exists := chains[name]; !exists || known[name] != 0 {
		return cmp.Or(known[name], anyFate)
	}
	known[name] = anyFate
	ends := undecided
	for _, rule := range chains[name] {
		if ends&undecided == 0 {
			break
		}
		matches, verdict := rule.decide(w.host)
		if matches == no || verdict == nil {
			continue
		}
		fate := anyFate
		switch verdict[0] {
		case "accept":
			fate = accepted
		case "drop", "reject":
			fate = dropped
		case "return":
			fate = returned
		case "continue":
			fate = undecided
		case "jump":
			fate = w.chain(chains, wordAt(verdict, 1), known).replace(returned, undecided)
		case "goto":
			fate = w.chain(chains, wordAt(verdict, 1), known)
		default:
			matches = maybe
		}
		ends = w.apply(ends, matches, fate, rule.text)
	}
	known[name] = ends.replace(undecided, returned)
	return known[name]
}

func wordAt(words []string, i int) string {
	if i < len(words) {
		return words[i]
	}
	return ""
}

// decide returns whether a rule matches the packet, and its verdict; nil if it has none.
func (r *nftRule) decide(h *Host) (match, []string) {
	matches := h.meets(r.conditions)
	if matches == no || r.vmap == nil {
		return matches, r.verdict
	}
	best := no
	for _, entry := range r.vmap {
		applies := h.meets(entry.conditions)
		if applies == yes && len(entry.verdict) > 0 {
			return matches, entry.verdict
		}
		best = max(best, applies)
	}
	return min(matches, best), r.verdict
}

func (r *nftRuleset) parseRule(words []string) nftRule {
	rule := nftRule{text: ruleText(strings.Join(words, " "))}
	if slices.Contains(words, "@temp-ports") { // NixOS's set for nixos-firewall-tool, which starts empty
		return rule
	}
	require := func(c condition) { rule.conditions = append(rule.conditions, c) }
	concatenates := slices.Contains(words, ".")
	for len(words) > 0 {
		switch words[0] {
		case "accept", "drop", "reject", "return", "continue", "jump", "goto", "queue", "vmap", "include":
			rule.verdict = words
			return rule
		case "counter", "log", "meta":
			words = words[1:]
			continue
		case "comment", "prefix", "level", "packets", "bytes":
			words = words[min(2, len(words)):]
			continue
		case "{":
			_, words = r.list(words)
			require(always(maybe))
			continue
		}
		test, length := r.selector(words)
		require(hasHeader(words[0], wordAt(words, 1)))
		if test == nil || concatenates {
			require(always(maybe))
			words = words[1:]
			continue
		}
		words = words[length:]
		operator := wordAt(words, 0)
		if operator == "vmap" {
			rule.verdict = words
			rule.vmap = parseVmap(words, test)
			return rule
		}
		if slices.Contains([]string{"!=", "ne", "==", "eq"}, operator) {
			words = words[1:]
		}
		var items []string
		items, words = r.list(words)
		matches := ifLiteral(test, items...)
		if operator == "!=" || operator == "ne" {
			matches = matches.not()
		}
		require(matches)
	}
	return rule
}

// ifLiteral makes a test unsure about sets, variables and operators.
func ifLiteral(test func([]string) condition, items ...string) condition {
	literals := slices.DeleteFunc(slices.Clone(items), func(item string) bool { return strings.ContainsAny(item, "$@&|<>!") || item == "and" })
	matches := test(literals)
	if len(literals) == len(items) {
		return matches
	}
	return func(h *Host) match { return max(maybe, matches(h)) }
}

// hasHeader is no for a field of a header that the packet lacks.
func hasHeader(protocol, field string) condition {
	if !slices.Contains([]string{"saddr", "daddr", "protocol", "nexthdr", "dport", "sport", "type"}, field) {
		return always(yes)
	}
	switch protocol {
	case "ip", "ip6":
		return isIPv6(protocol == "ip6")
	case "tcp", "udp", "icmp", "icmpv6", "igmp", "sctp":
		return protocolIn([]string{protocol})
	}
	return always(yes)
}

// selector returns the test for the expression that the words begin with, and its number of words.
func (r *nftRuleset) selector(words []string) (func([]string) condition, int) {
	switch words[0] {
	case "iif", "iifname":
		return r.interfaceIn, 1
	case "l4proto":
		return protocolIn, 1
	case "nfproto":
		return familyIn, 1
	}
	switch words[0] + " " + wordAt(words, 1) {
	case "tcp dport", "udp dport", "th dport":
		return portIn, 2
	case "ip saddr", "ip6 saddr":
		return sourceIn, 2
	case "ip daddr", "ip6 daddr":
		return destinationIn, 2
	case "ip protocol", "ip6 nexthdr":
		return protocolIn, 2
	case "ct state":
		return stateIn, 2
	}
	return nil, 0
}

// list takes one value, a list with commas or a set in braces from the front of some words.
func (r *nftRuleset) list(words []string) (items, rest []string) {
	for depth := 0; len(words) > 0; {
		word := words[0]
		words = words[1:]
		depth += strings.Count(word, "{") - strings.Count(word, "}")
		for _, item := range strings.FieldsFunc(word, func(r rune) bool { return strings.ContainsRune("{},\"\n", r) }) {
			if defined, ok := r.variables[item]; ok {
				items = append(items, defined...)
			} else {
				items = append(items, item)
			}
		}
		next := wordAt(words, 0)
		continues := strings.HasSuffix(word, ",") || strings.HasPrefix(next, ",") || word == "-" || next == "-"
		if depth <= 0 && !continues {
			break
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(items))), words
}

// parseVmap returns the entries in the words "vmap { KEY : VERDICT, … }"; nil if they have another form.
func parseVmap(words []string, test func([]string) condition) (entries []nftRule) {
	end := slices.Index(words, "}")
	if wordAt(words, 1) != "{" || end < 0 {
		return nil
	}
	for entry := range strings.SplitSeq(strings.Join(words[2:end], " "), ",") {
		if colon := strings.LastIndex(entry, ":"); colon >= 0 {
			key := ifLiteral(test, strings.Trim(entry[:colon], " \n\""))
			entries = append(entries, nftRule{conditions: []condition{key}, verdict: strings.Fields(entry[colon+1:])})
		}
	}
	return entries
}
