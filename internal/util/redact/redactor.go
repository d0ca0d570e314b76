package redact

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Redactor takes secrets out of texts: the ones it was given, in any form that they may have
// been written in, passwords and tokens in URLs, and private keys. The zero value knows only the last two. Several
// goroutines may use it.
//
// It looks for pieces of secrets, and from each one that it finds it goes on in both directions. So it also finds a
// part of a long secret, such as one line. To find the pieces, it compares four letters or digits at each place of
// a text, since nothing escapes these: the time does not depend on the number of secrets.
type Redactor struct {
	// latest has the last piece for each hash of an anchor, counted from 1, and at 0 the last without an anchor. Each leads to the one before it.
	pieces []entry
	latest []int32
	// begins and ends are the texts of pieces by their first and their last letters.
	begins, ends map[string][]form
}

// longEnough is how many bytes a secret needs to be replaced wherever it stands. A shorter one
// is replaced only where it is a whole word: a text full of marks would be useless, and would
// tell which letters the secret has.
const longEnough = 4

// mostAlike is how many pieces with the same content there are. What surrounds each is another part of a secret, perhaps.
const mostAlike = 8

// NewRedactor makes a redactor that knows these secrets. Secrets without text don't count.
func NewRedactor(secrets ...Secret) Redactor {
	r := Redactor{latest: make([]int32, 1<<hashBits), begins: map[string][]form{}, ends: map[string][]form{}}
	for _, s := range secrets {
		texts := []string{s.Reveal()}
		if len(s.Reveal()) >= largeText || isLargeBinary(s.Reveal()) {
			texts = r.addLarge(s.Reveal())
		}
		for _, text := range texts {
			for _, p := range allPieces(text) {
				if r.add(p) == 0 {
					r.addEnds(p.text(), p.of.code)
				}
			}
		}
	}
	return r
}

const hashBits = 18

// add adds a piece unless enough are like it, and returns how many are. It looks only at the latest, because many can share an anchor.
func (r *Redactor) add(p piece) (alike int) {
	latest := &r.latest[0]
	if p.anchored == anchorLength {
		latest = &r.latest[hashAt(p.of.text, p.anchor)]
	}
	for i, left := *latest, 8*mostAlike; i > 0 && left > 0; i, left = r.pieces[i-1].earlier, left-1 {
		if e := r.pieces[i-1]; e.piece().text() == p.text() && e.word == p.word && e.of.code == p.of.code {
			alike++
		}
	}
	if alike < mostAlike {
		// #nosec G115 -- a piece is at most longLine bytes long, and memory ends before 2³¹ pieces
		e := entry{p.of, int32(p.from), *latest, uint8(p.to - p.from), uint8(p.anchor - p.from), uint8(p.anchored), p.word}
		r.pieces = append(r.pieces, e)
		*latest = int32(len(r.pieces)) // #nosec G115 -- memory ends before 2³¹ pieces
	}
	return alike
}

// addEnds has the redactor find a piece that was cut off, also where we have quoted it.
func (r *Redactor) addEnds(whole string, code bool) {
	texts := []string{whole, strings.ToValidUTF8(whole, "\uFFFD")}
	if !code && utf8.ValidString(whole) {
		asJSON, _ := json.Marshal(whole)
		for _, quoted := range []string{strconv.Quote(whole), string(asJSON)} {
			texts = append(texts, quoted[1:len(quoted)-1])
		}
	}
	for _, text := range slices.Compact(texts) {
		if n := len(text) - longEnough; n > 0 {
			r.begins[text[:longEnough]] = append(r.begins[text[:longEnough]], form{text: text, code: code})
			r.ends[text[n:]] = append(r.ends[text[n:]], form{text: text, code: code})
		}
	}
}

// hashAt returns the hash of the four bytes at a place. It is never 0.
func hashAt(text string, i int) uint32 {
	number := uint32(text[i]) | uint32(text[i+1])<<8 | uint32(text[i+2])<<16 | uint32(text[i+3])<<24
	return max(1, number*2654435769>>(32-hashBits))
}

