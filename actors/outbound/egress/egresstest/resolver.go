// Package egresstest resolves names for tests, without a name server.
package egresstest

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"sync/atomic"

	"golang.org/x/net/dns/dnsmessage"
)

// Resolver resolves every name to one of the answers: queries for IPv4 get the IPv4 ones in turn, queries for IPv6 the others, and the last
// one again and again.
func Resolver(answers ...netip.Addr) *net.Resolver {
	v4, v6 := &turns{}, &turns{}
	for _, a := range answers {
		if a.Is4() {
			v4.answers = append(v4.answers, a)
		} else {
			v6.answers = append(v6.answers, a)
		}
	}
	return &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go serve(server, map[dnsmessage.Type]*turns{dnsmessage.TypeA: v4, dnsmessage.TypeAAAA: v6})
		return client, nil
	}}
}

// turns are the answers to one type of query.
type turns struct {
	answers []netip.Addr
	asked   atomic.Int32
}

func (t *turns) next() dnsmessage.ResourceBody {
	a := t.answers[min(int(t.asked.Add(1)), len(t.answers))-1]
	if a.Is4() {
		return &dnsmessage.AResource{A: a.As4()}
	}
	return &dnsmessage.AAAAResource{AAAA: a.As16()}
}

// serve answers queries in DNS's framing for TCP until the client closes the connection.
func serve(conn net.Conn, answers map[dnsmessage.Type]*turns) {
	defer conn.Close()
	var size uint16
	for binary.Read(conn, binary.BigEndian, &size) == nil {
		q := make([]byte, size)
		if _, err := io.ReadFull(conn, q); err != nil {
			return
		}
		var m dnsmessage.Message
		if m.Unpack(q) != nil || len(m.Questions) != 1 {
			return
		}
		m.Response, m.Authoritative, m.Additionals = true, true, nil
		if t := answers[m.Questions[0].Type]; t != nil && len(t.answers) > 0 {
			m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: m.Questions[0].Name, Class: dnsmessage.ClassINET}, Body: t.next()}}
		}
		out, err := m.Pack()
		if err != nil {
			return
		}
		if _, err := conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(out))), out...)); err != nil {
			return
		}
	}
}
