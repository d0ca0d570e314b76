// Shop is the service of the data soak. A client sends one order for each connection. The shop stores it durably, and only then
// answers with the folder that has it, the shop's major version, and the system that the host runs.
package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

// store keeps an order, and returns the folder that has it. Without an order, it only checks that it could.
type store func(order string) (folder string, err error)

func main() {
	var b book
	flag.StringVar(&b.folder, "dir", "", "the folder for the orders")
	flag.IntVar(&b.major, "major", 1, "the version of the files")
	flag.BoolVar(&b.linked, "link", false, "write through an absolute link in the folder")
	psql := flag.String("psql", "", "keep the orders in PostgreSQL, with this client")
	port := flag.String("port", "", "the port on the loopback address, unless systemd passes a socket")
	atStop := flag.Bool("at-stop", false, "keep the order until the service is stopped")
	flag.Parse()
	log.SetFlags(0)

	keep := store(b.append)
	if *psql != "" {
		keep = database(*psql).insert
	} else if _, err := keep(""); err != nil {
		log.Fatal(err)
	}
	stopping, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	listener, err := listen(*port)
	if err == nil {
		err = notifyReady()
	}
	if err != nil {
		log.Fatal(err)
	}
	context.AfterFunc(stopping, func() { listener.Close() })
	for {
		client, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			log.Fatal(err)
		}
		if *atStop {
			<-stopping.Done()
		}
		if err := serve(client, keep, b.major); err != nil {
			log.Print(err)
		}
	}
}

func listen(port string) (net.Listener, error) {
	if os.Getenv("LISTEN_FDS") == "1" {
		return net.FileListener(os.NewFile(3, "socket"))
	}
	return net.Listen("tcp4", "127.0.0.1:"+port)
}

// notifyReady is sd_notify(3).
func notifyReady() error {
	systemd, err := net.Dial("unixgram", os.Getenv("NOTIFY_SOCKET"))
	if err != nil {
		return err
	}
	defer systemd.Close()
	_, err = fmt.Fprint(systemd, "READY=1")
	return err
}

func serve(client net.Conn, keep store, major int) error {
	defer client.Close()
	if err := client.SetReadDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return err
	}
	order, err := bufio.NewReader(client).ReadString('\n')
	if err != nil {
		return err
	}
	folder, err := keep(strings.TrimSpace(order))
	if err != nil {
		return err
	}
	system, err := os.ReadFile("/run/current-system/nixos-version")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(client, folder, major, string(system))
	return err
}