// assignment matches the values in a text that are secret by their names, and the passwords in URLs: programs read such
// files, and then print a value alone.
var assignment = regexp.MustCompile(`(?i)(?:pass|secret|token|credential|key)[\w.-]*["']?[ \t]*[:=][ \t]*["']?([^"'\s,;}]{6,})|://[^/\s:@]*:([^/\s@]{4,})@`)

// assigned returns the secrets in a text that has names for them.
func assigned(text string) []string {
	return lists.Map(assignment.FindAllStringSubmatch(text, -1), func(found []string) string { return found[1] + found[2] })
}

// span is a part of a text.
type span struct{ from, to int }

// find returns where secrets stand in a text.
func (r Redactor) find(text string) (found []span) {
	if len(r.pieces) == 0 {
		return nil
	}
	// What is found already is not looked at again: a text may repeat a piece thousands of times, and each piece of a large
	// secret would find all of it. Near the end of a match, another part of the same form may begin.
	hidden, hiddenForm := map[piece]int{}, map[*form]int{}
	add := func(p piece, at int) {
		if at < hidden[p] || at+2*longLine < hiddenForm[p.of] {
			return
		}
		if at, ok := p.find(text, at); ok {
			found = append(found, at)
			hidden[p], hiddenForm[p.of] = at.to, at.to
		}
	}
	for at := 0; at+anchorLength <= len(text); at++ {
		for i := r.latest[hashAt(text, at)]; i > 0; i = r.pieces[i-1].earlier {
			if p := r.pieces[i-1].piece(); strings.HasPrefix(text[at:], p.of.text[p.anchor:p.anchor+anchorLength]) {
				add(p, at)
			}
		}
	}
	mayBeForeign := r.latest[0] > 0 && strings.ContainsFunc(text, func(c rune) bool { return c >= utf8.RuneSelf || strings.ContainsRune(`\%&`, c) })
	for i := r.latest[0]; i > 0; i = r.pieces[i-1].earlier {
		p := r.pieces[i-1].piece()
		if !mayBeForeign && p.from < p.to && p.of.text[p.from] >= utf8.RuneSelf {
			continue // a word in another script would be tried at each place
		}
		anchor := p.of.text[p.anchor : p.anchor+p.anchored]
		for at := 0; at <= len(text); at++ {
			next := strings.Index(text[at:], anchor) // an empty one is everywhere
			if next < 0 {
				break
			}
			at += next
			add(p, at)
		}
	}
	return append(found, r.halves(text)...)
}

// Cut stands where a text was cut off.
const Cut = "…"

// Shortened returns at most so many characters of a text, and marks the cut, so that a [Redactor] finds what is left of a secret.
func Shortened(text string, most int) string {
	for at := range text {
		if most--; most < 0 {
			return text[:at] + Cut
		}
	}
	return text
}

// halves returns where secrets stand that were cut off: each half is too short to be found as a piece. base64 cuts
// its output into lines.
func (r Redactor) halves(text string) (found []span) {
	for at := 0; ; {
		next := strings.Index(text[at:], Cut)
		if next < 0 {
			break
		}
		at += next + len(Cut)
		found = append(append(found, r.firstHalf(text, at-len(Cut), false)...), r.lastHalf(text, at, false)...)
	}
	at := 0
	for line := range strings.Lines(text) {
		from, to := at+len(line)-len(strings.TrimLeft(line, " \t")), at+len(strings.TrimRight(line, "\r\n"))
		found = append(append(found, r.firstHalf(text, to, true)...), r.lastHalf(text, from, true)...)
		at += len(line)
	}
	return found
}

