package ssh

import (
	"slices"
	"strings"
)

// closed keeps the files that follow it from opening the deployer to a host. With ForwardAgent yes, ssh gives the agent
// to a host that asks, even if no session has offered it (client_request_agent in clientloop.c).
func (t trusted) closed(keepForwards bool) string {
	text := "    ForwardAgent no\n    ForwardX11 no\n    Tunnel no\n"
	if t.kerberos {
		text += "    GSSAPIDelegateCredentials no\n"
	}
	// Forwards add up, and ssh can clear only all of them.
	if !keepForwards {
		text += "    ClearAllForwardings yes\n"
	}
	return text
}

// forwards reports whether a node's option asks for something that ClearAllForwardings would remove.
func forwards(item string) bool {
	item = strings.ToLower(item)
	return item != "tunnel=no" && slices.Contains([]string{"remoteforward", "localforward", "dynamicforward", "tunnel"}, optionKey(item))
}
