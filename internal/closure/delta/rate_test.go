package delta

import (
	"os"
	"testing"
)

func TestHostsShareARateUntilItIsOld(t *testing.T) {
	s := newStore(t)
	pair := s.pair(t, junk(1, 100<<10), junk(1, 90<<10))
	lost := pair
	lost.Old.StorePath += "-lost"
	if _, err := s.Rate(t.Context(), []Bundle{{lost}}); err == nil {
		t.Error("a base that can't be read has a rate")
	}
	first, err := s.Rate(t.Context(), []Bundle{{pair}})
	if err != nil || first <= 0 {
		t.Fatalf("the rate is %v: %v", first, err)
	}
	if err := os.Remove(s.root + pair.New.StorePath); err != nil {
		t.Fatal(err)
	}
	if again, err := s.Rate(t.Context(), []Bundle{{pair}}); again != 2*first || err != nil {
		t.Errorf("the second call got %v, and the first %v: %v", again, first, err)
	}
	s.timing.at = s.timing.at.Add(-2 * rateAge)
	if _, err := s.Rate(t.Context(), []Bundle{{pair}}); err == nil {
		t.Error("an old rate was not measured again")
	}
}
