package sourcecode

import (
	"regexp"
	"slices"
	"strings"

	hexrv1 "github.com/hexrdev/hexrd/api/hexr/v1"
)

// Text is the source of a program's own files.
type Text string

// Read returns the files that a command names, and the project's files that they import.
func Read(command []string) Text { return Text(sourceOf(command)) }

// directClients are the general HTTP clients that ignore HTTPS_PROXY, unless the arguments of a call say otherwise.
var directClients = []struct{ call, unless, advice string }{
	{`aiohttp\.ClientSession\(`, `trust_env\s*=\s*True|proxy\s*=`, "aiohttp ignores --proxy without `ClientSession(trust_env=True)`"},
	{`aiohttp\.request\(`, `proxy\s*=`, "aiohttp.request ignores --proxy without " + proxyArgument},
	{`httpx\.(Async)?HTTPTransport\(`, `proxy\s*=`, "an httpx transport ignores --proxy without " + proxyArgument},
	{`\bHTTPSConnection\(`, "", "http.client ignores --proxy, so use urllib.request"},
	{`urllib3\.(PoolManager|HTTPSConnectionPool|request)\(`, "", "urllib3 ignores --proxy, so use requests"},
	{`trust_env\s*=\s*False`, "", "a client with trust_env=False ignores --proxy, so remove that setting"},
	{`new https\.Agent\(`, "proxyEnv", "an https.Agent ignores --proxy without `proxyEnv: process.env`"},
}

const proxyArgument = "`proxy=os.environ[\"HTTPS_PROXY\"]`"

// DirectClients returns the remedy for each general HTTP client that the program uses without its proxy.
func (t Text) DirectClients() (advice []string) {
	source := qualify(string(t))
	for _, c := range directClients {
		if slices.ContainsFunc(regexp.MustCompile(c.call).FindAllStringIndex(source, maxModules), func(at []int) bool {
			return c.unless == "" || !regexp.MustCompile(c.unless).MatchString(arguments(source[at[1]:]))
		}) {
			advice = append(advice, c.advice)
		}
	}
	return advice
}

// qualify rewrites the calls of names imported from HTTP libraries as MODULE.NAME, since MCP also has a ClientSession.
func qualify(source string) string {
	for _, from := range regexp.MustCompile(`from (aiohttp|httpx|urllib3)[\w.]* import (\([^)]*|.*)`).FindAllStringSubmatch(source, maxModules) {
		for _, name := range regexp.MustCompile(`\w+`).FindAllString(from[2], -1) {
			source = strings.NewReplacer(" "+name+"(", " "+from[1]+"."+name+"(", "="+name+"(", "="+from[1]+"."+name+"(").Replace(source)
		}
	}
	return source
}

// arguments returns the text up to the bracket that closes a call.
func arguments(rest string) string {
	depth := 0
	for i := range rest {
		if depth += nesting[rest[i:i+1]]; depth < 0 {
			return rest[:i]
		}
	}
	return rest
}

// Mentions reports whether the program's own code, and not only a library, may send a key to its targets.
func (t Text) Mentions(variable string, to []*hexrv1.Target) bool {
	has := func(word string) bool { return word != "" && strings.Contains(string(t), word) }
	return has(variable) || has(strings.ToLower(variable)) || slices.ContainsFunc(to, func(t *hexrv1.Target) bool { return has(t.GetHost()) })
}

// nearby is how many bytes apart two arguments of one call may be.
const nearby = 160

// servers returns the hosts of the literal base URLs that the program passes beside a variable.
func (t Text) servers(variable string) (hosts []string) {
	if !t.Mentions(variable, nil) {
		return nil
	}
	baseURL := regexp.MustCompile(`(?:base_url|baseURL|baseUrl|api_base)["']?\s*[=:]\s*f?["'\x60]https?://([\w.-]+)(?::\d+)?[/"'\x60]`)
	for _, at := range baseURL.FindAllStringSubmatchIndex(string(t), maxModules) {
		if t[max(0, at[0]-nearby):min(len(t), at[1]+nearby)].Mentions(variable, nil) {
			hosts = append(hosts, strings.ToLower(string(t[at[2]:at[3]])))
		}
	}
	return hosts
}

// ownCalls returns advice for the requests with hidden keys that the program's own code sends past the broker.
func (t Text) ownCalls(hidden []*hexrv1.SecretInfo, proxy bool) (advice []string) {
	var mentioned []string
	bound := map[string]bool{}
	for _, s := range hidden {
		for _, target := range s.GetBinding().GetTargets() {
			bound[target.GetHost()] = true
		}
	}
	for _, s := range hidden {
		if t.Mentions(s.GetPath(), s.GetBinding().GetTargets()) {
			mentioned = append(mentioned, s.GetPath())
		}
		if others := slices.DeleteFunc(t.servers(s.GetPath()), func(host string) bool { return bound[host] }); len(others) > 0 {
			advice = append(advice, "the program seems to send "+s.GetPath()+" to "+others[0]+", which would get only a placeholder. "+
				"If so, put the key again with `--broker custom --to URL` or `--broker none`")
		}
	}
	if len(mentioned) == 0 {
		return advice
	}
	for _, remedy := range t.DirectClients() {
		if !proxy {
			remedy += ". Also pass --proxy"
		}
		remedy += ". Otherwise it can send only placeholders for " + strings.Join(mentioned, ", ")
		if !strings.Contains(remedy, "trust_env=False") { // such a client ignores the CA variables too
			remedy += orSandbox
		}
		advice = append(advice, remedy)
	}
	return advice
}
