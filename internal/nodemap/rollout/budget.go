package rollout

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Budget says, by tag, how many nodes with that tag may be unavailable at once.
type Budget map[string]Share

// Share is a number of nodes or a percentage of them, and more than zero.
type Share Limit

// Of returns the number for a tag that has total nodes. A percentage is rounded down, but allows at least one node.
func (s Share) Of(total int) int {
	if s.Percent {
		return max(1, s.Value*total/100)
	}
	return s.Value
}

// String is the share as people write it.
func (s Share) String() string { return (*Limit)(&s).String() }

func parseShare(text string) (Share, error) {
	var limit Limit
	if err := limit.Set(text); err != nil {
		return Share{}, err
	}
	if limit.Value == 0 {
		return Share{}, errors.New("write at least 1 or 1%, or no node could ever be deployed")
	}
	return Share(limit), nil
}

// UnmarshalJSON reads a number, or a string such as "25%".
func (s *Share) UnmarshalJSON(value []byte) (err error) {
	*s, err = parseShare(strings.Trim(string(value), `"`))
	return err
}

// MarshalJSON writes what [Share.UnmarshalJSON] reads.
func (s Share) MarshalJSON() ([]byte, error) {
	if s.Percent {
		return []byte(strconv.Quote(s.String())), nil
	}
	return []byte(s.String()), nil
}

// Set implements pflag.Value. It adds limits such as "db=1,web=25%".
func (b *Budget) Set(text string) error {
	for item := range strings.SplitSeq(text, ",") {
		tag, value, hasValue := strings.Cut(strings.TrimSpace(item), "=")
		tag = strings.TrimPrefix(tag, "@") // as in a selection
		if !hasValue || tag == "" {
			return errors.New("write a tag and its limit, such as db=1 or web=25%")
		}
		share, err := parseShare(value)
		if err != nil {
			return err
		}
		*b = Budget{tag: share}.Over(*b)
	}
	return nil
}

// String implements pflag.Value.
func (b Budget) String() string {
	var items []string
	for _, tag := range b.Tags() {
		items = append(items, fmt.Sprintf("%s=%v", tag, b[tag]))
	}
	return strings.Join(items, ",")
}

// Type implements pflag.Value.
func (Budget) Type() string { return "TAG=N|P%" }

// Tags returns those that have a limit, sorted.
func (b Budget) Tags() []string { return slices.Sorted(maps.Keys(b)) }

// Limited returns those of a node's tags that have a limit, sorted.
func (b Budget) Limited(tags []string) []string {
	return slices.DeleteFunc(b.Tags(), func(tag string) bool { return !slices.Contains(tags, tag) })
}

// Over returns b, with the limits of below for the tags that it lacks.
func (b Budget) Over(below Budget) Budget {
	all := Budget{}
	maps.Copy(all, below)
	maps.Copy(all, b)
	return all
}
