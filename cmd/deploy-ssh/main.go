// Command deploy-ssh updates NixOS hosts over SSH.
package main

import (
	"context"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/deploy-ssh/deploy-ssh/internal/cli"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func main() {
	// During a copy most memory belongs to encoders, which live long. With the default, the
	// heap would grow to twice that size before Go collects anything.
	debug.SetGCPercent(40)
	// With that setting a small heap would be collected again and again. Memory that nobody touches raises the
	// threshold. In some starts Go fills it with zeros, so its pages are given back, where the system allows that.
	ballast := make([]byte, 24<<20)
	_ = unix.Madvise(ballast, unix.MADV_DONTNEED)
	defer runtime.KeepAlive(ballast)
	// A deploy must not stop half-way because nobody reads its output. Use Notify, because
	// children would inherit an ignored signal.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	ctx, cancel := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 2)
	for _, s := range []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP} {
		// Leave signals alone that were ignored at the start, as nohup does it.
		if !signal.Ignored(s) {
			signal.Notify(signals, s)
		}
	}
	go func() {
		<-signals
		cancel()
		// The second signal ends the program and its children at once.
		<-signals
		cli.Abandon()
		os.Exit(verdict.ExitInterrupted)
	}()
	os.Exit(cli.Run(ctx, cli.Process{Args: os.Args[1:], Env: local.WithOwnFolders(os.Environ()), Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr}))
}
