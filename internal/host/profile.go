package host

import (
	"errors"
	"slices"
	"strconv"
	"strings"
)

// Profile is a profile beside the NixOS system, as its user sees it.
type Profile struct {
	Name string `json:"name"`
	// Link is its path. It leads to Package, which is the generation with this number; 0 and empty if there is none.
	Link       string `json:"link,omitempty"`
	Generation int    `json:"generation,omitempty"`
	Package    string `json:"package,omitempty"`
	// Running is the generation that home-manager or nix-darwin has activated last, and Starts what it is after an
	// activation of Package. A custom profile has neither.
	Running string `json:"running,omitempty"`
	Starts  string `json:"-"`
	// Specialisation is the name of the one that a home runs, if any. Base is the package that offers it: Package, or an
	// earlier generation if home-manager has pointed the link at the specialisation itself.
	Specialisation string `json:"specialisation,omitempty"`
	Base           string `json:"-"`
	// Deployed is the deploy that brought Package; nil if deploy-ssh did not. RolledBack is the rollback that returned to it, or nil.
	Deployed   *Stamp `json:"deployed,omitempty"`
	RolledBack *Stamp `json:"-"`
	// Unread says why the profile could not be read, such as that its user is missing; empty if it was.
	Unread string `json:"error,omitempty"`
	// OtherScript says that Package is the wanted one, but that another script than the map's has activated it.
	OtherScript bool `json:"-"`
	// Unbegun says that the run which was asked for has certainly not begun.
	Unbegun bool `json:"-"`
	// NoManager says that Package has services for the user's systemd, which doesn't run.
	NoManager bool `json:"-"`
	// Generations and Changes are the oldest first, if the host was asked for them.
	Generations []Generation `json:"-"`
	Changes     []Change     `json:"-"`
	// Run is our last activation, or the one that was asked about; nil without one.
	Run *ProfileRun `json:"-"`
	// Log has further lines of that run's log, and More says that yet more are there.
	Log  []string `json:"-"`
	More bool     `json:"-"`
}

// ProfileRun is the host's record of an activation.
type ProfileRun struct {
	Number int
	// State is that of a [Run], and ID names the deploy.
	State, ID, Package string
	// Status is the exit status of an ended activation, or [Late]. Back is that of the old generation's, or [Removed] if there
	// was none, or empty if the link had not moved.
	Status, Back string
	// Generation is the one that the link led to at the end.
	Generation int
	// Open says that no deploy has seen the steps after it succeed. Since is then the generation before all such runs, if any.
	Open  bool
	Since Generation
	// Broken are the user's services that have failed in an open run.
	Broken []string
	// Process is the id of that which supervises it.
	Process int
}

// Words in the place of an exit status.
const (
	Late    = "late"
	Removed = "removed"
)

// Busy reports whether the run is under way.
func (r *ProfileRun) Busy() bool { return r != nil && r.State == "running" }

// AwaitsSteps reports whether the activation has gone well, but no deploy has seen the steps after it succeed.
func (r *ProfileRun) AwaitsSteps() bool {
	return r != nil && r.Open && r.Status == "0" && len(r.Broken) == 0
}

// Has reports whether the link leads to the package, or to the specialisation of it that is running.
func (p Profile) Has(pkg string) bool { return p.Package == pkg || (p.Base != "" && p.Base == pkg) }

// RunsItsLink reports whether home-manager or nix-darwin last activated the generation that the link leads to, or a
// specialisation of it.
func (p Profile) RunsItsLink() bool {
	return p.Running != "" && (p.Running == p.Starts || p.Specialisation != "")
}

// Unproven reports whether our last activation has left the profile in a state that nobody has seen work.
func (p Profile) Unproven() bool {
	r := p.Run
	switch {
	case r == nil:
		return false
	case r.State != "ended":
		return true
	case r.Generation != p.Generation: // another tool has been here since
		return false
	}
	return r.Open || r.Status != "0" && r.Back != "0" && r.Back != Removed
}

// ProfileNamed returns one of [State.Profiles]; an unread one if the host was not asked for it.
func (s State) ProfileNamed(name string) Profile {
	if i := slices.IndexFunc(s.Profiles, func(p Profile) bool { return p.Name == name }); i >= 0 {
		return s.Profiles[i]
	}
	return Profile{Name: name, Unread: unanswered}
}

const unanswered = "the host did not report on it"

func parseProfileName(h *Host, name string) error {
	h.Profiles = append(h.Profiles, Profile{Name: name, Unread: unanswered})
	return nil
}

// parseOfProfile reads a line about the profile that was named last. Its user has written that, and must not be able to
// make the whole host unreadable. So what is no fact counts as the words of an error.
func parseOfProfile(h *Host, line string) error {
	if len(h.Profiles) == 0 {
		return errors.New("belongs to no profile")
	}
	p := &h.Profiles[len(h.Profiles)-1]
	if name, value, _ := strings.Cut(line, " "); !p.parse(name, value) && p.Unread != "" && line != "" {
		p.Unread = line
	}
	return nil
}

func (p *Profile) parse(name, value string) (ok bool) {
	part := append(strings.SplitN(value, " ", 4), "", "", "")
	number, err := strconv.ParseUint(part[0], 10, 31)
	switch numbered := err == nil; {
	case name == "read":
		p.Unread = ""
	case name == "log":
		p.Log = append(p.Log, value)
	case name == "more":
		p.More = true
	case name == "no-manager":
		p.NoManager = true
	case name == "link" && strings.HasPrefix(value, "/"):
		p.Link = value
	case name == "holds" && numbered && plain.MatchString(part[1]):
		p.Generation, p.Package = int(number), part[1]
	case name == "running" && plain.MatchString(value):
		p.Running = value
	case name == "starts" && plain.MatchString(value):
		p.Starts = value
	case name == "specialisation" && plain.MatchString(part[0]) && part[1] != "":
		p.Base, p.Specialisation = part[0], PlainName(strings.TrimPrefix(value, part[0]+" "))
	case name == "stamp":
		p.Deployed = parseStamp(value)
	case name == "rollback":
		p.RolledBack = parseStamp(value)
	case name == "past" && numbered && plain.MatchString(part[2]):
		var list Host
		if parseGeneration(&list, strings.Join(part[:3], " ")+" ") == nil {
			list.Generations[0].Details.Deployed = parseStamp(part[3])
			p.Generations = append(p.Generations, list.Generations...)
		}
	case name == "change":
		if c, readable := parseChange(value); readable {
			p.Changes = append(p.Changes, c)
		}
	case name == "run" && numbered && plain.MatchString(part[3]):
		p.Run = &ProfileRun{Number: int(number), State: part[1], ID: PlainName(part[2]), Package: part[3]}
		if p.Run.State == "ended" {
			p.Run.State = "cut" // until a readable result follows
		}
	case name == "result" && numbered && part[2] != "" && p.Run != nil:
		p.Run.State = "ended"
		p.Run.Generation, p.Run.Status, p.Run.Back = int(number), PlainName(part[1]), PlainName(strings.Trim(part[2], "-"))
	case name == "open" && p.Run != nil:
		if p.Run.Open = true; numbered && plain.MatchString(part[1]) {
			p.Run.Since = Generation{Number: int(number), System: part[1]}
		}
	case name == "broken" && p.Run != nil:
		p.Run.Broken = append(p.Run.Broken, value)
	case name == "process" && numbered && p.Run != nil:
		p.Run.Process = int(number)
	case name == "other-script":
		p.OtherScript = true
	case name == "unbegun":
		p.Unbegun = true
	default:
		return false
	}
	return true
}
