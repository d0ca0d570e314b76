package ssh

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// userConfig is how the user's own ssh is configured for a host, without our values.
type userConfig struct {
	// user and global are the known_hosts files that it reads.
	userFiles, globalFiles []string
	// namedGlobal are the global ones that plain ssh would read with the node's options and the operator's configuration.
	namedGlobal []string
	// revoking has these files, and those that the operator's client configuration has replaced.
	revoking []string
	// revocationList is its RevokedHostKeys.
	revocationList string
	// strict is the setting by which it accepts only known keys; empty when it would accept others
	// or ask. With it these files alone decide, and command, its KnownHostsCommand, which counts as such a setting.
	strict, command string
	// login is the login user; empty when none is set.
	login string
}

// byCommand names the user's own command, as a reason for strictness and as a source of keys.
const byCommand = "KnownHostsCommand"

// nobody is a login user that no file sets.
const nobody = "deploy-ssh-nobody"

// readTwice is a variable that shows among those of SendEnv if ssh has read the files twice, as it does for
// CanonicalizeHostname or Match final. SendEnv collects its values, so no file can hide it.
const readTwice = "DEPLOY_SSH_READ_TWICE"

// userConfigText is a configuration with which ssh reads what it reads without one. The values at
// its end count where no file has one, which tells ssh's defaults from what somebody has written. They
// must wait for the last pass if ssh reads the files twice.
func userConfigText(includes string, twice bool) string {
	last := "Match all"
	if twice {
		last = "Match canonical all"
	}
	return "Match all\n" + includes + last + "\n    StrictHostKeyChecking accept-new\n    User " + nobody +
		"\nMatch canonical all\n    SendEnv " + readTwice + "\n"
}

// login is a host with all that a connection gives it from outside the user's files. Their Match lines, and the tokens in
// the names of known_hosts files, can depend on each part.
type login struct {
	host, user, port, via string
	// canonical, unless empty, is the name that it leads to, by DNS or by a setting outside these files.
	canonical string
	// aliases is whether ssh follows CNAMEs, for which it fails if DNS doesn't know the name.
	aliases bool
}

func loginOf(host, via string, e Effective) login {
	return login{host: host, user: e.Get("user"), port: e.Get("port"), via: via, aliases: e.Given("canonicalizepermittedcnames") != ""}
}

// jump is the line that leads a login through its jump host. Tokens have only the host of that.
func (to login) jump() string {
	if !hostPattern(to.via) {
		return "ProxyJump none\n"
	}
	return "ProxyJump " + Hop{User: nobody, Host: to.via, Port: 22}.String() + "\n"
}

// userConfig asks ssh about a login. If the operator gave a
// client configuration, the known_hosts files that count without it are read, too: no known host
// becomes a new one because of it.
func (cfg configurer) userConfig(ctx context.Context, to login) (userConfig, error) {
	if o, known := cfg.userConfigs[to]; known {
		return o, nil
	}
	o, err := cfg.readUserConfig(ctx, to)
	if err == nil {
		if cfg.userConfigs == nil {
			cfg.userConfigs = map[login]userConfig{}
		}
		cfg.userConfigs[to] = o
	}
	return o, err
}

func (cfg configurer) readUserConfig(ctx context.Context, to login) (o userConfig, err error) {
	c, host := cfg.client, to.host
	r, err := cfg.readings(ctx, to, cfg.files.clientConfig)
	if err != nil {
		return o, err
	}
	o.login = r.user
	o.addFiles(c, r.all)
	for _, e := range r.named {
		o.namedGlobal = lists.Distinct(o.namedGlobal, c.files(e, globalFiles))
	}
	for _, e := range r.all {
		o.strict, o.command = cmp.Or(o.strict, strictness(e)), cmp.Or(o.command, e.Get("knownhostscommand"))
		o.revocationList = cmp.Or(o.revocationList, e.revocationList())
	}
	// An option of the node's wins over the files.
	option := func(keyword string, values ...string) bool {
		return host == cfg.Settings.Host && slices.Contains(values, strings.ToLower(optionValue(cfg.Settings, keyword)))
	}
	if option("KnownHostsCommand", "none") && cfg.Effective.Get("knownhostscommand") == "" { // in quotes, it is a command
		o.command = ""
	}
	switch {
	case option("StrictHostKeyChecking", "accept-new", "no", "off", "false"):
		o.strict = ""
	case o.command != "":
		// We can't ask it whether it knows the host, so no key counts as a first one, nor one that was a first one before.
		o.strict = cmp.Or(o.strict, byCommand)
	case cfg.Settings.Check == AcceptNew:
		o.strict = ""
	}
	wider := o
	if cfg.files.clientConfig != "" {
		wider.addFiles(c, cfg.replacedReadings(ctx, to))
	}
	if o.strict == "" {
		o = wider
	}
	o.revoking = slices.Concat(wider.userFiles, wider.globalFiles)
	return o, nil
}

// anyKeyword has ssh pass over keywords that it doesn't know, such as those for another system's ssh.
const anyKeyword = "IgnoreUnknown *"

// replacedReadings are those of the files that the client configuration has replaced. The operator may give one because ssh
// can't read these, or not by an Include, which is stricter about owners. A note says if some remain unread.
func (cfg configurer) replacedReadings(ctx context.Context, to login) []Effective {
	if r, err := cfg.readings(ctx, to, ""); err == nil {
		return r.all
	}
	all, err := cfg.client.askForEachSession(ctx, to.host, "-o", anyKeyword, "-p", cmp.Or(to.port, "22"))
	if err == nil {
		return all
	}
	why, _, _ := strings.Cut(err.Error(), "\n")
	cfg.Notes = lists.Distinct(cfg.Notes, []string{"ssh can't read one of its own configurations, so the known_hosts files named there are ignored: " + strings.TrimSpace(why)})
	// One may be sound.
	own, _ := cfg.readings(ctx, to, quoted(cfg.client.home("~/.ssh/config")))
	system, _ := cfg.readings(ctx, to, cfg.client.system.path)
	return append(own.all, system.all...)
}

