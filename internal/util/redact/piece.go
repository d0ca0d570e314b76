package redact

import (
	"encoding/base64"
	"slices"
	"strings"
	"unicode/utf8"
)

const (
	// anchorLength is how many letters and digits a text is searched for.
	anchorLength = 4
	// A text has pieces of pieceLength bytes. Up to longLine it is also a piece as a whole, and in base64 only that.
	longLine, pieceLength = 48, 24
)

// form is a text in which a secret may appear: its own, or one in base64.
type form struct {
	text string
	code bool
	// escapes are the values of [reading.escaped] that make a difference for it.
	escapes []string
}

func newForm(text string, code bool) *form {
	return &form{text, code, slices.DeleteFunc([]string{"", "%", "'", "&"}, func(char string) bool { return !strings.Contains(text, char) })}
}

// piece is the part of a form that has to be found.
type piece struct {
	of       *form
	from, to int
	// anchored letters and digits at anchor stand in each way to write the piece. There may be none.
	anchor, anchored int
	word             bool // it counts only as a whole word
}

// entry is a piece in half the space, because a large secret has half a million.
type entry struct {
	of                       *form
	from, earlier            int32
	length, anchor, anchored uint8
	word                     bool
}

func (e entry) piece() piece {
	return piece{e.of, int(e.from), int(e.from) + int(e.length), int(e.from) + int(e.anchor), int(e.anchored), e.word}
}

func (p piece) text() string { return p.of.text[p.from:p.to] }

// pieces are all pieces of a text, as it is and as encode makes them.
func pieces(text string, encode func(string) []piece) []piece {
	all := encode(text)
	if len(text) <= longLine || !strings.Contains(text, "\n") {
		all = append(all, cut(newForm(text, false), 0, len(text))...)
	}
	if !strings.Contains(text, "\n") {
		return all
	}
	cutLines(text, func(line string, parts []piece) {
		all = append(all, parts...)
		if len(line) < 2*pieceLength { // a longer one has pieces of the whole secret's code
			all = append(all, encode(line)...)
		}
	})
	return all
}

// cutLines makes the pieces of each line, because whoever reads output line by line sees the lines of a key one by one.
func cutLines(text string, take func(line string, parts []piece)) {
	at, whole := 0, newForm(text, false)
	for line := range strings.Lines(text) {
		from := at + len(line) - len(strings.TrimLeft(line, " \t\r\n"))
		at += len(line)
		line = strings.TrimSpace(line)
		if len(line) < longEnough || !strings.ContainsFunc(line, isWord) {
			continue
		}
		parts := cut(whole, from, from+len(line))
		parts[0].word = len(line) < 2*longEnough
		take(line, parts)
	}
}

// cut makes pieces of a part of a form.
func cut(of *form, from, to int) []piece {
	var all []piece
	if to-from <= longLine {
		if all = append(all, newPiece(of, from, to)); to-from <= pieceLength || of.code {
			return all
		}
	}
	survivesEscaping := len(all) > 0
	for at := from; ; at += pieceLength {
		end := min(at+pieceLength, to)
		at = end - pieceLength // the last one overlaps
		p := newPiece(of, at, end)
		survivesEscaping = survivesEscaping || p.anchored == anchorLength
		all = append(all, p.withAnchor())
		if end == to {
			break
		}
	}
	// A text without four letters or digits in a row, such as a Russian passphrase, is found from its beginning on.
	if !survivesEscaping && utf8.ValidString(of.text[from:to]) {
		all = append(all, newPiece(of, from, from+pieceLength))
	}
	return all
}

func newPiece(of *form, from, to int) piece {
	p := piece{of: of, from: from, to: to, anchor: from, word: to-from < longEnough}
	for at := from; at < to && p.anchored < anchorLength; {
		end := at
		for end < to && end-at < anchorLength && letter(of.text[end]) && of.text[end] < utf8.RuneSelf {
			end++
		}
		if end-at > p.anchored {
			p.anchor, p.anchored = at, end-at
		}
		at = max(end, at+1)
	}
	return p
}

// withAnchor anchors a piece of binary data at its first bytes. It is then found as it is, or from a neighbour on.
func (p piece) withAnchor() piece {
	if p.anchored < anchorLength {
		p.anchor, p.anchored = p.from, anchorLength
	}
	return p
}

// encoded returns the pieces of a text in base64.
func encoded(text string) (all []piece) {
	for _, code := range codes(text) {
		all = append(all, cut(code, 0, len(code.text))...)
	}
	return all
}

