package wire

import "time"

// Key is an API key, without its secret.
type Key struct {
	ID        string     `json:"id"`
	Name      string     `json:"name"`
	Tenant    string     `json:"tenant"`
	Role      string     `json:"role" enum:"read,submit,admin"`
	Rate      float64    `json:"rate,omitempty" doc:"Maximum requests per second on each node. Missing: no limit for this key."`
	State     string     `json:"state" enum:"active,expired,revoked"`
	CreatedAt time.Time  `json:"created_at"`
	CreatedBy string     `json:"created_by,omitempty" doc:"Id of the key that created this one."`
	RotatedAt *time.Time `json:"rotated_at,omitempty"`
	OldUntil  *time.Time `json:"old_until,omitempty" doc:"Time until which the previous secret still works."`
	ExpiresAt *time.Time `json:"expires_at,omitempty"`
	RevokedAt *time.Time `json:"revoked_at,omitempty"`
}

// NewKey is a key with its secret, which is shown this once.
type NewKey struct {
	Key
	Secret string `json:"key" doc:"The key itself, for Authorization: Bearer. It cannot be shown again."`
}

// KeyWish says what a new key is to be.
type KeyWish struct {
	Name      string  `json:"name" maxLength:"64" doc:"Name of the key, for people."`
	Role      string  `json:"role" enum:"read,submit,admin" doc:"read can see data, submit can also submit and cancel tasks, admin can also manage keys and sinks."`
	Tenant    string  `json:"tenant,omitempty" doc:"Tenant of the key. Empty: your own. Only the operator can create keys for other tenants. The first key of a tenant creates the tenant."`
	Rate      float64 `json:"rate,omitempty" minimum:"0" doc:"Maximum requests per second on each node; 0: no limit for this key."`
	ExpiresIn string  `json:"expires_in,omitempty" doc:"Validity, like 720h. Empty: no expiry."`
}

// KeyRotation says how a key is rotated.
type KeyRotation struct {
	KeepOldFor string `json:"keep_old_for,omitempty" doc:"Time during which the previous secret still works, like 24h. Empty: it stops working immediately."`
}

// Keys is a page of keys, the newest first.
type Keys struct {
	Keys    []Key `json:"keys"`
	HasMore bool  `json:"has_more" doc:"There are more entries: repeat the request with after=ID of the last one."`
}

// Audit is a page of what administrators did, the newest first.
type Audit struct {
	Entries []AuditEntry `json:"entries"`
	HasMore bool         `json:"has_more" doc:"There are more entries: repeat the request with after=ID of the last one."`
}

// AuditEntry is one act.
type AuditEntry struct {
	ID        string     `json:"id"`
	At        time.Time  `json:"at"`
	Tenant    string     `json:"tenant" doc:"Tenant of the key that was used."`
	About     string     `json:"about,omitempty" doc:"Tenant that was changed, if it is another one."`
	By        string     `json:"by" doc:"Id of the key, or anonymous (no keys required), unknown (invalid key) or config.source."`
	ByName    string     `json:"by_name,omitempty" doc:"Name of the key."`
	Remote    string     `json:"remote,omitempty"`
	Act       string     `json:"act"`
	Object    string     `json:"object,omitempty"`
	Detail    string     `json:"detail,omitempty"`
	RequestID string     `json:"request_id,omitempty"`
	EndedAt   *time.Time `json:"ended_at,omitempty" doc:"Time when the action ended. Missing: it was interrupted, but may have been carried out."`
	Error     string     `json:"error,omitempty" doc:"Why the action failed."`
}

// CallbackSecret is what a tenant's callbacks are signed with.
type CallbackSecret struct {
	Tenant string `json:"tenant"`
	Secret string `json:"secret" doc:"Secret for a Standard Webhooks library: whsec_ followed by base64."`
}

// Caller is who the node takes the client for.
type Caller struct {
	Open   bool   `json:"open,omitempty" doc:"The node requires no API key."`
	Key    string `json:"key,omitempty" doc:"Id of the key. Missing if the node requires no keys."`
	Name   string `json:"name,omitempty"`
	Tenant string `json:"tenant"`
	Role   string `json:"role"`
}

// SignIn asks for a session of a browser.
type SignIn struct {
	Key string `json:"key" minLength:"1" maxLength:"1024" doc:"API key. The browser does not keep it."`
}

// SignedIn answers a sign-in.
type SignedIn struct {
	Caller
	Proof string `json:"proof,omitempty" doc:"Value for the header Autoglm-Session. Missing if the node requires no keys."`
}

// Ticket replaces the proof of a session in the URL of a download.
type Ticket struct {
	Ticket string `json:"ticket"`
}
