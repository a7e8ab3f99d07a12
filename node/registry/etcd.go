package registry

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	reconnectMax = 2 * time.Second // between two tries to connect to a server
	etcdTries    = 20              // of a call, some 25 ms apart
)

// etcd has a key for each instance, PATH/NAME, which a lease deletes when nobody renews it.
type etcd struct {
	*etcdConn

	putting sync.Mutex // one Put or Remove at a time
	lease   clientv3.LeaseID
	key     string // of the instance that was put
}

func openEtcd(a Address) (*etcd, error) {
	c, err := newEtcdConn(a, "read the prefix "+a.Path+"/ (nodes also write it)")
	if err != nil {
		return nil, err
	}
	return &etcd{etcdConn: c}, nil
}

// Put renews the lease and writes the key unless it has this value. So an entry comes back after somebody has deleted it.
func (e *etcd) Put(ctx context.Context, i Instance) error {
	e.putting.Lock()
	defer e.putting.Unlock()
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c, err := e.client()
	if err != nil {
		return err
	}
	if e.lease != 0 {
		_, err := c.KeepAliveOnce(ctx, e.lease)
		if errors.Is(err, rpctypes.ErrLeaseNotFound) {
			e.lease = 0 // it expired while etcd could not be reached, or etcd lost its data
		} else if err != nil {
			return e.failed("registry.put", err)
		}
	}
	if e.lease == 0 {
		l, err := c.Grant(ctx, int64(Lifetime.Seconds()))
		if err != nil {
			return e.failed("registry.put", err)
		}
		e.lease = l.ID
	}
	b, err := json.Marshal(i)
	if err != nil {
		return fault.New(fault.Invalid, "registry.put", i.Name, "%w", err)
	}
	e.key = e.a.Path + "/" + i.Name
	_, err = c.Txn(ctx).If(clientv3.Compare(clientv3.Value(e.key), "=", string(b)), clientv3.Compare(clientv3.LeaseValue(e.key), "=", e.lease)).
		Else(clientv3.OpPut(e.key, string(b), clientv3.WithLease(e.lease))).Commit()
	return e.failed("registry.put", err)
}

// Remove ends the lease, and with it the key, unless another process of the same name has written it since.
func (e *etcd) Remove(ctx context.Context) error {
	e.putting.Lock()
	defer e.putting.Unlock()
	if e.lease == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c, err := e.client()
	if err != nil {
		return err
	}
	if _, err = c.Revoke(ctx, e.lease); err != nil && !errors.Is(err, rpctypes.ErrLeaseNotFound) {
		return e.failed("registry.remove", err)
	}
	e.lease = 0
	return nil
}

// Instances reads the keys directly below the path.
func (e *etcd) Instances(ctx context.Context) ([]Instance, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	c, err := e.client()
	if err != nil {
		return nil, err
	}
	r, err := c.Get(ctx, e.a.Path+"/", clientv3.WithPrefix(), clientv3.WithLimit(instancesMax))
	if err != nil {
		return nil, e.failed("registry.instances", err)
	}
	var all []Instance
	for _, kv := range r.Kvs { // sorted by key
		var i Instance
		if json.Unmarshal(kv.Value, &i) == nil && i.valid() {
			all = append(all, i)
		}
	}
	return all, nil
}

// etcdConn is a client that is made at its first use: with a password, that needs etcd to answer.
type etcdConn struct {
	a      Address
	config clientv3.Config
	rights string // what the user must be allowed to do, for errors

	opening sync.Mutex
	open    *clientv3.Client // nil before the first use
}

func newEtcdConn(a Address, rights string) (*etcdConn, error) {
	secure, err := a.tls()
	if err != nil {
		return nil, err
	}
	password, err := a.secret("password")
	if err != nil {
		return nil, err
	}
	scheme := "http://"
	if secure != nil {
		scheme = "https://"
	}
	hosts := slices.Clone(a.Hosts)
	for i := range hosts {
		hosts[i] = scheme + hosts[i]
	}
	return &etcdConn{a: a, rights: rights, config: clientv3.Config{
		Endpoints: hosts, DialTimeout: callTimeout, TLS: secure, Username: a.option("user"), Password: password,
		DialKeepAliveTime: callTimeout, DialKeepAliveTimeout: callTimeout, // a connection that is cut without a word is noticed
		DialOptions: []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{MinConnectTimeout: callTimeout,
			Backoff: backoff.Config{BaseDelay: 100 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: reconnectMax}}), grpc.WithChainUnaryInterceptor(failSoon)},
		MaxUnaryRetries: etcdTries,
		Logger:          zap.NewNop(), // errors are returned; its own log goes to standard error
	}}, nil
}

// failSoon has a call fail with the reason why there is no connection. The client's default is to wait for one until the time is over.
func failSoon(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	return invoke(ctx, method, req, reply, cc, append(opts, grpc.WaitForReady(false))...)
}

func (e *etcdConn) client() (*clientv3.Client, error) {
	e.opening.Lock()
	defer e.opening.Unlock()
	if e.open != nil {
		return e.open, nil
	}
	c, err := clientv3.New(e.config)
	if err != nil {
		return nil, e.failed("registry.open", err)
	}
	e.open = c
	return c, nil
}

// Close ends the client.
func (e *etcdConn) Close() {
	e.opening.Lock()
	defer e.opening.Unlock()
	if e.open != nil {
		_ = e.open.Close() // what it could say is that its context has ended
		e.open = nil
	}
}

// String is the address.
func (e *etcdConn) String() string { return e.a.String() }

// failed classes an error of etcd.
func (e *etcdConn) failed(op string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, rpctypes.ErrAuthFailed), errors.Is(err, rpctypes.ErrPermissionDenied), errors.Is(err, rpctypes.ErrUserEmpty):
		return fault.New(fault.Refused, op, e.a.String(), "%w", err).WithRemedy("name a user who may %s: %s", e.rights, secretsOf(Etcd))
	}
	return unavailable(op, e.a, err)
}