// firstHalf returns the beginning of a piece that ends at a place, if there is one.
func (r Redactor) firstHalf(text string, to int, onlyCode bool) []span {
	for from := max(0, to-longLine); from+longEnough <= to; from++ {
		half := text[from:to]
		if slices.ContainsFunc(r.begins[half[:longEnough]], func(f form) bool { return (f.code || !onlyCode) && strings.HasPrefix(f.text, half) }) {
			return []span{{from, to}}
		}
	}
	return nil
}

// lastHalf returns the end of a piece that begins at a place, if there is one.
func (r Redactor) lastHalf(text string, from int, onlyCode bool) []span {
	longest := longLine
	if !onlyCode {
		longest *= 2 // with escapes
	}
	for to := min(len(text), from+longest); to-longEnough >= from; to-- {
		half := text[from:to]
		if slices.ContainsFunc(r.ends[half[len(half)-longEnough:]], func(f form) bool { return (f.code || !onlyCode) && strings.HasSuffix(f.text, half) }) {
			return []span{{from, to}}
		}
	}
	return nil
}

// colour matches what grep and others put around a word, which may be a part of a secret.
var colour = regexp.MustCompile("\x1b\\[[0-9;]*[mK]")

// Text returns a text without its secrets. One that has a secret loses its colours, too.
func (r Redactor) Text(text string) string {
	if len(r.pieces) > 0 && strings.Contains(text, "\x1b[") {
		if plain := colour.ReplaceAllString(text, ""); len(r.find(plain)) > 0 {
			text = plain
		}
	}
	found := r.find(text)
	if len(found) == 0 {
		return urls(privateKeys(text))
	}
	slices.SortFunc(found, func(a, b span) int { return cmp.Or(a.from-b.from, b.to-a.to) })
	var out strings.Builder
	end := 0
	for _, at := range found {
		if at.from >= end {
			out.WriteString(text[end:at.from] + Mark)
		}
		end = max(end, at.from+len(strings.TrimSuffix(text[at.from:at.to], "\n"))) // the next line stays one of its own
	}
	out.WriteString(text[end:])
	return urls(privateKeys(out.String()))
}

// privateKey matches a key of age, or one in PEM. A header alone hides nothing, so that a host can't hide our words with one.
var privateKey = regexp.MustCompile(`AGE-SECRET-KEY-[A-Z0-9-]{20,}|-----BEGIN [A-Z ]*PRIVATE KEY-----(?:(?:\s|\\[nr])*[A-Za-z0-9+/=]{20,})+` +
	`(?:(?:\s|\\[nr]|[A-Za-z0-9+/=]){0,32}-----END [A-Z ]*PRIVATE KEY-----)?`)

// privateKeys hides those that somebody has pasted in the place of a path, or of anything else that an error quotes.
func privateKeys(text string) string {
	if !strings.Contains(text, "KEY-") {
		return text
	}
	return privateKey.ReplaceAllString(text, Mark)
}

// userinfo matches what stands in front of the host in a URL of the web, parameter a parameter
// whose name says that it is secret. In other URLs, such as ssh:// ones, only the password is.
var (
	userinfo  = regexp.MustCompile(`(https?://)[^/\s"\\@]+@`)
	inLogin   = regexp.MustCompile(`(://[^/\s"\\@:]*:)[^/\s"\\]+@`)
	parameter = regexp.MustCompile(`([?&][A-Za-z0-9_.-]*(?:token|secret|password|apikey|api_key)[A-Za-z0-9_.-]*=)[^&\s"\\#'’]+`)
)

// InURL reports whether a text has a URL that seems to contain a password or a token.
func InURL(text string) bool { return urls(text) != text }

func urls(text string) string {
	if strings.Contains(text, "://") && strings.Contains(text, "@") {
		text = userinfo.ReplaceAllString(text, "${1}"+Mark+"@")
		text = inLogin.ReplaceAllString(text, "${1}"+Mark+"@")
	}
	if strings.ContainsAny(text, "?&") && strings.Contains(text, "=") {
		text = parameter.ReplaceAllString(text, "${1}"+Mark)
	}
	return text
}
