package closure

import "testing"

func TestParseCompression(t *testing.T) {
	for text, want := range map[string]string{
		"none": "none", "zstd": DefaultCompression.String(), "zstd:1": "zstd:1", "zstd:19": "zstd:19",
		"zstd:0": "", "zstd:20": "", "zstd:": "", "zstd:x": "", "gzip": "", "": "", "none:1": "",
	} {
		got, err := ParseCompression(text)
		if (err == nil) != (want != "") || err == nil && got.String() != want {
			t.Errorf("ParseCompression(%q) = %v, %v; want %q", text, got, err, want)
		}
	}
}
