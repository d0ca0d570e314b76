// Package inputtest has the forms in which people save a text, for the tests of all that read one.
package inputtest

import (
	"encoding/binary"
	"strings"
	"unicode/utf16"
)

// UTF16 encodes a text, without a byte order mark of its own.
func UTF16(order binary.AppendByteOrder, text string) string {
	var all []byte
	for _, unit := range utf16.Encode([]rune(text)) {
		all = order.AppendUint16(all, unit)
	}
	return string(all)
}

// Strings are the forms of a text of whole lines that a variable or a string of Nix can hold, by name.
func Strings(clean string) map[string]string {
	windows := strings.ReplaceAll(clean, "\n", "\r\n")
	return map[string]string{
		"clean":            clean,
		"byte order mark":  "\ufeff" + clean,
		"CRLF":             windows,
		"Notepad":          "\ufeff" + strings.TrimSuffix(windows, "\r\n"),
		"no final newline": strings.TrimSuffix(clean, "\n"),
		"blanks":           "  " + strings.ReplaceAll(clean, "\n", " \n\t"),
		"empty lines":      "\n" + clean + "\n",
	}
}

// Files are those forms, and the ones that only a file can hold.
func Files(clean string) map[string]string {
	all := Strings(clean)
	all["UTF-16LE"] = UTF16(binary.LittleEndian, "\ufeff"+all["CRLF"])
	all["UTF-16BE"] = UTF16(binary.BigEndian, "\ufeff"+clean)
	return all
}
