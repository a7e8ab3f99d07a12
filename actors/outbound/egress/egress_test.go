package egress

import (
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/outbound/egress/egresstest"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// class is who may let an address be dialled.
type class int

const (
	public class = iota // nobody needs to
	inside              // AllowPrivate
	local               // AllowLoopback or AllowPrivate
	never               // Allow only
)

// addresses has the first and the last address of each range that is special, its neighbours, and addresses that cloud providers use for
// metadata.
var addresses = map[class][]string{
	public: {"1.0.0.0", "9.255.255.255", "11.0.0.0", "100.63.255.255", "100.128.0.0", "126.255.255.255", "128.0.0.0", "169.253.255.255", "169.255.0.0",
		"172.15.255.255", "172.32.0.0", "192.0.1.0", "192.0.3.0", "192.167.255.255", "192.169.0.0", "198.17.255.255", "198.20.0.0", "198.51.99.255",
		"198.51.101.0", "203.0.112.255", "203.0.114.0", "223.255.255.255", "::ffff:1.0.0.0", "2000::", "2001:200::", "2001:db7:ffff::", "2001:db9::",
		"2003::", "3ffe::", "3fff:1000::"},
	inside: {"10.0.0.0", "10.255.255.255", "172.16.0.0", "172.31.255.255", "192.168.0.0", "192.168.255.255", "100.64.0.0", "100.127.255.255",
		"::ffff:10.0.0.1", "::ffff:100.64.0.1", "fc00::", "fd00:ec2::253", "fdff:ffff:ffff:ffff:ffff:ffff:ffff:ffff"},
	local: {"127.0.0.0", "127.0.0.1", "127.255.255.255", "::1", "::ffff:127.0.0.1"},
	never: {
		"100.100.100.200", "::ffff:100.100.100.200", "168.63.129.16", "fd00:ec2::254", // clouds' metadata
		"0.0.0.0", "0.255.255.255", "::", "::ffff:0.0.0.0", // unspecified, this network
		"169.254.0.0", "169.254.169.254", "169.254.170.2", "169.254.255.255", "::ffff:169.254.169.254", "fe80::", "fe80::1", "febf:ffff::", // link-local
		"224.0.0.0", "239.255.255.255", "::ffff:224.0.0.1", "ff00::", "ff02::1", "ffff::", // multicast
		"240.0.0.0", "255.255.255.255", "192.0.0.0", "192.0.0.192", "198.18.0.0", "198.19.255.255", "fec0::1", "4000::", // reserved, benchmarks
		"192.0.2.0", "192.0.2.255", "198.51.100.0", "198.51.100.255", "203.0.113.0", "203.0.113.255", "2001:db8::1", "3fff::1", // documentation
		"64:ff9b::", "64:ff9b::7f00:1", "64:ff9b::a9fe:a9fe", "64:ff9b::808:808", "64:ff9b:1::1", // NAT64
		"::127.0.0.1", "::169.254.169.254", "2002:7f00:1::", "2002:a9fe:a9fe::", "2001::1", // other IPv6 addresses that contain an IPv4 address
	},
}

// policies and the classes that each allows beside public addresses.
var policies = map[string]struct {
	Policy
	allowed []class
}{
	"zero":                 {Policy{}, nil},
	"loopback":             {Policy{AllowLoopback: true}, []class{local}},
	"private":              {Policy{AllowPrivate: true}, []class{local, inside}},
	"loopback and private": {Policy{AllowLoopback: true, AllowPrivate: true}, []class{local, inside}},
	"everything": {Policy{Allow: []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}},
		[]class{local, inside, never}},
}

// decide asks the policy about an address in the form in which the dialer names it: IPv4-mapped addresses are IPv4.
func decide(p Policy, addr netip.Addr) error {
	a := net.TCPAddr{IP: addr.AsSlice(), Port: 80}
	network := "tcp6"
	if a.IP.To4() != nil {
		network = "tcp4"
	}
	return p.safe()(network, a.String(), nil)
}

func TestPolicyDecides(t *testing.T) {
	for name, p := range policies {
		for class, addrs := range addresses {
			allowed := class == public || slices.Contains(p.allowed, class)
			for _, addr := range addrs {
				err := decide(p.Policy, netip.MustParseAddr(addr))
				require.Equal(t, allowed, err == nil, "policy %s, address %s: %v", name, addr, err)
				require.Equal(t, !allowed, Refused(err), "policy %s, address %s: %v", name, addr, err)
			}
		}
	}
}

