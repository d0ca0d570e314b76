package scenario_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

// bigBytes is the size of the package big of copyFlake, which doesn't compress. Its patch has 200 kB.
const bigBytes = 2_800_000

// oldBig is the base of that patch, for a shell.
const oldBig = "$(echo /nix/store/*-big-1.0)"

// runVersionZero prepares web1 for patches.
func (w *identities) runVersionZero(t *testing.T) {
	t.Helper()
	if err := w.web1.Install(t.Context(), "zstd"); err != nil {
		t.Fatal(err)
	}
	w.deploy(t, "version.0", "").want(t, "web1", verdict.Switched)
}

// forgetPushed has web1 lack what was only pushed to it.
func (w *identities) forgetPushed(t *testing.T) {
	t.Helper()
	w.sh(t, w.web1, "rm -rf /nix/var/nix/gcroots/deploy-ssh-copy; nix-store --gc")
}

func (w *identities) pushPatches(t *testing.T, settings string, flags ...string) outcome {
	t.Helper()
	return w.deploy(t, "version.1", settings, append(flags, "--goal push --delta always")...)
}

// arrived checks that the closure is whole, that the counts add up and that nothing is left. Each reason must be among
// those for which paths went whole.
func (o outcome) arrived(t *testing.T, w *identities, reasons ...string) report.Copied {
	t.Helper()
	if o.Code != 0 {
		t.Fatalf("exit code %d: %+v\n%s", o.Code, o.results, o.Stderr)
	}
	c := o.streamed(t)
	if c.Patches == nil {
		t.Fatalf("counted %+v, want a word about patches", c)
	}
	t.Logf("%+v %+v", c, *c.Patches)
	sum := c.Patches.Paths
	for _, n := range c.Patches.Whole {
		sum += n
	}
	if sum != c.Missing || c.FromHere+c.FromCaches != c.Missing || c.FromCaches == 0 && c.Tries == 1 && c.NarBytes != c.MissingBytes {
		t.Error("the counts don't add up")
	}
	for _, reason := range reasons {
		if !strings.Contains(fmt.Sprint(c.Patches.Whole), reason) {
			t.Errorf("no path went whole because of %q", reason)
		}
	}
	w.sh(t, w.web1, "nix-store --verify-path $(nix-store -qR "+o.results["web1"].Toplevel+")")
	// A script that has lost its connection ends a little later.
	w.sh(t, w.web1, "await '! ls /nix/var /run | grep -e deploy-ssh-patches -e deploy-ssh-copy'")
	if left := w.sh(t, w.rig.Deployer, "find /tmp /var/tmp -name 'deploy-ssh-patches*'"); left != "" {
		t.Errorf("left on the deployer: %s", left)
	}
	return c
}

// patched checks that all went as patches that can.
func (o outcome) patched(t *testing.T, w *identities) report.Copied {
	t.Helper()
	c := o.arrived(t, w, "no older path", "the content is compressed")
	p := c.Patches
	if len(p.Whole) != 2 || p.NarBytes < bigBytes || p.WholeBytes < bigBytes || p.Bytes > bigBytes/5 || c.WireBytes > bigBytes/2 || c.FromCaches != 0 {
		t.Error("want patches for all that has a base")
	}
	o.noted(t, "web1", "sent "+bytesize.Text(p.Bytes)+" as patches instead of "+bytesize.Text(p.WholeBytes))
	return c
}

// wentWhole checks that the package big came whole from the deployer, for this reason.
func (o outcome) wentWhole(t *testing.T, w *identities, reason string) report.Copied {
	t.Helper()
	c := o.arrived(t, w, reason)
	if c.Patches.NarBytes >= bigBytes || c.Patches.WholeBytes >= bigBytes || c.WireBytes < bigBytes || c.FromCaches != 0 {
		t.Error("want the large path whole, and from here")
	}
	return c
}

// meanwhile runs a script on a host, and another one when the test ends.
func meanwhile(t *testing.T, w *identities, h *rig.Host, do, undo string) {
	t.Helper()
	w.sh(t, h, do)
	t.Cleanup(func() {
		if _, err := h.Sh(context.Background(), undo); err != nil {
			t.Error(err)
		}
	})
}

