package question

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
)

// native answers a built-in fact on the deployer without a command, in the format of package probe: from here,
// a port and a web address are about the way to them. It is nil for other facts.
func (a *Asker) native(name string, args map[string]string) func(context.Context) said {
	switch name {
	case "port":
		return func(ctx context.Context) said {
			if args["protocol"] != "tcp" {
				return said{err: errors.New("only a program on the host knows whether a udp port is open")}
			}
			connection, err := (&net.Dialer{}).DialContext(ctx, args["protocol"], net.JoinHostPort(a.Node.Host, args["port"]))
			if err != nil {
				return said{output: []byte("open no\x00error " + why(ctx, err) + "\x00")}
			}
			_ = connection.Close()
			return said{output: []byte("open yes\x00")}
		}
	case "url":
		return func(ctx context.Context) said { return get(ctx, args["url"]) }
	}
	return nil
}

// get asks for a web address, as url.sh does. A redirection is an answer.
func get(ctx context.Context, address string) said {
	client := http.Client{
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, MaxResponseHeaderBytes: mostOutput},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return said{err: err}
	}
	response, err := client.Do(request)
	if err != nil {
		return said{output: []byte("status 0\x00error " + why(ctx, err) + "\x00")}
	}
	_ = response.Body.Close()
	return said{output: fmt.Appendf(nil, "status %d\x00", response.StatusCode)}
}

// why is the reason for a missing answer, without the address, which people have before them.
func why(ctx context.Context, err error) string {
	var failed *url.Error
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx).Error()
	case errors.As(err, &failed):
		return failed.Err.Error()
	}
	return err.Error()
}