func TestPolicyAllowsSingleNetworks(t *testing.T) {
	p := Policy{Allow: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32"), netip.MustParsePrefix("10.1.2.3/16"), netip.MustParsePrefix("64:ff9b::/96")}}
	for addr, allowed := range map[string]bool{"127.0.0.1": true, "::ffff:127.0.0.1": true, "127.0.0.2": false, "::1": false, "10.1.0.0": true, "10.1.255.255": true,
		"10.0.255.255": false, "10.2.0.0": false, "64:ff9b::808:808": true, "64:ff9b:1::1": false, "169.254.169.254": false, "1.0.0.1": true} {
		require.Equal(t, allowed, decide(p, netip.MustParseAddr(addr)) == nil, addr)
	}
	for _, c := range [][2]string{{"udp4", "1.0.0.1:80"}, {"unix", "1.0.0.1:80"}, {"tcp6", "[::ffff:127.0.0.1]:80"}, {"tcp6", "[fe80::1%eth0]:80"}} {
		require.True(t, Refused(p.guard().Safe(c[0], c[1], nil)), "%v", c)
	}
}

// TestPolicyDecidesAboutNames: what counts is the address that the resolver gives. No address is dialled.
func TestPolicyDecidesAboutNames(t *testing.T) {
	for class, addrs := range addresses {
		for _, addr := range addrs {
			got, err := egresstest.Resolver(netip.MustParseAddr(addr)).LookupNetIP(t.Context(), "ip", "name.example")
			require.NoError(t, err)
			require.NotEmpty(t, got)
			for _, a := range got {
				err := decide(Policy{}, a)
				require.Equal(t, class != public, Refused(err), "a name of %s: %v", addr, err)
			}
		}
	}
}

// TestTransport dials loopback only: a listener of this test.
func TestTransport(t *testing.T) {
	var heard atomic.Int32
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	s.Config.ConnState = func(_ net.Conn, st http.ConnState) {
		if st == http.StateNew {
			heard.Add(1)
		}
	}
	s.Start()
	defer s.Close()
	for _, c := range []struct {
		policy  Policy
		reached bool
	}{
		{Policy{}, false},
		{Policy{Allow: []netip.Prefix{netip.MustParsePrefix("127.0.0.2/32")}}, false},
		{Policy{AllowLoopback: true}, true},
		{Policy{AllowPrivate: true}, true},
		{Policy{Allow: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}}, true},
	} {
		c.policy.Resolver = egresstest.Resolver(netip.MustParseAddr("127.0.0.1"))
		for _, host := range []string{"127.0.0.1", "[::ffff:127.0.0.1]", "name.example"} {
			heard.Store(0)
			err := get(t, c.policy, net.JoinHostPort(strings.Trim(host, "[]"), portOf(s.Listener.Addr())))
			if c.reached {
				require.NoError(t, err, host)
				require.EqualValues(t, 1, heard.Load(), host)
			} else {
				require.True(t, Refused(err), "%s: %v", host, err)
				require.Zero(t, heard.Load(), host)
			}
		}
	}
}

func portOf(a net.Addr) string { return strconv.Itoa(a.(*net.TCPAddr).Port) }

// get makes one request over a connection of its own.
func get(t *testing.T, p Policy, hostport string) error {
	t.Helper()
	tr := p.Transport()
	defer tr.CloseIdleConnections()
	require.Nil(t, tr.Proxy)
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+hostport+"/", nil)
	require.NoError(t, err)
	resp, err := tr.RoundTrip(req)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

func TestCheckURL(t *testing.T) {
	for in, want := range map[string]fault.Kind{
		"http://example.com/x":   0,
		"https://example.com.":   0,
		"http://1.2.3.4:80/":     0,
		"http://[::1]/":          0,
		"http://a.b1/":           0,
		"http://xn--fiqs8s/":     0,
		"http://2130706433/":     fault.Refused,
		"http://0x7f000001/":     fault.Refused,
		"http://0x7F.1/":         fault.Refused,
		"http://127.1/":          fault.Refused,
		"http://0177.0.0.1/":     fault.Refused,
		"http://127.0.0.1./":     fault.Refused,
		"http://1.2.3.4.5/":      fault.Refused,
		"http://example.0x/":     fault.Refused,
		"ftp://example.com/":     fault.Refused,
		"gopher://example.com/":  fault.Refused,
		"file:///etc/passwd":     fault.Refused,
		"http:///x":              fault.Invalid,
		"http://u:geheim@2130/x": fault.Refused,
	} {
		u, err := url.Parse(in)
		require.NoError(t, err)
		err = CheckURL(u, "test")
		require.Equal(t, want, fault.KindOf(err), "%s: %v", in, err)
		if err != nil {
			require.NotContains(t, err.Error(), "geheim")
		}
	}
}
