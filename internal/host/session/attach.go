package session

// AttachArgs returns the arguments of an ssh that opens an interactive session on the present connection; nil if the host
// is not reached over SSH.
func (s *Session) AttachArgs(command string, tty bool) []string {
	if c := s.connection.Load(); c != nil {
		return c.AttachArgs(command, tty)
	}
	return nil
}
