package redact

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// largeBinary is the size from which a binary secret gets fewer pieces. A smaller one may be a key, of which every byte counts.
const largeBinary = 4 << 10

// largeText is that size for any other secret. All pieces of a text take some hundred times its size.
const largeText = 32 << 10

// isLargeBinary reports whether a secret is a file such as a keystore. It goes by the share of control characters, and not by
// UTF-8, so that text in another encoding or with a stray byte stays text.
func isLargeBinary(text string) bool {
	controls := 0
	for _, b := range []byte(text) {
		if b < ' ' && strings.IndexByte("\t\n\v\f\r\x1b", b) < 0 {
			controls++
		}
	}
	return len(text) >= largeBinary && controls > len(text)/50
}

// addLarge adds the pieces of a large secret: those of its base64, and those of its lines and values as they are printed.
// It returns as many of the values as can be treated like secrets of their own.
func (r *Redactor) addLarge(text string) (small []string) {
	r.pieces = slices.Grow(r.pieces, len(text)/2+len(text)/8) // growing step by step would need the space twice
	forms := codes(text)
	var printed, values []string
	if isLargeBinary(text) {
		for _, shown := range besides("", text, strings.ToValidUTF8(text, "\uFFFD"), OneLine(text)) {
			forms = append(forms, newForm(shown, false))
		}
		values = passwordsIn(text)
	} else {
		printed = besides("", append(cleaned(text), text, echo(text))...)
		values = besides(text, valuesIn(text, deepestJSON)...)
		small = []string{text[len(text)-64:]} // for the last line of its base64, which may hold no whole piece
	}
	for _, of := range forms {
		for at := 0; at+pieceLength <= len(of.text); at += pieceLength {
			r.add(newPiece(of, at, at+pieceLength).withAnchor())
		}
	}
	room := largeText
	for _, value := range values {
		if len(value) < room {
			room -= len(value)
			small = append(small, value)
		} else {
			printed = append(printed, value)
		}
	}
	for _, shown := range printed {
		cutLines(shown, func(_ string, parts []piece) {
			for _, p := range parts {
				r.add(p)
			}
		})
	}
	return small
}

// passwordsIn returns the values with telling names in the readable parts of a file, such as an archive or a database.
func passwordsIn(text string) (all []string) {
	isUnreadable := func(r rune) bool { return r < ' ' && r != '\t' || r == utf8.RuneError }
	for part := range strings.FieldsFuncSeq(text, isUnreadable) {
		if strings.ContainsAny(part, ":=") {
			all = append(all, assigned(part)...)
		}
	}
	return all
}
