package scenario_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/bench/trial"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/bulk"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// withoutServe gives a host a nix-store that refuses --serve.
const withoutServe = `mv /usr/bin/nix-store /usr/bin/nix-store.whole && cat >/usr/bin/nix-store <<'END'
#!/bin/bash
if [ "$1" = --serve ]; then echo "error: unknown flag '$1'" >&2; exit 1; fi
exec -a nix-store nix-store.whole "$@"
END
chmod +x /usr/bin/nix-store
`

// wrapNix has web1 run some bash before one of Nix's programs, until the test ends.
func wrapNix(t *testing.T, w *identities, program, bash string) {
	t.Helper()
	w.write(t, w.web1, "/root/wrapper", "#!/bin/bash\n"+bash+"\nexec -a "+program+" /usr/bin/nix \"$@\"\n", 0o755)
	file := "/usr/bin/" + program
	meanwhile(t, w, w.web1, "mv "+file+" "+file+".kept; mv /root/wrapper "+file, "mv "+file+".kept "+file)
}

// breakStream has web1's daemon fail for a stream, which has a private cache, but work for nix copy.
func breakStream(t *testing.T, w *identities) {
	t.Helper()
	wrapNix(t, w, "nix-daemon", `case $XDG_CACHE_HOME in */deploy-ssh-copy.*) echo 'error: out of luck' >&2; exit 1 ;; esac`)
}

// Copies to a small host, over a poor link, from a poor cache and after a power cut.
func TestCopyHardships(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := copyWorld(t, rig.DefaultSuite())
	for _, tt := range []identityTest{
		{"a link that keeps dropping", weekly(linkKeepsDropping)},
		{"a small host", weekly(smallHost)},
		{"a cache and the stream at once", fetchesMeanwhile},
		{"a cache that stalls", weekly(cacheStalls)},
		{"too little memory for threads", weekly(fewThreads)},
		{"a repair over a link that drops", weekly(repairOverDrops)},
		{"a power cut before a build", powerCutBeforeBuild},
		{"a power cut", powerCutAfterCopy},
	} {
		t.Run(tt.name, func(t *testing.T) { tt.test(t, w) })
	}
}

// blobs makes a closure the one that the map pushed brings to web1.
func (w *identities) blobs(t *testing.T, b bulk.Blobs) string {
	t.Helper()
	toplevel, err := b.Build(t.Context(), w.rig.Deployer)
	if err != nil {
		t.Fatal(err)
	}
	w.write(t, w.rig.Deployer, rigworld.Flake+"/pushed", toplevel, 0o644)
	return toplevel
}

// configureNix adds settings to web1's Nix until the test ends.
func (w *identities) configureNix(t *testing.T, settings string) {
	meanwhile(t, w, w.web1, "cp /etc/nix/nix.conf /root/nix.conf; echo '"+settings+"' >>/etc/nix/nix.conf", "cp /root/nix.conf /etc/nix/nix.conf")
}

// drops is how often pushOverDrops cuts the link.
const drops = 4

// pushOverDrops pushes over a link that is cut whenever bytesPerTry more have crossed it, and returns how many have in all.
func (w *identities) pushOverDrops(t *testing.T, bytesPerTry int64) (outcome, int64) {
	relay, err := w.rig.Relay(t.Context(), w.web1, 22, rig.LinkSpec{BytesPerSecond: 2_000_000})
	if err != nil {
		t.Fatal(err)
	}
	defer relay.Close()
	ctx, ended := context.WithCancel(t.Context())
	var cutting sync.WaitGroup
	cutting.Go(func() {
		for range drops {
			untilSent(ctx, relay, bytesPerTry)
			relay.Cut(false)
		}
	})
	o := w.deploy(t, "pushed", relayed(relay), "--goal push")
	ended()
	cutting.Wait()
	return o, relay.Sent()
}

// A cut may lose the path that was under way, and what a busy host hadn't read yet, which is at most sshd's window.
// Each try gets twice as far as that, so a copy that began again each time would be well over the limit.
func linkKeepsDropping(t *testing.T, w *identities) {
	const (
		pathSize  = 500_000
		sshWindow = 2 << 20
		overhead  = 500_000 // the login, our scripts, SSH's framing and the host's pipes
		lostByCut = pathSize + sshWindow + overhead
	)
	w.blobs(t, bulk.Blobs{Name: "dropped", Paths: 56, Unique: pathSize, Times: 1})
	o, sent := w.pushOverDrops(t, 2*lostByCut)
	o.want(t, "web1", verdict.Staged)
	c := o.streamed(t)
	if limit := c.MissingBytes + drops*lostByCut; c.Tries <= drops || c.NarBytes != c.MissingBytes || sent > limit {
		t.Errorf("counted %+v and %d bytes on the link, want a try after each cut and at most %d bytes", c, sent, limit)
	}
}

