package elevate

import (
	"bytes"
	"io"
	"strings"
	"sync"

	"github.com/charmbracelet/x/ansi"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
)

// sign is what stage.sh prints behind the mark.
type sign string

const (
	// begun: a stage's script runs, on the machine whose id follows. On standard error it prints "greeted" instead.
	// What comes before the first sign of a stream is the login's output.
	begun sign = "begun"
	// listening: the next line of input goes to the program, which may ask for a password.
	listening sign = "listening"
	// wantsPassword: the same for a program that has asked.
	wantsPassword sign = "password"
	// waiting: the program's shell runs, and drops its input up to a line with the mark.
	waiting sign = "waiting"
	// passed and silent end the program's own output, on standard output and on standard error.
	passed sign = "passed"
	silent sign = "silent"
)

// mostWords bounds what a host may print on each stream before root's shell runs.
const mostWords = 64 << 10

// transcript takes what an elevation prints out of a session's output, and passes the rest on.
type transcript struct {
	mark     []byte
	out, err stream
	// news has an element when the host has printed something.
	news chan struct{}

	mu     sync.Mutex
	unread []string
}

// stream is one of the two outputs.
type stream struct {
	*transcript
	to io.Writer
	// end is the sign that ends a stage here, and left is how many of them are still to come.
	end  sign
	left int
	// begun says that the login's output is over.
	begun bool
	// said is the output of the present stage, without signs.
	said  []byte
	total int
}

func newTranscript(mark string, stages int, stdout, stderr io.Writer) *transcript {
	t := &transcript{mark: []byte(mark + " "), news: make(chan struct{}, 1)}
	t.out = stream{transcript: t, to: stdout, end: passed, left: stages}
	t.err = stream{transcript: t, to: stderr, end: silent, left: stages}
	return t
}

func (s *stream) Write(p []byte) (int, error) {
	if s.left == 0 {
		return s.to.Write(p)
	}
	rest := s.take(p)
	select {
	case s.news <- struct{}{}:
	default:
	}
	if s.total += len(p); s.left > 0 && s.total > mostWords {
		return 0, &remote.LimitError{Text: "the host prints more than " + bytesize.Text(mostWords) + " before it runs anything as root"}
	}
	if len(rest) == 0 {
		return len(p), nil
	}
	_, err := s.to.Write(rest)
	return len(p), err
}

// take reads output, and returns the part that is not the elevation's.
func (s *stream) take(p []byte) (rest []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.said = append(s.said, p...)
	for s.left > 0 {
		before, after, _ := bytes.Cut(s.said, s.mark)
		word, after, whole := bytes.Cut(after, []byte("\n"))
		if !whole {
			return rest
		}
		// A login that changes line ends is reported by the reader of the rest.
		found := string(bytes.TrimSuffix(word, []byte("\r")))
		if s == &s.out {
			s.unread = append(s.unread, found)
		}
		if !s.begun {
			s.begun, rest, before = true, append(rest, before...), nil
		}
		if sign(found) == s.end {
			s.left, before = s.left-1, nil
		}
		s.said = append(before, after...)
	}
	rest, s.said = append(rest, s.said...), nil
	return rest
}

// signs returns those that have come since the last call, each with the rest of its line.
func (t *transcript) signs() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	signs := t.unread
	t.unread = nil
	return signs
}

// words are what the program of the present stage has printed.
func (t *transcript) words() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.out.begun && !t.err.begun { // the streams don't arrive in step
		return string(t.out.said)
	}
	return string(t.out.said) + string(t.err.said)
}

// flush passes on what a login has printed that never started a stage. Call it when the session has ended.
func (t *transcript) flush() {
	if !t.out.begun {
		_, _ = t.out.to.Write(t.out.said)
		_, _ = t.err.to.Write(t.err.said)
	}
}

// question returns the unfinished line at the end of a program's output. A program that asks prints one, in any
// language and with any prompt. A change of colour is none: run0 prints one before its question and after a right answer.
func question(words string) string {
	line := words[strings.LastIndexByte(words, '\n')+1:]
	if strings.TrimSpace(ansi.Strip(line)) == "" {
		return ""
	}
	return line
}

// betweenQuestions reports whether output ends with a question that it has had before, and returns what stands
// between the two.
func betweenQuestions(words string) (between string, again bool) {
	last := question(words)
	if last == "" {
		return "", false
	}
	_, between, again = strings.Cut(strings.TrimSuffix(words, last), last)
	return between, again
}
