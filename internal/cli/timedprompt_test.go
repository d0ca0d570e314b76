package cli

import (
	"io"
	"strings"
	"testing"
	"time"
)

func TestCountDown(t *testing.T) {
	// A dot is an interval without a key, and five make the second that the countdown has.
	for keys, want := range map[string]promptAnswer{
		".....n\r": noAnswer, "....n\r": answerNo, "y\r": answerYes, "YES\n": answerYes, "yo\r": answerNo, "n\x7f\x7fy\r": answerYes,
		" ..........y\r": answerYes, "\r..........y\r": answerYes, "\r\r": answerNo, "y": answerNo, "y\x04\r": answerNo,
		"\x03": answerInterrupt, "\x04.....n\r": noAnswer, "": noAnswer,
	} {
		input := strings.NewReader(keys)
		got := countDown(io.Discard, shellQuestion, time.Second, func() (byte, error) {
			key, err := input.ReadByte()
			if key == '.' {
				return 0, errNoKey
			}
			return key, err
		})
		if got != want {
			t.Errorf("%q: got %d, want %d", keys, got, want)
		}
	}
}
