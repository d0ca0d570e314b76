package storepath

import (
	"fmt"
	"strings"
	"testing"
)

func TestSizesOfAClosure(t *testing.T) {
	sizes, err := ParseSizes([]string{"glibc", "empty", "nginx"}, []string{"300", "0", "20"})
	if err != nil {
		t.Fatal(err)
	}
	for paths, want := range map[string]int64{"": 0, "nginx": 20, "glibc empty nginx": 320} {
		if got := sizes.Sum(strings.Fields(paths)); got != want {
			t.Errorf("the sum of %q is %d, want %d", paths, got, want)
		}
	}
}

func TestBadSizes(t *testing.T) {
	for answer, want := range map[string]string{
		"300":                         "1 sizes of 2 paths",
		"300 20 1":                    "3 sizes of 2 paths",
		"300 error:":                  `"nginx": "error:" is not a size`,
		"-1 20":                       `"glibc": "-1" is not a size`,
		fmt.Sprint(LargestClosure, 1): `"nginx": with its 1 bytes`,
	} {
		_, err := ParseSizes([]string{"glibc", "nginx"}, strings.Fields(answer))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got the error %v, want one with %q", answer, err, want)
		}
	}
}
