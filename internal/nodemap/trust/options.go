package trust

import (
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// ssh pastes hosts and users into shell commands: the one that it makes of ProxyJump, and the operator's own
// ProxyCommand and Match exec. So these forms have nothing that a shell or ssh expands, and no leading dash.
const (
	name = `\w[\w.-]*`
	ipv6 = `[0-9A-Fa-f]*:[0-9A-Fa-f:.]+`
	hop  = `(ssh://)?(` + name + `@)?(` + name + `|\[` + ipv6 + `\])(:\d+)?`
)

func whole(pattern string) *regexp.Regexp { return regexp.MustCompile(`^(` + pattern + `)$`) }

var (
	word       = whole(name)
	address    = whole(name + `|` + ipv6 + `(%` + name + `)?`)
	algorithms = whole(`[\w@.,+^*-]+`)
	off        = whole(`no`)
	// Larger numbers, and 0, take the end from a wait.
	seconds = whole(`[1-9]\d?|1[01]\d|120`)
	times   = whole(`[1-9]|10`)
)

// harmless has the keywords of ssh_config(5) with the values that start no program, name no file, hand nothing to the
// host, leave the check of its key on and let each wait end. Any other option is suspect, also one of a future OpenSSH.
var harmless = map[string]*regexp.Regexp{
	"hostname": whole(name + `|` + ipv6), "port": word, "user": word, "hostkeyalias": word,
	"proxyjump":     whole(hop + `(,` + hop + `)*`),
	"addressfamily": word, "bindaddress": address, "bindinterface": word, "ipqos": whole(`\w+( \w+)?`),
	"connecttimeout": seconds, "connectionattempts": times, "compression": word,
	"serveraliveinterval": seconds, "serveralivecountmax": times, "tcpkeepalive": word,
	"ciphers": algorithms, "macs": algorithms, "kexalgorithms": algorithms,
	"hostkeyalgorithms": algorithms, "pubkeyacceptedalgorithms": algorithms,
	"identitiesonly": whole(`yes`), "preferredauthentications": whole(`publickey`),
	"stricthostkeychecking": whole(`yes|accept-new`),
	"proxycommand":          whole(`none`),
	"forwardagent":          off, "forwardx11": off, "passwordauthentication": off,
}

// running only chooses the word for a suspect option.
var running = []string{"proxycommand", "proxyjump", "knownhostscommand", "pkcs11provider", "smartcarddevice", "securitykeyprovider", "xauthlocation"}

// inShell matches an item that ssh pastes into shell commands, with a character that the shell acts on.
var inShell = regexp.MustCompile("^(?i:hostname|user|hostkeyalias)=.*[`$;|&()<>]")

// ConnectionUses lists the suspect ssh options that the map gives a node.
func ConnectionUses(n nodemap.Node) (all []Use) {
	if !fromMap(n, "ssh.options") {
		return nil
	}
	for _, item := range n.SSH.Options {
		keyword, value, _ := strings.Cut(item, "=")
		if form := harmless[strings.ToLower(keyword)]; form != nil && form.MatchString(value) {
			continue
		}
		kind := Sets
		if slices.Contains(running, strings.ToLower(keyword)) || inShell.MatchString(item) {
			kind = Runs
		}
		all = append(all, Use{kind, optionPlace + keyword, value})
	}
	return all
}

// What Nix gets for an untrusted flake.
var (
	// BuildOptions hold for evaluations, too, which can build.
	BuildOptions = buildOptions(runtime.GOOS)
	// EvalOptions keep the flake's nixConfig from counting, which could allow builtins.exec or name a hook.
	EvalOptions = [][2]string{{"accept-flake-config", "false"}, {"allow-unsafe-native-code-during-evaluation", "false"}, {"pure-eval", "true"}}
	// EvalArgs refuse an input that is not locked, which can be any folder of the deployer.
	EvalArgs = []string{"--no-update-lock-file"}
)

// buildOptions keep a flake's builders from running outside a sandbox. On macOS, Nix's daemon has none by default, and takes
// the request for one only from its trusted users. It takes max-jobs from all, so there only remote builders build, which a
// Linux system needs anyway. See ClientSettings in Nix's libstore/daemon.cc.
func buildOptions(goos string) [][2]string {
	options := [][2]string{{"sandbox", "true"}, {"sandbox-fallback", "false"}}
	if goos == "darwin" {
		options = append(options, [2]string{"max-jobs", "0"})
	}
	return options
}

// forNix matches the variables that Nix, and the git and ssh that it starts, need to work.
var forNix = regexp.MustCompile(`^(PATH|HOME|USER|LOGNAME|TMPDIR|TZ|TERM|LANG|LOCALE_ARCHIVE|SSH_AUTH_SOCK|CURL_CA_BUNDLE|LD_LIBRARY_PATH|` +
	`(NIX|GC|XDG|LC|SSL_CERT)_\w+|GIT_(CONFIG|SSL|EXEC|CEILING)_\w+|(?i:(https?|all|no)_proxy))=`)

// NixEnv is the environment of a Nix that evaluates or builds an untrusted flake. A derivation with a fixed output has the
// network, and gets each variable that its impureEnvVars name.
func NixEnv(env []string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(entry string) bool { return !forNix.MatchString(entry) })
}

// NoMercurial is a configuration that hg can't parse, so that it quotes the line and does nothing. A flake can give hg a
// repository with hooks, and hg starts an ssh of its own.
const NoMercurial = "deploy-ssh fetches nothing with Mercurial for an untrusted flake\n"
