package registrytest

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
)

// Nacos is a fake of a Nacos server: the routes for instances, documents and the login, as its HTTP API documents them.
type Nacos struct {
	Addr     string // host:port
	Password string // of the user nacos; "": requests need none

	mu        sync.Mutex
	old       bool
	instances map[string]nacosInstance // by service, ip and port
	documents map[string]string        // by namespace, group and data id
}

type nacosInstance struct {
	service   string
	IP        string            `json:"ip"`
	Port      string            `json:"port"`
	Healthy   bool              `json:"healthy"`
	Enabled   bool              `json:"enabled"`
	Ephemeral bool              `json:"ephemeral"`
	Metadata  map[string]string `json:"metadata"`
}

const nacosToken = "token-of-nacos"

// StartNacos starts one on loopback. Versions 1 and 2 have version 1 of the API, version 3 has only version 3.
func StartNacos(t testing.TB, version int) *Nacos {
	n := &Nacos{old: version < 3, instances: map[string]nacosInstance{}, documents: map[string]string{}}
	mux := http.NewServeMux()
	instance, list, config, login := "/nacos/v3/client/ns/instance", "/nacos/v3/client/ns/instance/list", "/nacos/v3/client/cs/config", "/nacos/v3/auth/user/login"
	if n.old {
		instance, list, config, login = "/nacos/v1/ns/instance", "/nacos/v1/ns/instance/list", "/nacos/v1/cs/configs", "/nacos/v1/auth/login"
	}
	mux.HandleFunc("POST "+instance, n.allowed(n.register))
	mux.HandleFunc("DELETE "+instance, n.allowed(n.deregister))
	mux.HandleFunc("GET "+list, n.allowed(n.list))
	mux.HandleFunc("GET "+config, n.allowed(n.config))
	mux.HandleFunc("POST "+login, n.login)
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusNotFound)
		_ = json.NewEncoder(w).Encode(map[string]any{"status": 404, "error": "Not Found", "path": r.URL.Path})
	})
	s := httptest.NewServer(mux)
	t.Cleanup(s.Close)
	n.Addr = s.Listener.Addr().String()
	return n
}

func (n *Nacos) allowed(f http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		n.mu.Lock()
		defer n.mu.Unlock()
		if n.Password != "" && r.Header.Get("Authorization") != "Bearer "+nacosToken {
			http.Error(w, `{"message":"user not found!"}`, http.StatusForbidden)
			return
		}
		f(w, r)
	}
}

// answer wraps data as version 3 does.
func (n *Nacos) answer(w http.ResponseWriter, data any) {
	if text, ok := data.(string); ok && n.old {
		_, _ = w.Write([]byte(text))
		return
	}
	if !n.old {
		data = map[string]any{"code": 0, "message": "success", "data": data}
	}
	_ = json.NewEncoder(w).Encode(data)
}

func (n *Nacos) login(w http.ResponseWriter, r *http.Request) {
	if r.FormValue("username") != "nacos" || r.FormValue("password") != n.Password {
		http.Error(w, "unknown user!", http.StatusForbidden)
		return
	}
	_ = json.NewEncoder(w).Encode(map[string]any{"accessToken": nacosToken, "tokenTtl": 18000})
}

func idOf(r *http.Request) string {
	return strings.Join([]string{r.FormValue("namespaceId"), r.FormValue("groupName"), r.FormValue("serviceName"), r.FormValue("ip"), r.FormValue("port")}, "|")
}

func (n *Nacos) register(w http.ResponseWriter, r *http.Request) {
	i := nacosInstance{service: r.FormValue("serviceName"), IP: r.FormValue("ip"), Port: r.FormValue("port"), Healthy: true, Enabled: true, Ephemeral: r.FormValue("ephemeral") == "true"}
	if err := json.Unmarshal([]byte(r.FormValue("metadata")), &i.Metadata); err != nil || i.IP == "" || i.Port == "" || i.service == "" {
		http.Error(w, "invalid parameters", http.StatusBadRequest)
		return
	}
	n.instances[idOf(r)] = i
	n.answer(w, "ok")
}

func (n *Nacos) deregister(w http.ResponseWriter, r *http.Request) {
	delete(n.instances, idOf(r))
	n.answer(w, "ok")
}

func (n *Nacos) list(w http.ResponseWriter, r *http.Request) {
	all := []nacosInstance{}
	for _, i := range n.instances {
		if i.service == r.FormValue("serviceName") {
			all = append(all, i)
		}
	}
	if n.old {
		n.answer(w, map[string]any{"hosts": all})
		return
	}
	n.answer(w, all)
}

func (n *Nacos) config(w http.ResponseWriter, r *http.Request) {
	group, space := r.FormValue("groupName"), r.FormValue("namespaceId")
	if n.old {
		group, space = r.FormValue("group"), r.FormValue("tenant")
	}
	text, ok := n.documents[space+"|"+group+"|"+r.FormValue("dataId")]
	switch {
	case !ok && n.old:
		http.Error(w, "config data not exist", http.StatusNotFound)
	case !ok: // with status 200
		_ = json.NewEncoder(w).Encode(map[string]any{"code": 20004, "message": "resource not found", "data": nil})
	case n.old:
		n.answer(w, text)
	default:
		n.answer(w, map[string]any{"content": text, "contentType": "yaml"})
	}
}

// Publish writes a document in the group DEFAULT_GROUP of the default namespace; "" deletes it.
func (n *Nacos) Publish(dataID, text string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if text == "" {
		delete(n.documents, "|DEFAULT_GROUP|"+dataID)
		return
	}
	n.documents["|DEFAULT_GROUP|"+dataID] = text
}

// Expire makes all instances unhealthy, as when they are not renewed.
func (n *Nacos) Expire() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for id, i := range n.instances {
		i.Healthy = false
		n.instances[id] = i
	}
}
