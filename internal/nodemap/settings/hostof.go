package settings

// HostOf returns the name or address in a destination such as USER@HOST; empty if the destination is invalid.
func HostOf(destination string) string {
	d, err := parseDestination(destination)
	if err != nil {
		return ""
	}
	return unbracket(d.host)
}