// codes returns the three forms that a text can have in base64, depending on what precedes it. Its first and last byte share
// a character with what surrounds them.
func codes(text string) (all []*form) {
	for before := range 3 {
		first, last := (before*8+5)/6, (before+len(text))*8/6
		if last-first >= longEnough {
			code := base64.RawStdEncoding.EncodeToString([]byte("xxx"[:before] + text))[first:last]
			all = append(all, newForm(code, true))
		}
	}
	return all
}

// find returns where a form stands in a text whose anchor is at a place, or at least this piece of it.
func (p piece) find(text string, at int) (span, bool) {
	for _, escaped := range p.of.escapes {
		if found, ok := p.findAs(reading{p.of, text, escaped}, at); ok {
			return found, true
		}
	}
	return span{}, false
}

func (p piece) findAs(r reading, at int) (span, bool) {
	from, start := r.back(at, p.anchor, p.from)
	to, end := r.forth(at, p.anchor, p.to)
	if cut := cutAt(r.text, to); cut >= 0 && start == p.from && end < p.to && p.anchored == anchorLength {
		from, _ = r.back(from, start, 0)
		return span{from, cut}, end-p.anchor >= anchorLength
	}
	if start > p.from || end < p.to || from == to {
		return span{}, false
	}
	if p.word && (from > 0 && letter(r.text[from-1]) || to < len(r.text) && letter(r.text[to])) {
		return span{}, false
	}
	from, _ = r.back(from, start, 0)
	to, _ = r.forth(to, end, len(p.of.text))
	if p.of.code {
		if from > 0 && inCode(r.text[from-1]) {
			from--
		}
		if to < len(r.text) && inCode(r.text[to]) {
			to++
		}
	}
	return span{from, to}, true
}

// cutAt returns where [Cut] stands, if a text was cut off at this place or within an escape that begins here; else -1.
func cutAt(text string, at int) int {
	i := strings.Index(text[at:min(len(text), at+longestEscape+len(Cut))], Cut)
	if i < 0 || i > 0 && strings.IndexByte(`\%&`, text[at]) < 0 {
		return -1
	}
	return at + i
}

// forth compares the text from a place on with the form from i on, up to a limit. It returns where both differ.
func (r reading) forth(at, i, limit int) (int, int) {
	for i < limit {
		_, size := utf8.DecodeRuneInString(r.of.text[i:])
		next := r.match(at, r.of.text[i:i+size])
		if next < 0 {
			break
		}
		at, i = next, i+size
	}
	return at, i
}

// back is forth in the other direction.
func (r reading) back(at, i, limit int) (int, int) {
	for i > limit {
		_, size := utf8.DecodeLastRuneInString(r.of.text[:i])
		if r.of.text[i-1] == '\\' {
			at, i = r.beforeBackslashes(at), i-1
			continue
		}
		before := at
		for before >= max(0, at-longestEscape*size) && r.match(before, r.of.text[i-size:i]) != at {
			before--
		}
		if before < max(0, at-longestEscape*size) {
			break
		}
		before = r.beforeBackslashes(before)
		if strings.HasPrefix(r.text[before:], `\`) && strings.HasSuffix(r.text[:before], seamBefore) && !strings.HasSuffix(r.of.text[:i-size], seamBefore) {
			before -= len(seamBefore)
		}
		// A terminal adds it.
		if r.of.text[i-1] == '\n' && strings.HasSuffix(r.text[:before], "\r") && !strings.HasSuffix(r.of.text[:i-1], "\r") {
			before--
		}
		at, i = before, i-size
	}
	return at, i
}

// beforeBackslashes returns where the backslashes begin that end at a place.
func (r reading) beforeBackslashes(at int) int {
	for range mostBackslashes {
		switch {
		case strings.HasSuffix(r.text[:at], `\`):
			at--
		case at >= 3 && percent(r.text, at-3, '\\') == at:
			at -= 3
		default:
			return at
		}
	}
	return at
}

// #nosec G115 -- only ASCII becomes a byte
func isWord(r rune) bool { return r >= utf8.RuneSelf || letter(byte(r)) }

func letter(b byte) bool {
	return 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z' || '0' <= b && b <= '9' || b >= utf8.RuneSelf
}

func inCode(b byte) bool { return b < utf8.RuneSelf && letter(b) || strings.IndexByte("+/-_", b) >= 0 }