func smallHost(t *testing.T, w *identities) {
	w.blobs(t, bulk.Blobs{Name: "large", Paths: 24, Unique: 200_000, Times: 25})
	w.configureNix(t, "max-substitution-jobs = 1")
	relay, err := w.rig.Relay(t.Context(), w.web1, 22, rig.LinkSpec{BytesPerSecond: 2_500_000})
	if err != nil {
		t.Fatal(err)
	}
	defer relay.Close()
	stop := trial.WatchPrivateMemory(t.Context(), w.web1)
	o := w.deploy(t, "pushed", relayed(relay), "--goal push")
	if peak, err := stop(); err != nil || peak == 0 || peak > 40e6 {
		t.Errorf("the host's Nix took %d bytes: %v", peak, err)
	}
	o.want(t, "web1", verdict.Staged)
}

func fewThreads(t *testing.T, w *identities) {
	w.blobs(t, bulk.Blobs{Name: "many", Paths: 60, Unique: 50_000, Times: 1})
	meanwhile(t, w, w.web1, "echo 'root - data 256000' >/etc/security/limits.d/small.conf", "rm /etc/security/limits.d/small.conf")
	o := w.deploy(t, "pushed", "", "--goal push")
	o.want(t, "web1", verdict.Staged)
	o.streamed(t)
}

// The host's cache has one of four paths, and its download goes on only when the other three have arrived.
func fetchesMeanwhile(t *testing.T, w *identities) {
	prepare := func(t *testing.T, name string) {
		toplevel := w.blobs(t, bulk.Blobs{Name: name, Paths: 4, Unique: 1_000_000, Times: 1})
		if err := trial.Transplant(t.Context(), w.rig, toplevel); err != nil {
			t.Fatal(err)
		}
		w.sh(t, w.web1, "nix-store -q --references "+toplevel+" | grep blob >/root/blobs; nix copy --to 'file:///srv/one?compression=none' $(head -n 1 /root/blobs); nix-collect-garbage")
		w.configureNix(t, "substituters = file:///srv/one?trusted=1")
	}
	check := func(t *testing.T, o outcome) {
		o.want(t, "web1", verdict.Staged)
		if c := o.streamed(t); c.FromCaches != 1 || c.FromHere != 4 {
			t.Errorf("counted %+v, want one path from the cache and four from here", c)
		}
	}
	t.Run("side by side", func(t *testing.T) {
		prepare(t, "beside")
		wrapNix(t, w, "nix-store", `[ "$2" != -vv ] || await 'nix-store --check-validity $(tail -n 3 /root/blobs)' || exit`)
		check(t, w.deploy(t, "pushed", "", "--goal push"))
	})
	runWeekly(t, "one session", func(t *testing.T) {
		prepare(t, "in-turn")
		wrapNix(t, w, "nix-store", `[ "$2" != -vv ] || sleep 5`)
		check(t, w.deploy(t, "pushed", options("web1", fmt.Sprint("Port=", w.ownSSHD(t, w.web1, "MaxSessions 1\n"))), "--goal push"))
	})
}

// The first cache stops in the middle of a path. The second one has that path too, but lacks the toplevel.
func cacheStalls(t *testing.T, w *identities) {
	toplevel := w.blobs(t, bulk.Blobs{Name: "cached", Paths: 1, Unique: 3_000_000, Times: 1})
	if err := trial.Transplant(t.Context(), w.rig, toplevel); err != nil {
		t.Fatal(err)
	}
	w.write(t, w.web1, "/root/nginx.conf", `pid /run/cache.pid; events {} http { access_log off; root /srv/cache;
server { listen 127.0.0.1:8000; limit_rate_after 1m; limit_rate 1; } server { listen 127.0.0.1:8001; } }`, 0o644)
	w.sh(t, w.web1, "nix copy --to 'file:///srv/cache?compression=none' /nix/store/*-blob-cached; nix-collect-garbage; nginx -c /root/nginx.conf")
	w.configureNix(t, "max-substitution-jobs = 2\nsubstituters = http://me:hunter2@127.0.0.1:8000?trusted=1&priority=1 http://127.0.0.1:8001?trusted=1&priority=2")
	o := w.deploy(t, "pushed", "", "--goal push --copy-timeout 3m")
	o.want(t, "web1", verdict.Staged)
	o.noted(t, "web1", "http://127.0.0.1:8000 stopped sending")
	if c := o.streamed(t); c.FromCaches != 1 || c.FromHere != 1 {
		t.Errorf("counted %+v, want one path from the second cache and one from here", c)
	}
	if !o.told("nothing has arrived for") || o.told("0 B of 3.0 MB, nothing") || strings.Contains(o.Stdout, "hunter2") {
		t.Errorf("want progress that shows the stall, and no password:\n%s", o.Stdout)
	}
}