// wrapZstd has web1 run some shell in the place of each zstd that applies a patch.
func wrapZstd(t *testing.T, w *identities, shell string) {
	t.Helper()
	w.write(t, w.web1, "/root/zstd", "#!/bin/sh\ncase $* in *--patch-from*) "+shell+"; exit ;; esac\nexec zstd.real \"$@\"\n", 0o755)
	meanwhile(t, w, w.web1, "mv /usr/bin/zstd /usr/bin/zstd.real; cp /root/zstd /usr/bin", "mv /usr/bin/zstd.real /usr/bin/zstd")
}

func relayTo(t *testing.T, w *identities, port, bytesPerSecond int) *rig.Relay {
	t.Helper()
	relay, err := w.rig.Relay(t.Context(), w.web1, port, rig.LinkSpec{BytesPerSecond: bytesPerSecond})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = relay.Close() })
	return relay
}

// disturbed runs a deploy, and disturbs it when the relay has sent so many bytes.
func disturbed(t *testing.T, relay *rig.Relay, after int64, disturb func(), deploy func() outcome) outcome {
	ctx, ended := context.WithCancel(t.Context())
	done := make(chan bool)
	go func() {
		defer close(done)
		untilSent(ctx, relay, after)
		disturb()
	}()
	defer func() { ended(); <-done }()
	return deploy()
}

