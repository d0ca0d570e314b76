package rollout

import (
	"errors"
	"strconv"
	"strings"
)

// Limit is how many nodes may fail: a number, or a percentage of all nodes. The zero value
// means no limit.
type Limit struct {
	// Given is set if there is a limit.
	Given bool
	// Value is the number of nodes or, with Percent, the percentage, 0 to 100.
	Value   int
	Percent bool
}

// exceeded reports whether too many of total nodes have failed.
func (l Limit) exceeded(failed, total int) bool {
	switch {
	case !l.Given:
		return false
	case l.Percent:
		return failed*100 > l.Value*total
	}
	return failed > l.Value
}

// Set implements pflag.Value.
func (l *Limit) Set(text string) error {
	number, percent := strings.CutSuffix(text, "%")
	n, err := strconv.ParseUint(number, 10, 31)
	switch {
	case err != nil:
		return errors.New("write a number of nodes, such as 2, or a percentage of them, such as 10%")
	case percent && n > 100:
		return errors.New("write at most 100%")
	}
	*l = Limit{Given: true, Value: int(n), Percent: percent}
	return nil
}

// UnmarshalJSON reads a number, or a text as [Limit.Set] does.
func (l *Limit) UnmarshalJSON(value []byte) error {
	if string(value) == "null" {
		return nil
	}
	return l.Set(strings.Trim(string(value), `"`))
}

// String implements pflag.Value.
func (l *Limit) String() string {
	switch {
	case !l.Given:
		return ""
	case l.Percent:
		return strconv.Itoa(l.Value) + "%"
	}
	return strconv.Itoa(l.Value)
}

// Type implements pflag.Value.
func (*Limit) Type() string { return "N|P%" }