// cutPower damages web1's store with a script, and reboots it.
func (w *identities) cutPower(t *testing.T, damage string) {
	t.Helper()
	w.sh(t, w.web1, damage)
	if err := w.web1.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// repaired checks that a push has left an intact closure, and has said that it repaired something.
func (w *identities) repaired(t *testing.T, o outcome) {
	t.Helper()
	if result := o.results["web1"]; !result.Verdict.Good() {
		t.Fatalf("%s: %s", result.Verdict, result.Reason.Whole())
	}
	o.noted(t, "web1", "repaired damaged files")
	w.sh(t, w.web1, "nix-store --verify-path $(nix-store -qR "+o.results["web1"].Toplevel+")")
}

func powerCutAfterCopy(t *testing.T, w *identities) {
	toplevels := map[string]string{}
	for _, name := range []string{"little.0", "new.0", "new.1", "newkernel"} {
		o := w.deploy(t, name, "", "--goal push")
		o.want(t, "web1", verdict.Staged)
		toplevels[name] = o.results["web1"].Toplevel
	}
	// Three of the copies had not reached their toplevels.
	w.cutPower(t, `for top in `+toplevels["little.0"]+" "+toplevels["new.0"]+" "+toplevels["new.1"]+`; do
	touch $top/etc/damage && nix-store --delete $top
done
truncate -s 0 `+toplevels["newkernel"]+"/kernel")

	o := w.deploy(t, "little.0", "", "--goal push")
	w.repaired(t, o)
	o.direct(t)
	w.repaired(t, w.deploy(t, "new.0", "", "--goal push"))
	w.repaired(t, w.deploy(t, "new.1", "", "--goal push --build-on-target"))

	wrapNix(t, w, "nix-daemon", "[ ! -e /root/no-repair ] || exit 1")
	wrapNix(t, w, "nix-store", `[ "$1" != --repair-path ] || exit 1`)
	w.sh(t, w.web1, "touch /root/no-repair")
	w.deploy(t, "newkernel", "", "--goal boot").want(t, "web1", verdict.CopyFailed, "could not be repaired", "linux-6.13.2")
	w.sh(t, w.web1, "test -s /nix/var/nix/profiles/system/kernel && rm /root/no-repair")
	w.repaired(t, w.deploy(t, "newkernel", "", "--goal boot"))
}

func repairOverDrops(t *testing.T, w *identities) {
	toplevel := w.blobs(t, bulk.Blobs{Name: "emptied", Paths: 24, Unique: 500_000, Times: 1})
	w.deploy(t, "pushed", "", "--goal push").want(t, "web1", verdict.Staged)
	w.cutPower(t, "find $(nix-store -qR "+toplevel+" | grep blob-emptied) -type f -exec truncate -s 0 {} +")
	o, _ := w.pushOverDrops(t, 2_800_000)
	w.repaired(t, o)
}

// Each system copies the same input, which is in no system's closure.
func powerCutBeforeBuild(t *testing.T, w *identities) {
	const flags = "--goal push --build-on-target"
	w.deploy(t, "generated.0", "", flags).want(t, "web1", verdict.Staged)
	for _, tt := range []struct{ damaged, next string }{{"greeting", "generated.1"}, {"greeting.drv", "generated.2"}} {
		w.cutPower(t, "truncate -s 0 /nix/store/*-"+tt.damaged)
		o := w.deploy(t, tt.next, "", flags)
		w.repaired(t, o)
		w.sh(t, w.web1, "grep hello "+o.results["web1"].Toplevel+"/etc/generated")
	}
}