// Patches, and what can happen to them, on one rig. The last test changes the host for good.
func TestCopyPatches(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := copyWorld(t, rig.DefaultSuite())
	w.runVersionZero(t)
	w.sh(t, w.web1, `for user in sudoer trusted; do
  useradd -m -s /bin/bash $user && cp -r /root/.ssh /home/$user && chown -R $user /home/$user/.ssh
done
echo 'sudoer ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/sudoer; chmod 440 /etc/sudoers.d/*
echo 'trusted-users = root trusted' >>/etc/nix/nix.conf
systemd-run --unit=nix-daemon nix-daemon`)
	for _, tt := range []identityTest{
		{"they arrive, without a forward or --serve", func(t *testing.T, w *identities) {
			meanwhile(t, w, w.web1, withoutServe, "mv /usr/bin/nix-store.whole /usr/bin/nix-store")
			w.pushPatches(t, options("web1", fmt.Sprint("Port=", w.ownSSHD(t, w.web1, "DisableForwarding yes\n")))).patched(t, w)
		}},
		{"a cache has a path between two patches", weekly(patchesAroundACachedPath)},
		{"plan", weekly(patchesInAPlan)},
		{"the store of a Mac", weekly(copyWithCaseHack)},
		{"bash, behind the daemon", func(t *testing.T, w *identities) {
			tooltest.Weekly(t)
			meanwhile(t, w, w.web1, "cp -P /bin/sh /root/sh; ln -sf bash /bin/sh", "mv /root/sh /bin/sh")
			port := w.ownSSHD(t, w.web1, "SetEnv NIX_REMOTE=unix:///nix/var/nix/daemon-socket/socket\n")
			w.pushPatches(t, options("web1", fmt.Sprint("Port=", port))).patched(t, w)
		}},
		{"not root", func(t *testing.T, w *identities) {
			tooltest.Weekly(t)
			w.pushPatches(t, settingsOf(map[string]any{"user": "trusted"})).wentWhole(t, w, "only root")
		}},
		{"no zstd", func(t *testing.T, w *identities) {
			tooltest.Weekly(t)
			meanwhile(t, w, w.web1, "mv /usr/bin/zstd /root", "mv /root/zstd /usr/bin")
			w.pushPatches(t, "").wentWhole(t, w, "the host has no zstd")
		}},
		{"little memory", func(t *testing.T, w *identities) {
			tooltest.Weekly(t)
			meanwhile(t, w, w.web1, "echo 'MemAvailable: 4000 kB' >/root/meminfo; mount --bind /root/meminfo /proc/meminfo", "umount -l /proc/meminfo")
			w.pushPatches(t, "").wentWhole(t, w, "too little free memory")
		}},
		{"a corrupt base", func(t *testing.T, w *identities) {
			meanwhile(t, w, w.web1, "cp "+oldBig+"/data /root; printf XXXX | dd of="+oldBig+"/data bs=1 seek=1000 conv=notrunc", "cat /root/data >"+oldBig+"/data")
			w.pushPatches(t, "").wentWhole(t, w, "the host could not apply a patch")
		}},
		{"a wrong byte", func(t *testing.T, w *identities) {
			wrapZstd(t, w, `zstd.real "$@" | perl -0777 -pe 'substr($_, 2000000, 1) ^= "x" if length > 2000000'`)
			if c := w.pushPatches(t, "").wentWhole(t, w, "hash mismatch"); c.Patches.Paths == 0 {
				t.Error("want the other paths as patches")
			}
		}},
		{"a base that is collected", weekly(baseCollected)},
		{"a full disk", weekly(patchesOnAFullDisk)},
		{"cut", weekly(patchesCut)},
		{"frozen", func(t *testing.T, w *identities) {
			tooltest.Weekly(t)
			relay := relayTo(t, w, 22, 2_000_000)
			o := disturbed(t, relay, 150_000, relay.Freeze, func() outcome { return w.pushPatches(t, relayed(relay), "--keepalive-timeout 4s") })
			if c := o.patched(t, w); c.Tries < 2 {
				t.Error("want another try")
			}
		}},
		{"auto, slow link", weekly(patchesOverASlowLink)},
		{"auto, fast link", weekly(noPatchesOverAFastLink)},
		{"the host's cache", weekly(patchesOrTheHostsCache)},
		{"the deployer's bases", basesOfTheDeployer},
		{"another architecture", func(t *testing.T, w *identities) {
			tooltest.Weekly(t)
			meanwhile(t, w, w.web1, "cp /etc/nix/nix.conf /usr/bin/uname /root", "mv /root/nix.conf /etc/nix; mv /root/uname /usr/bin")
			if err := w.web1.PoseAsARM(t.Context()); err != nil {
				t.Fatal(err)
			}
			w.deploy(t, "version.arm", "", "--goal push --delta always --option extra-platforms aarch64-linux").patched(t, w)
		}},
		{"switch", func(t *testing.T, w *identities) {
			for i, settings := range []string{"", settingsOf(map[string]any{"user": "sudoer", "elevate": "sudo"})} {
				o := w.deploy(t, fmt.Sprint("version.", i+1), settings, "--delta always")
				o.want(t, "web1", verdict.Switched)
				o.patched(t, w)
			}
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w.forgetPushed(t)
			tt.test(t, w)
		})
	}
}

func patchesInAPlan(t *testing.T, w *identities) {
	if text := w.program(t, "", "plan .#version.1 --delta always").Stdout; !strings.Contains(text, "kB as patches, and 3.0 MB whole") {
		t.Errorf("the plan doesn't show the estimate:\n%s", text)
	}
	for _, r := range w.program(t, "", "plan .#version.1 --delta always --json").read(t).records {
		if r.Planned == nil || r.Planned.Copy == nil || r.Planned.Copy.Patches == nil {
			continue
		}
		planned, sent := r.Planned.Copy.Patches, w.pushPatches(t, "").patched(t, w).Patches
		if planned.Paths != sent.Paths || planned.Bytes != sent.Bytes || planned.WholeBytes != sent.WholeBytes {
			t.Errorf("planned %+v, and sent %+v", planned, sent)
		}
		return
	}
	t.Error("the plan has no estimate")
}

// The base goes when the deployer has chosen it, just before the host reads it.
func baseCollected(t *testing.T, w *identities) {
	meanwhile(t, w, w.web1, "mkdir /root/collected", "mv /root/collected/* /nix/store")
	wrapNix(t, w, "nix-daemon", "mv /nix/store/*-big-1.0 /root/collected 2>/dev/null")
	w.pushPatches(t, "").wentWhole(t, w, "the host could not apply a patch")
}

