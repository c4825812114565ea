package program

import brokerfront "github.com/hexrdev/hexrd/broker/front"

type serviceAt struct{ name, host string }

// baseURLs gives each service its own key at the front. All roles get the same one, since they share an environment.
type baseURLs map[serviceAt]brokerfront.BaseURL

// keyFor returns the key in a service's base URL, and records that the service uses the secret at path.
func (urls baseURLs) keyFor(service serviceAt, path string, lasting Lasting) string {
	base, known := urls[service]
	if !known {
		base = brokerfront.BaseURL{Key: lasting.password("base URL " + service.name + " " + service.host), Host: service.host}
	}
	base.Secrets = append(base.Secrets, path)
	urls[service] = base
	return base.Key
}
