package pki

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
)

// Peer is what the certificate of another node says.
type Peer struct {
	Cluster, Name string
	Trusted       bool // the authority of this node has signed the certificate
}

// Probe reads the certificate of the node that listens at an address. The node may belong to any
// cluster. The handshake ends before this node sends its own certificate.
func (id *Identity) Probe(ctx context.Context, address string) (Peer, error) {
	c := id.base()
	c.RootCAs, c.NextProtos = id.current().trust, []string{"h2"}
	c.ServerName = "_probe" // no valid name of a node, so verification fails and returns the certificate
	conn, err := (&tls.Dialer{Config: c}).DialContext(ctx, "tcp", address)
	if err == nil {
		_ = conn.Close()
		err = errors.New("the server is not a node")
	}
	failed, ok := errors.AsType[*tls.CertificateVerificationError](err)
	if !ok {
		return Peer{}, err
	}
	var p Peer
	leaf := failed.UnverifiedCertificates[0]
	if p.Cluster, p.Name, err = whose(leaf); err != nil {
		return Peer{}, err
	}
	// The time is that of the certificate: an expired certificate still belongs to its cluster.
	_, err = leaf.Verify(x509.VerifyOptions{Roots: c.RootCAs, CurrentTime: leaf.NotAfter})
	_, foreign := errors.AsType[x509.UnknownAuthorityError](err)
	p.Trusted = !foreign
	return p, nil
}
