package ssh

// CompressesScripts asks package remote to compress long scripts. They follow pauses, after which TCP starts slowly again,
// so their length costs round trips. Compression by ssh itself would slow down the copies, which share the connection.
func (c *Connection) CompressesScripts() bool { return true }
