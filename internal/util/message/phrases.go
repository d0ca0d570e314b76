package message

// These phrases are in notes and errors that travel as plain strings. The code that writes one and the code that looks for it
// both use its constant, so each can be reworded here.
const (
	ProbedAgain         = "probed again"
	Reconnected         = "lost the connection and reconnected"
	ReconnectedInSwitch = "lost the connection during the switch and reconnected"
	SecondAttempt       = "connected on the second attempt"
	SentInFull          = "paths were sent in full instead of as patches"
	NameIsAddress       = "using names as addresses: "
	CopiedAhead         = "the closure was copied before the node's turn"
	Settling            = "waiting for the services to settle"
	TestLogin           = "trying a test login"
	KeyAsPinned         = "as pinned"
	KeyAsSavedIn        = "as saved in "
	KeySavedIn          = ", saved in "
	Activated           = "activated"
	BootsGeneration     = "boots generation "
	HostStopsCommand    = "; the host stops the command"
)
