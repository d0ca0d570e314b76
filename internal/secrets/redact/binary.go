package redact

import (
	"strings"
	"unicode/utf8"
)

// largeBinary is the size from which a binary secret gets fewer pieces. A smaller one may be a key, of which every byte counts.
const largeBinary = 4 << 10

// binaryStep is the distance between those pieces. Each line of base64, which has 64 or 76 characters, still holds a whole one.
const binaryStep = 64 - pieceLength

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

// binaryPieces are those of such a file as it is, in base64, in a log and in the answer of a check.
func binaryPieces(text string) []piece {
	forms := codes(text)
	for _, shown := range append(besides(text, strings.ToValidUTF8(text, "\uFFFD"), OneLine(text)), text) {
		forms = append(forms, newForm(shown, false))
	}
	all := make([]piece, 0, 8*len(text)/binaryStep) // together, the forms are about eight times as long as the file
	for _, of := range forms {
		for at := 0; at+pieceLength <= len(of.text); at += binaryStep {
			all = append(all, newPiece(of, at, at+pieceLength).withAnchor())
		}
	}
	return all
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