func patchesOnAFullDisk(t *testing.T, w *identities) {
	t.Run("before", func(t *testing.T) {
		w.write(t, w.web1, "/root/df", "#!/bin/sh\necho disk 9000 3000 6000 33% /\n", 0o755)
		meanwhile(t, w, w.web1, "mv /usr/bin/df /usr/bin/df.real; cp /root/df /usr/bin", "mv /usr/bin/df.real /usr/bin/df")
		w.pushPatches(t, "").wentWhole(t, w, "no room")
	})
	// The sizes suffice for a part of the old archive, and for all of it.
	for _, size := range []string{"200k", "4m"} {
		t.Run(size, func(t *testing.T) {
			w.forgetPushed(t)
			meanwhile(t, w, w.web1, "mkdir -p /root/var && mount --bind /nix/var/nix /root/var && mount -t tmpfs -o size="+size+" tmpfs /nix/var && mkdir /nix/var/nix && mount --bind /root/var /nix/var/nix",
				"umount -l /nix/var /root/var")
			w.pushPatches(t, "").wentWhole(t, w, "No space left")
		})
	}
}

// The same run goes on with patches, wherever the connection is cut.
func patchesCut(t *testing.T, w *identities) {
	relay := relayTo(t, w, 22, 4_000_000)
	c := w.pushPatches(t, relayed(relay)).patched(t, w)
	total, again := relay.Sent(), 0
	for range 5 {
		w.forgetPushed(t)
		after := total - rand.Int64N(c.WireBytes+20_000)
		t.Logf("cut after %d of %d bytes", after, total)
		o := disturbed(t, relay, after, func() { relay.Cut(false) }, func() outcome { return w.pushPatches(t, relayed(relay)) })
		again += o.patched(t, w).Tries - 1
	}
	if again == 0 {
		t.Error("no cut has hit a copy")
	}
}

// slowLink is in bytes a second.
const slowLink = 400_000

func patchesOverASlowLink(t *testing.T, w *identities) {
	push := func(relay *rig.Relay) outcome { return w.deploy(t, "version.large", relayed(relay), "--goal push") }
	// The connection is lost while it is measured.
	relay := relayTo(t, w, 22, 2*slowLink)
	c := disturbed(t, relay, 250_000, func() { relay.Cut(false) }, func() outcome { return push(relay) }).patched(t, w)
	if c.Patches.LinkRate == 0 {
		t.Error("the link was not measured")
	}
	// The measurement takes the only session for seconds.
	w.forgetPushed(t)
	o := push(relayTo(t, w, w.ownSSHD(t, w.web1, "MaxSessions 1\n"), slowLink/4))
	if o.patched(t, w); o.told("trying again") {
		t.Errorf("one session was not enough:\n%s", o.Stdout)
	}
}

// A busy machine makes any link slow now and then. With one worker, patches pay only below 45 Mbit/s.
func noPatchesOverAFastLink(t *testing.T, w *identities) {
	// With two sessions, the stream finds none while the link is measured.
	for _, sessions := range []string{"10", "2"} {
		relay, err := w.rig.Relay(t.Context(), w.web1, w.ownSSHD(t, w.web1, "MaxSessions "+sessions+"\n"), rig.LinkSpec{Latency: 50 * time.Millisecond})
		if err != nil {
			t.Fatal(err)
		}
		goesWholeAtLast(t, w, "DEPLOY_SSH_NODES='"+relayed(relay)+"'")
		_ = relay.Close()
		w.forgetPushed(t)
	}
}

func goesWholeAtLast(t *testing.T, w *identities, env string) {
	for range 5 {
		o := w.program(t, "GOMAXPROCS=1 "+env, ".#version.large --json --goal push").read(t)
		if o.told("trying again") {
			t.Errorf("the first try failed:\n%s", o.Stdout)
		}
		if c := o.arrived(t, w); c.Patches.Paths == 0 {
			o.wentWhole(t, w, "the link is fast")
			return
		}
		w.forgetPushed(t)
	}
	t.Error("a link without a limit got patches each time")
}

