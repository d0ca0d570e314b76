package ssh

import (
	"net/netip"
	"strconv"
	"strings"
)

// isSpellingOf reports whether a host is an unusual way to write an address, such as 10.1 or fd00:0::1. ssh rewrites
// these itself (resolve_addr in ssh.c), so no configuration is involved.
func isSpellingOf(host, address string) bool {
	to, err := netip.ParseAddr(address)
	if err != nil || strings.EqualFold(host, address) {
		return false
	}
	if from, err := netip.ParseAddr(host); err == nil {
		return from == to
	}
	// As in inet_aton(3), each number is one byte, and the last one fills the rest.
	parts := strings.Split(host, ".")
	if len(parts) > 4 {
		return false
	}
	var value uint64
	for i, part := range parts {
		bits := 8
		if i == len(parts)-1 {
			bits = 32 - 8*i
		}
		number, err := strconv.ParseUint(part, 0, bits)
		if err != nil {
			return false
		}
		value = value<<bits | number
	}
	return to == netip.AddrFrom4([4]byte{byte(value >> 24), byte(value >> 16), byte(value >> 8), byte(value)})
}
