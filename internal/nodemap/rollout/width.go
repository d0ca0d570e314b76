package rollout

import (
	"cmp"
	"errors"
	"strconv"
)

// All is the Parallel of a [Policy] that deploys all nodes of a wave at once.
const All = 1 << 30

// Width is the Parallel of a [Policy] as people write it: 0 stands for [All].
type Width int

// Set implements pflag.Value.
func (w *Width) Set(text string) error {
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 {
		return errors.New("write a number of nodes, or 0 for all")
	}
	*w = Width(min(cmp.Or(n, All), All))
	return nil
}

// UnmarshalJSON reads a number.
func (w *Width) UnmarshalJSON(text []byte) error {
	if string(text) == "null" {
		return nil
	}
	return w.Set(string(text))
}

// MarshalJSON writes the number that people wrote.
func (w Width) MarshalJSON() ([]byte, error) { return []byte(w.String()), nil }

// String implements pflag.Value.
func (w Width) String() string {
	if w == All {
		return "0"
	}
	return strconv.Itoa(int(w))
}

// Type implements pflag.Value.
func (*Width) Type() string { return "int" }