// readings are how ssh reads a configuration for a login.
type readings struct {
	// named are with the name, the alias and the route that the login gets from outside. all are also without them.
	all, named []Effective
	// user is the login user that the configuration sets.
	user string
}

// readings asks about the client configuration, or else about ssh's own files.
func (cfg configurer) readings(ctx context.Context, to login, clientConfig string) (readings, error) {
	first := ""
	if clientConfig != cfg.files.clientConfig {
		first = anyKeyword + "\n"
	}
	if to.canonical != "" && to.aliases {
		first += "CanonicalizePermittedCNAMEs none\n"
	}
	ask := func(lines string) ([]Effective, error) {
		all, err := cfg.askUserFiles(ctx, to.host, first+lines, clientConfig)
		if err != nil && strings.Contains(err.Error(), jumpLoop) { // the files give it a route that it doesn't take
			return cfg.askUserFiles(ctx, to.host, first+to.jump()+lines, clientConfig)
		}
		return all, err
	}
	all, err := ask("")
	if err != nil {
		return readings{}, err
	}
	user := all[0].Get("user")
	if user == nobody {
		user = ""
	}
	// The user is named in the file, since ssh takes fewer characters on its command line, and since version 10 expands %.
	lines := ""
	if to.user != "" && to.user != user {
		lines = "User " + quoted(strings.ReplaceAll(to.user, "%", "%%")) + "\n"
	}
	if to.port != "" && to.port != all[0].Get("port") {
		lines += "Port " + to.port + "\n"
	}
	if lines != "" {
		if all, err = ask(lines); err != nil {
			return readings{}, err
		}
	}
	naming := ""
	if to.host == cfg.Settings.Host {
		naming = namingOptions(cfg.Settings)
	}
	if configured, _ := parseJump(all[0].jump(to.host)); hostPattern(to.via) && to.via != lastHop(configured).Host {
		naming += to.jump()
	}
	if to.canonical != "" { // the last line asks for a second pass
		naming, lines = "HostName "+quoted(strings.ReplaceAll(to.canonical, "%", "%%"))+"\nCanonicalizeHostname no\n"+naming, lines+"Match final all\n"
	}
	if naming == "" {
		return readings{all, all, user}, nil
	}
	named, err := ask(naming + lines)
	return readings{append(all, named...), named, user}, err
}

// namingOptions are the lines of a node's options that decide which blocks of a configuration, and which files, apply to it.
func namingOptions(s Settings) (lines string) {
	for _, item := range s.Options {
		if key := strings.ToLower(optionKey(item)); key == "hostname" || key == "hostkeyalias" || key == "tag" || strings.HasPrefix(key, "canonical") {
			lines += item + "\n"
		}
	}
	return lines
}

// askUserFiles returns how ssh reads the user's configuration after these lines.
func (cfg configurer) askUserFiles(ctx context.Context, host, lines, clientConfig string) ([]Effective, error) {
	includes, err := cfg.client.includes(clientConfig)
	if err != nil {
		return nil, err
	}
	ask := func(twice bool) ([]Effective, error) {
		path, err := (&RunDir{Path: cfg.dir}).Write("user", lines+userConfigText(includes, twice))
		if err != nil {
			return nil, err
		}
		return cfg.client.askForEachSession(ctx, host, "-F", path)
	}
	all, err := ask(false)
	if slices.ContainsFunc(all, func(e Effective) bool { return slices.Contains(e["sendenv"], readTwice) }) {
		return ask(true)
	}
	return all, err
}

func (o *userConfig) addFiles(c *Client, all []Effective) {
	for _, e := range all {
		o.userFiles, o.globalFiles = lists.Distinct(o.userFiles, c.files(e, userFiles)), lists.Distinct(o.globalFiles, c.files(e, globalFiles))
	}
}

// askForEachSession returns how ssh reads its configuration for a shell. If that has a "Match sessiontype", which shows only
// in the debug log, it adds the readings for a command and for a connection without a session.
func (c *Client) askForEachSession(ctx context.Context, host string, args ...string) ([]Effective, error) {
	shell, log, err := c.askWithLog(ctx, slices.Concat(args, []string{"-vv", "--", host})...)
	if err != nil {
		_, plain := c.ask(ctx, slices.Concat(args, []string{"--", host})...) // the reason without the log
		return nil, cmp.Or(plain, err)
	}
	all := []Effective{shell}
	if !strings.Contains(strings.ToLower(log), "sessiontype") {
		return all, nil
	}
	for _, session := range [][]string{{"-o", "RemoteCommand=none", "--", host, "true"}, {"-N", "--", host}} {
		e, err := c.ask(ctx, slices.Concat(args, session)...)
		if err != nil {
			return nil, err
		}
		all = append(all, e)
	}
	return all, nil
}

// strictness names the setting by which ssh refuses unknown hosts; empty when it accepts them.
// ssh's default is to ask a person. That counts as refusing only together with BatchMode.
func strictness(e Effective) string {
	switch value := strings.ToLower(e.Get("stricthostkeychecking")); {
	case value == "true" || value == "yes":
		return "StrictHostKeyChecking yes"
	case value == "ask" && e.Get("batchmode") == "yes":
		return "StrictHostKeyChecking ask with BatchMode yes"
	}
	return ""
}
