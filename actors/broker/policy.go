package broker

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"time"

	"github.com/open-autoglm/autoglm/actors/outbound/credentials"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// Policy is what a node allows for connections to brokers.
type Policy struct{ credentials.Policy }

// dialWithin bounds one connection, without TLS.
const dialWithin = 10 * time.Second

// Check refuses an address that is not allowed, and files and passwords that this node does not have.
func (p Policy) Check(a *Address, variable, file string) error {
	if err := p.Hosts(a); err != nil {
		return err
	}
	if _, err := p.Secret(variable, file); err != nil {
		return err
	}
	_, err := p.TLS(a)
	return err
}

// Hosts refuses an address with a host that is not allowed.
func (p Policy) Hosts(a *Address) error {
	for _, h := range a.Hosts {
		if err := p.Host(h); err != nil {
			return err
		}
	}
	return nil
}

// TLS returns the configuration of connections to an address, without a server name; nil without TLS.
func (p Policy) TLS(a *Address) (*tls.Config, error) {
	if !a.TLS {
		return nil, nil
	}
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if name := a.Params.Get("ca"); name != "" {
		b, err := p.PEM(name)
		if err != nil {
			return nil, err
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(b) {
			return nil, fault.New(fault.Refused, "broker.tls", name, "the file has no certificates").WithRemedy("use certificates in PEM format")
		}
	}
	if name := a.Params.Get("cert"); name != "" {
		cert, err := p.PEM(name)
		if err != nil {
			return nil, err
		}
		key, err := p.PEM(a.Params.Get("key"))
		if err != nil {
			return nil, err
		}
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			return nil, fault.New(fault.Refused, "broker.tls", name, "the certificate does not fit its key: %w", err).WithRemedy("use PEM files that belong together")
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

// Dial connects to an allowed host. A broker may name other hosts than its URL, so each connection is checked.
func (p Policy) Dial(ctx context.Context, network, hostport string) (net.Conn, error) {
	if err := p.Host(hostport); err != nil {
		return nil, err
	}
	return (&net.Dialer{Timeout: dialWithin}).DialContext(ctx, network, hostport)
}
