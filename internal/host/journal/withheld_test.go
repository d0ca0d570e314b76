package journal

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// listed is an entry with its time in seconds, and further fields as NAME=VALUE.
func listed(seconds int, fields ...string) map[string]string {
	e := map[string]string{"__REALTIME_TIMESTAMP": strconv.Itoa(seconds * 1e6)}
	for _, field := range fields {
		name, value, _ := strings.Cut(field, "=")
		e[name] = value
	}
	return e
}

func asLine(e map[string]string) []byte {
	line, _ := json.Marshal(e)
	return line
}

func rotationsOf(t *testing.T, answer string, users ...host.Watched) *Rotations {
	t.Helper()
	r, err := ParseRotations(strings.Split(answer, "\n"))
	if err != nil {
		t.Fatal(err)
	}
	r.Users = append(r.Users, users...)
	return r
}

func TestCutoffs(t *testing.T) {
	const answer = "secret 100.0000000000 /run/secrets/shop/token\nsecret 200.5 /run/secrets/mail\nsecret 300 /var/keys/db\n" +
		"secret 400 /run/user/1000/secrets.d\nsecret 350 /run/user/1000/secrets.d\nsystem /nix/store/a"
	const stop, start = "MESSAGE_ID=" + unitStoppedID, "MESSAGE_ID=" + unitStartingID
	for _, tt := range []struct {
		name, user, path, unit string
		jobs                   map[int]string
		want                   int64
	}{
		{"its file", "a.service", "/run/secrets/mail", "a.service", nil, 200},
		{"another unit's file", "b.service", "/run/secrets/mail", "a.service", nil, 0},
		{"the newest in a folder", "a.service", "/run/secrets", "a.service", nil, 200},
		{"a pattern", "a.service", "/run/secrets/shop/*", "a.service", nil, 100},
		{"an instance", "a@.service", "/run/secrets/%i/token", "a@shop.service", nil, 100},
		{"another instance", "a@.service", "/run/secrets/%i/token", "a@blog.service", nil, 0},
		{"a folder for everything", "a.service", "/run", "a.service", nil, 0},
		{"a folder on a disk", "a.service", "/var/keys", "a.service", nil, 0},
		{"the folder of all users", "a.service", "/run/user", "a.service", nil, 0},
		{"Docker, for its container", "docker-shop.service", "/run/secrets/mail", "docker.service", nil, 200},
		{"but not for another service", "a.service", "/run/secrets/mail", "docker.service", nil, 0},
		{"a user's services", "-", "", "user@1000.service", nil, 400},
		{"restarted for it", "a.service", "/var/keys/db", "a.service", map[int]string{10: stop, 11: start, 330: stop, 331: start, 340: stop}, 330},
		{"started with it, and then stopped", "a.service", "/var/keys/db", "a.service", map[int]string{301: start, 330: stop}, 300},
		{"restarted much later", "a.service", "/var/keys/db", "a.service", map[int]string{9000: stop}, 300},
	} {
		r := rotationsOf(t, answer, host.Watched{Unit: tt.user, Path: tt.path})
		for at := range 10000 {
			if id, has := tt.jobs[at]; has {
				r.AddJob(asLine(listed(at+1, "UNIT="+tt.unit, id, fmt.Sprint("_SOURCE_REALTIME_TIMESTAMP=", at*1e6))))
			}
		}
		if got := max(0, r.cutoff(tt.unit).Unix()); got != tt.want {
			t.Errorf("%s: got %d, want %d", tt.name, got, tt.want)
		}
	}
	if _, err := ParseRotations([]string{"secret soon /run/keys/a"}); err == nil {
		t.Error("a secret without a time is accepted")
	}
}

// selects does with an entry what journalctl does with these arguments.
func selects(arguments []string, e map[string]string) bool {
	at, _ := strconv.ParseFloat(e["__REALTIME_TIMESTAMP"], 64)
	hasMatches, isMatched := false, false
	for _, argument := range arguments {
		name, value, _ := strings.Cut(argument, "=")
		limit, _ := strconv.ParseFloat(strings.TrimPrefix(value, "@"), 64)
		switch {
		case name == "--since" && at < limit*1e6, name == "--until" && at > limit*1e6:
			return false
		case name != "+" && !strings.HasPrefix(name, "--"):
			hasMatches, isMatched = true, isMatched || e[name] == value
		}
	}
	return isMatched || !hasMatches
}

// An excerpt has each line once and in order, except for those of a unit from before its secret.
func TestExcerptLacksExactlyTheOldLines(t *testing.T) {
	random := rand.New(rand.NewPCG(1, uint64(tooltest.Seed(t))))
	for range 200 {
		written := map[string]int{"a.service": random.IntN(40), "b.service": random.IntN(40)}
		w := NewWithholding(rotationsOf(t, fmt.Sprintf("secret %d /run/keys/a\nsecret %d /run/keys/b", written["a.service"], written["b.service"]),
			host.Watched{Unit: "a.service", Path: "/run/keys/a"}, host.Watched{Unit: "b.service", Path: "/run/keys/b"}))
		var journal []map[string]string
		var want, got []string
		for at := 5; at < 35; at++ {
			unit := []string{"a.service", "b.service", "c.service"}[random.IntN(3)]
			pid, own := fmt.Sprint("_PID=", 2+random.IntN(3)), fmt.Sprint("_SOURCE_REALTIME_TIMESTAMP=", at)
			e := []map[string]string{
				listed(at, "_SYSTEMD_UNIT="+unit, pid, "_TRANSPORT=stdout"),
				listed(at, "_SYSTEMD_UNIT="+unit, pid, "_TRANSPORT=journal", own),
				listed(at, "_SYSTEMD_UNIT=init.scope", "UNIT="+unit, "_PID=1", "_TRANSPORT=journal", own),
				listed(at, "_SYSTEMD_UNIT=init.scope", "_PID=1", "_TRANSPORT=journal", own),
				listed(at, pid, "_TRANSPORT=journal", own),
				listed(at, "_TRANSPORT=kernel"),
			}[random.IntN(6)]
			journal = append(journal, e)
			w.Add(asLine(e))
			if at >= max(written[e["_SYSTEMD_UNIT"]], written[e["UNIT"]]) {
				want = append(want, fmt.Sprint(e))
			}
		}
		excerpt := w.Excerpt()
		calls := excerpt.Earlier
		if excerpt.HasRest || excerpt.LeftOut == 0 {
			calls = append(calls, excerpt.Rest)
		}
		for _, arguments := range calls {
			for _, e := range journal {
				if selects(arguments, e) {
					got = append(got, fmt.Sprint(e))
				}
			}
		}
		if !slices.Equal(got, want) || excerpt.LeftOut != len(journal)-len(want) {
			t.Fatalf("secrets of %v: %+v prints\n%s\nwant\n%s", written, excerpt, strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}
