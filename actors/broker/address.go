package broker

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/open-autoglm/autoglm/actors/outbound/credentials"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Limits of an address, in bytes.
const (
	URLMax   = 2048
	TopicMax = 512
)

// Address is a topic of a broker, from a URL. It is pure: nothing is looked up.
type Address struct {
	Scheme string // without the s of TLS: Redis, Kafka, AMQP, NATS or RocketMQ
	TLS    bool
	Hosts  []string // host:port; at least one
	User   string
	Topic  string // the topic, stream, queue or subject
	Params url.Values
}

// Forms are the URLs that ParseAddress reads.
const Forms = "SCHEME://[USER@]HOST[:PORT]/TOPIC with the scheme kafka, amqp, redis, nats or rocketmq"

// tlsParams name files in the folder of secrets.
var tlsParams = []string{"ca", "cert", "key"}

// IsURL tells whether a URL has the scheme of a broker.
func IsURL(raw string) bool {
	scheme, _, _ := strings.Cut(raw, ":")
	r, _ := rulesOf(scheme)
	return r != nil
}

// ParseAddress reads a URL. An error does not show the URL, which may contain a password.
func ParseAddress(raw, op string) (*Address, error) {
	a, err := parseAddress(raw)
	if errors.Is(err, errPassword) {
		return nil, invalid(op, "url", err).WithRemedy("put the password into an environment variable or a file on all nodes, and set password_env or password_file")
	}
	if errors.Is(err, errForm) {
		return nil, invalid(op, "url", err).WithRemedy("use %s", Forms)
	}
	if err != nil {
		return nil, invalid(op, "url", err)
	}
	return a, nil
}

var (
	errForm     = errors.New("is not a valid URL of a broker")
	errPassword = errors.New("contains a password, which would be stored and displayed")
)

func invalid(op, field string, err error) *fault.Error {
	return fault.New(fault.Invalid, op, field, "%w", err)
}

func parseAddress(raw string) (*Address, error) {
	if len(raw) > URLMax {
		return nil, fmt.Errorf("has %d bytes, the limit is %d", len(raw), URLMax)
	}
	rest, hosts := cutHosts(raw)
	u, err := url.Parse(rest)
	if err != nil || u.Host == "" {
		return nil, errForm
	}
	r, secure := rulesOf(u.Scheme)
	if r == nil {
		return nil, fmt.Errorf("%w: it has the scheme %.20q", errForm, u.Scheme)
	}
	a := &Address{Scheme: r.scheme, TLS: secure, User: u.User.Username(), Topic: strings.TrimPrefix(u.Path, "/")}
	if a.Params, err = url.ParseQuery(u.RawQuery); err != nil {
		return nil, errors.New("has invalid parameters: use ?NAME=VALUE&NAME=VALUE, and write %25 for % and %3B for ;")
	}
	if _, has := u.User.Password(); has || slices.ContainsFunc([]string{"password", "secret", "token"}, a.Params.Has) {
		return nil, errPassword
	}
	if strings.Contains(raw, "#") {
		return nil, errors.New("has a #: write %23 for it")
	}
	if a.Hosts, err = r.parseHosts(hosts, secure); err != nil {
		return nil, err
	}
	if err := r.checkParams(a); err != nil {
		return nil, err
	}
	if err := r.checkTopic(a.Topic); err != nil {
		return nil, fmt.Errorf("%w; the form is %s", err, r.form)
	}
	if r.address != nil {
		err = r.address(a)
	}
	return a, err
}

// cutHosts replaces the hosts of a URL with one name, because url.Parse does not read a list.
func cutHosts(raw string) (rest, hosts string) {
	scheme, after, found := strings.Cut(raw, "://")
	if !found {
		return "", ""
	}
	end := strings.IndexAny(after+"/", "/?#")
	start := strings.LastIndex(after[:end], "@") + 1
	return scheme + "://" + after[:start] + "host" + after[end:], after[start:end]
}

func (r *rules) parseHosts(list string, secure bool) (hosts []string, _ error) {
	for text := range strings.SplitSeq(list, ",") {
		u, err := url.Parse("//" + text)
		if err != nil || u.Hostname() == "" {
			return nil, errors.New("has no valid host: use " + r.form)
		}
		port := r.port
		if u.Port() != "" {
			port = u.Port()
		} else if secure && r.portTLS != "" {
			port = r.portTLS
		}
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return nil, errors.New("has an invalid port: use 1 to 65535")
		}
		hosts = append(hosts, net.JoinHostPort(u.Hostname(), port))
	}
	if len(hosts) > 1 && r.oneHost {
		return nil, errors.New("has several hosts: use " + r.form)
	}
	return hosts, nil
}

func (r *rules) checkParams(a *Address) error {
	allowed := slices.Concat(r.params, r.sourceParams, r.sinkParams, tlsParams)
	for _, name := range slices.Sorted(maps.Keys(a.Params)) {
		switch values, file := a.Params[name], slices.Contains(tlsParams, name); {
		case !slices.Contains(allowed, name) || len(values) != 1 || values[0] == "":
			return fmt.Errorf("has the parameter %.40q, which is unknown, empty or set twice: use %s", name, strings.Join(allowed, ", "))
		case file && !a.TLS:
			return fmt.Errorf("has the parameter %s, which works only with TLS: use %ss://", name, r.scheme)
		case file && !credentials.IsFile(values[0]):
			return fmt.Errorf("has an invalid parameter %s: use the name of a file in secrets_dir, without a path", name)
		}
	}
	if a.Params.Has("cert") != a.Params.Has("key") {
		return errors.New("has only one of the parameters cert and key: use both or none")
	}
	return nil
}

func (r *rules) checkTopic(topic string) error {
	if topic == "" || len(topic) > TopicMax || !utf8.ValidString(topic) || strings.ContainsFunc(topic, unicode.IsControl) {
		return fmt.Errorf("needs the name of a %s: 1 to %d bytes of UTF-8 without control characters", r.noun, TopicMax)
	}
	if r.topic != nil {
		return r.topic(topic)
	}
	return nil
}

// Number returns a parameter that the rules of its broker check as a number; 0 if it is missing.
func (a *Address) Number(name string) int {
	n, _ := strconv.Atoi(a.Params.Get(name))
	return n
}

// checkNumber refuses a parameter that is set, but not to a number of at least least.
func (a *Address) checkNumber(name string, least int) error {
	if n, err := strconv.Atoi(a.Params.Get(name)); a.Params.Has(name) && (err != nil || n < least) {
		return fmt.Errorf("has the parameter %s=%.20q: use a whole number of at least %d", name, a.Params.Get(name), least)
	}
	return nil
}

// checkChoice refuses a parameter that is set to another value.
func (a *Address) checkChoice(name string, values ...string) error {
	if a.Params.Has(name) && !slices.Contains(values, a.Params.Get(name)) {
		return fmt.Errorf("has the parameter %s=%.20q: use %s", name, a.Params.Get(name), strings.Join(values, " or "))
	}
	return nil
}
