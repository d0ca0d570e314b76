package ssh

import "slices"

// closed keeps the user's own files from opening the deployer to hosts, jump hosts included. With ForwardAgent yes,
// ssh gives the agent to a host that asks, even if no session has offered it (client_request_agent in clientloop.c).
func closed(s Settings) string {
	text := "    ForwardAgent no\n    ForwardX11 no\n    Tunnel no\n"
	// Forwards add up, and ssh can clear only all of them. The cache's comes later, over the control socket.
	own := func(keyword string) bool { return hasOption(s, keyword) }
	if !slices.ContainsFunc([]string{"RemoteForward", "LocalForward", "DynamicForward", "Tunnel"}, own) {
		text += "    ClearAllForwardings yes\n"
	}
	return text
}
