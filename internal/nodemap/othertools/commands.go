package othertools

import (
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
)

// Flags is what flags of ssh mean.
type Flags struct {
	// Options are items of ssh_config, in the order in which they count.
	Options []string
	// User is the first login name, and Config the file of -F.
	User, Config string
	// Ours are those that deploy-ssh decides itself. None of them changes which host or user ssh reaches.
	Ours []string
	// Unknown is the first word that we have no option for.
	Unknown string
}

// The flags of ssh(1) with their keywords. An empty option is one that deploy-ssh decides itself.
var (
	withValue = map[rune]string{
		'B': "BindInterface", 'b': "BindAddress", 'c': "Ciphers", 'I': "PKCS11Provider", 'i': "IdentityFile", 'J': "ProxyJump",
		'l': "User", 'm': "MACs", 'p': "Port", 'P': "Tag", 'S': "ControlPath", 'F': "", 'o': "",
	}
	withoutValue = map[rune]string{
		'4': "AddressFamily=inet", '6': "AddressFamily=inet6", 'A': "ForwardAgent=yes", 'a': "ForwardAgent=no", 'C': "Compression=yes",
		'K': "GSSAPIAuthentication=yes", 'k': "GSSAPIDelegateCredentials=no", 'x': "ForwardX11=no",
		'M': "", 'q': "", 'T': "", 't': "", 'v': "",
	}
	ourKeywords = []string{"batchmode", "controlmaster", "controlpath", "controlpersist", "loglevel", "requesttty"}
)

// ReadFlags reads flags of ssh as getopt does.
func ReadFlags(words []string) (f Flags) {
	for i := 0; i < len(words); i++ {
		word := strings.TrimSpace(words[i])
		letters, isFlag := strings.CutPrefix(word, "-")
		if !isFlag || letters == "" {
			f.Unknown = cmp.Or(f.Unknown, strconv.Quote(word))
			continue
		}
		for at, letter := range letters {
			flag := "-" + string(letter)
			if option, known := withoutValue[letter]; known {
				f.add(flag, option)
				continue
			}
			name, known := withValue[letter]
			value := strings.TrimSpace(letters[at+len(string(letter)):])
			if known && value == "" && i+1 < len(words) {
				i++
				value = strings.TrimSpace(words[i])
			}
			switch {
			case !known || value == "":
				f.Unknown = cmp.Or(f.Unknown, flag)
			case letter == 'F':
				f.Config = value
			case letter == 'o':
				end := strings.IndexAny(value+" ", " \t=")
				f.add("-o "+value[:end], value[:end]+"="+strings.TrimLeft(value[end:], " \t="))
			case letter == 'i' && strings.ContainsAny(value, " \t"):
				f.add(flag, name+`="`+value+`"`)
			default:
				f.add(flag, name+"="+value)
			}
			break
		}
	}
	return f
}

// add adds the option that a flag stands for.
func (f *Flags) add(flag, option string) {
	switch _, value, _ := strings.Cut(option, "="); {
	case option == "" || slices.Contains(ourKeywords, keyword(option)):
		f.Ours = append(f.Ours, flag)
	case keyword(option) == "user":
		f.User = cmp.Or(f.User, value)
	case settings.CheckOption(option) != nil:
		f.Unknown = cmp.Or(f.Unknown, flag)
	default:
		f.Options = append(f.Options, option)
	}
}

func keyword(option string) string {
	name, _, _ := strings.Cut(option, "=")
	return strings.ToLower(name)
}

// harmless are the arguments of each program that change neither who runs the command nor where a password comes from.
var harmless = map[string][]string{
	nodemap.Sudo: {"-H", "-E", "-i", "-n", "-S", "-u", "--set-home", "--preserve-env", "--login", "--non-interactive", "--stdin", "--user", "-p", `""`, `''`, ""},
	nodemap.Doas: {"-n", "-u"},
	nodemap.Run0: {"-u", "--user", "--pipe", "--no-ask-password"},
}

// elevator is the program with which a command makes its arguments run as root; empty if the command does more than that.
func elevator(command []string) string {
	program := path.Base(command[0])
	arguments, known := harmless[program]
	for _, word := range command[1:] {
		known = known && (word == "--" || word == nodemap.Root || slices.Contains(arguments, word))
	}
	if !known {
		return ""
	}
	return program
}