func patchesOrTheHostsCache(t *testing.T, w *identities) {
	d := w.rig.Deployer
	w.build(t, "version.large")
	w.sh(t, d, "nix key generate-secret --key-name a-cache >/root/key && nix store sign --key-file /root/key /nix/store/*-big-1.1")
	cache := w.sh(t, d, "nix copy --to 'file:///root/cache?compression=none' /nix/store/*-big-1.1 && tar -C /root/cache -c .")
	if result, err := w.web1.Run(t.Context(), rig.Cmd{Args: []string{"sh", "-c", "mkdir /srv/cache && tar -C /srv/cache -x"}, Stdin: strings.NewReader(cache)}); err != nil || result.Code != 0 {
		t.Fatal(err, result.Stderr)
	}
	w.write(t, w.web1, "/root/nginx.conf", `pid /run/cache.pid; events {} http { access_log off; root /srv/cache;
server { listen 127.0.0.1:8000; } server { listen 127.0.0.1:8001; limit_rate 300k; } }`, 0o644)
	meanwhile(t, w, w.web1, "nginx -c /root/nginx.conf; cp /etc/nix/nix.conf /root", "mv /root/nix.conf /etc/nix")
	push := func(port int) outcome {
		w.forgetPushed(t)
		w.sh(t, w.web1, fmt.Sprintf("echo 'substituters = http://127.0.0.1:%d?trusted=1' >>/etc/nix/nix.conf", port))
		return w.deploy(t, "version.large", relayed(relayTo(t, w, 22, slowLink/2)), "--goal push")
	}
	if c := push(8000).arrived(t, w, "the host's own caches are faster"); c.FromCaches == 0 || c.WireBytes > bigBytes/10 {
		t.Error("want the large path from the host's cache")
	}
	// This cache names no priority, so Nix would prefer it to one with 0.
	if c := push(8001).arrived(t, w); c.Patches.NarBytes < bigBytes {
		t.Error("want the large path as a patch")
	}
}

// The package only1 has no base. It refers to below, and big refers to it.
func patchesAroundACachedPath(t *testing.T, w *identities) {
	w.pushPatches(t, "")
	w.sh(t, w.web1, "nix copy --to 'file:///srv/between?compression=none' /nix/store/*-only1-1.1")
	w.forgetPushed(t)
	w.configureNix(t, "substituters = file:///srv/between?trusted=1")
	if c := w.pushPatches(t, "").arrived(t, w); c.FromCaches != 1 || len(c.Patches.Whole) != 2 || c.Patches.NarBytes < bigBytes || c.Tries != 1 {
		t.Error("want one path from the cache, and patches for all that has a base")
	}
}

func basesOfTheDeployer(t *testing.T, w *identities) {
	d := w.rig.Deployer
	w.build(t, "version.1")
	base := strings.TrimSpace(w.sh(t, d, "echo "+oldBig))
	w.sh(t, d, "nix key generate-secret --key-name bases >/root/key && nix store sign --key-file /root/key /nix/store/*-big-1.1 && "+
		"nix copy --to 'file:///root/bases?compression=none' "+base)
	remove := "nix-store --delete --ignore-liveness $(nix-store -q --referrers-closure " + base + ")"
	t.Run("missing", func(t *testing.T) {
		w.sh(t, d, remove)
		w.pushPatches(t, "").wentWhole(t, w, "this machine lacks the old path")
	})
	t.Run("another hash", func(t *testing.T) {
		w.forgetPushed(t)
		meanwhile(t, w, d, fmt.Sprintf(`mkdir %[1]s && printf '%[1]s\n\n0\n' | nix-store --register-validity`, base), remove)
		w.pushPatches(t, "").wentWhole(t, w, "a different hash")
	})
	t.Run("fetched", func(t *testing.T) {
		w.forgetPushed(t)
		o := w.pushPatches(t, "", "--option substituters 'file:///root/bases?trusted=1'")
		if c := o.arrived(t, w); c.Patches.NarBytes < bigBytes || !o.told("as bases of patches") {
			t.Errorf("want the large path as a patch, and a word about its base:\n%s", o.Stdout)
		}
	})
	w.build(t, "version.0")
}
