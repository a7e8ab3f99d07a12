package registrytest

import (
	"encoding/json"
	"net/http"
	"regexp"
	"strings"
)

const consulNode = "agent" // the name of the only node in the catalog

// consulRule matches a rule of a policy that is written in one line.
var consulRule = regexp.MustCompile(`(service|node|key)(_prefix)? "([^"]*)" \{ policy = "(read|write)" \}`)

func (c *Consul) createPolicy(w http.ResponseWriter, r *http.Request) {
	var policy struct{ Name, Rules string }
	if err := json.NewDecoder(r.Body).Decode(&policy); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.policies[policy.Name] = policy.Rules
	_ = json.NewEncoder(w).Encode(policy)
}

func (c *Consul) createToken(w http.ResponseWriter, r *http.Request) {
	var token struct{ Policies []struct{ Name string } }
	if err := json.NewDecoder(r.Body).Decode(&token); err != nil || len(token.Policies) != 1 {
		http.Error(w, "a token needs one policy", http.StatusBadRequest)
		return
	}
	_ = json.NewEncoder(w).Encode(map[string]string{"SecretID": token.Policies[0].Name})
}

// allows reports whether the token of a request has a right. The caller holds mu.
func (c *Consul) allows(r *http.Request, resource, name, right string) bool {
	token := r.Header.Get("X-Consul-Token")
	if c.Token == "" || token == c.Token {
		return true
	}
	for _, rule := range consulRule.FindAllStringSubmatch(c.policies[token], -1) {
		covers := name == rule[3] || rule[2] != "" && strings.HasPrefix(name, rule[3])
		if rule[1] == resource && covers && (rule[4] == right || rule[4] == "write") {
			return true
		}
	}
	return false
}

// refuses answers a request whose token lacks a right. The caller holds mu.
func (c *Consul) refuses(w http.ResponseWriter, r *http.Request, resource, name, right string) bool {
	if c.allows(r, resource, name, right) {
		return false
	}
	http.Error(w, "Permission denied", http.StatusForbidden)
	return true
}
