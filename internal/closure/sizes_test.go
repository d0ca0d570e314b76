package closure

import (
	"strings"
	"testing"
)

// A build host names the sizes. A sum that turns negative would fit on every disk.
func TestSizesDoNotOverflow(t *testing.T) {
	for _, sizes := range [][2]string{
		{"9223372036854775808", "1"},
		{"120", "18446744073709551615"},
		{"4611686018427387904", "4611686018427387904"},
		{"1125899906842624", "1"},
	} {
		text := strings.NewReplacer(`"narSize":120`, `"narSize":`+sizes[0], `"narSize":504`, `"narSize":`+sizes[1]).Replace(infoList)
		if paths, err := parsePathInfo(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), "1 PiB") {
			t.Errorf("the sizes %v make %d bytes, with the error %v", sizes, narBytes(paths), err)
		}
	}
}
