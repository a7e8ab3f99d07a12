package dest

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

// bucket writes each batch as an object with one PUT, which such stores take whole or not at all. That is all that is needed of S3, so it
// is the SDK itself rather than a library over several stores.
type bucket struct {
	client *s3.Client
	name   string
	prefix string
	format string
	http   *http.Transport

	addressing string // the URL's, see sink.Target
	virtual    bool   // requests go to BUCKET.HOST
}

// anyStore signs what every S3-compatible store verifies. The front end of Google Cloud Storage changes Accept-Encoding, which the SDK would sign.
type anyStore struct{ s3.HTTPSignerV4 }

// SignHTTP signs all headers but Accept-Encoding.
func (s anyStore) SignHTTP(ctx context.Context, c aws.Credentials, r *http.Request, payloadHash, service, region string, at time.Time, opts ...func(*v4.SignerOptions)) error {
	const name = "Accept-Encoding"
	kept := r.Header.Values(name)
	r.Header.Del(name)
	err := s.HTTPSignerV4.SignHTTP(ctx, c, r, payloadHash, service, region, at, opts...)
	if len(kept) > 0 {
		r.Header[name] = kept
	}
	return err
}

func openS3(ctx context.Context, t *sink.Target, d *sink.Definition, secret string) (sinkactor.Destination, error) {
	b, err := openBucket(ctx, t, secret)
	if err != nil {
		return nil, err
	}
	b.format = d.Format
	return b, nil
}

func openBucket(ctx context.Context, t *sink.Target, secret string) (*bucket, error) {
	tr := &http.Transport{TLSHandshakeTimeout: 10 * time.Second, IdleConnTimeout: time.Minute, ForceAttemptHTTP2: true} // no proxy: the host is the one that was allowed
	client := &http.Client{Transport: tr, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	o := s3.Options{
		Region: t.Region, BaseEndpoint: &t.Endpoint, UsePathStyle: true, HTTPClient: client, Retryer: aws.NopRetryer{}, // the driver tries again, and says so
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired, // Google's and Alibaba's stores refuse the trailers of newer checksums than MD5
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenRequired,
		Credentials:                credentials.NewStaticCredentialsProvider(t.User, secret, ""),
	}
	if t.User == "" {
		c, err := config.LoadDefaultConfig(ctx, config.WithRegion(t.Region))
		if err != nil {
			return nil, fault.New(fault.Unavailable, "sink.open", "s3", "the node's own credentials cannot be read: %w", err)
		}
		if _, err := c.Credentials.Retrieve(ctx); err != nil {
			return nil, fault.New(fault.Unavailable, "sink.open", "s3", "this node has no credentials of its own: %w", err).
				WithRemedy("create the sink with an access key id in its URL, or give every node credentials: AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, a profile or a role")
		}
		o.Credentials = c.Credentials
	}
	o.HTTPSignerV4 = anyStore{v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })} // S3's paths are escaped once
	return &bucket{client: s3.New(o), name: t.Bucket, prefix: t.Path, http: tr, addressing: t.Addressing,
		virtual: t.Addressing == sink.AddressingVirtual}, nil
}

// Write puts one object.
func (b *bucket) Write(ctx context.Context, object string, batch []sinkactor.Item) error {
	body, err := encode(b.format, batch)
	if err != nil {
		return fault.New(fault.Unknown, "sink.write", object, "it cannot be encoded: %w", err)
	}
	key := path.Join(b.prefix, object+"."+b.format)
	err = b.addressed(func() error { return b.put(ctx, key, body) })
	if codeS3(err) != "" && b.has(ctx, key, body) {
		return nil
	}
	if err != nil {
		return unavailable("s3://"+b.name+"/"+key, err).WithRemedy("%s", remedyS3(codeS3(err)))
	}
	return nil
}

// has tells whether an object is there with this body. A crash makes a sink write an object again, and a bucket with a retention policy refuses that.
func (b *bucket) has(ctx context.Context, key string, body []byte) bool {
	out, err := b.client.HeadObject(ctx, &s3.HeadObjectInput{Bucket: &b.name, Key: &key}, b.address)
	sum := md5.Sum(body)
	return err == nil && out.ETag != nil && strings.EqualFold(strings.Trim(*out.ETag, `"`), hex.EncodeToString(sum[:]))
}

// addressed sends a request. A store that refuses the bucket in the path gets it in the host's name
// from then on.
func (b *bucket) addressed(send func() error) error {
	err := send()
	if b.addressing == "" && !b.virtual && wantsVirtual(err) {
		b.virtual = true
		err = send()
	}
	return err
}

func (b *bucket) address(o *s3.Options) { o.UsePathStyle = !b.virtual }

// put sends Content-MD5, without which a bucket with Object Lock refuses an object. All such stores know it.
func (b *bucket) put(ctx context.Context, key string, body []byte) error {
	_, err := b.client.PutObject(ctx, &s3.PutObjectInput{Bucket: &b.name, Key: &key, Body: bytes.NewReader(body), ContentType: aws.String(mediaTypes[b.format]),
		ContentMD5: contentMD5(body)}, b.address)
	return err
}

// Codes by which a store refuses a bucket in the path: those of Alibaba OSS, Tencent COS and Volcengine TOS.
const (
	codeOSS = "SecondLevelDomainForbidden"
	codeCOS = "PathStyleDomainForbidden"
	codeTOS = "InvalidPathAccess"
)

func wantsVirtual(err error) bool {
	code := codeS3(err)
	return code == codeOSS || code == codeCOS || code == codeTOS
}

// codeS3 is the store's own name of an error, "" where the store did not answer.
func codeS3(err error) string {
	if e, ok := errors.AsType[interface {
		error
		ErrorCode() string
	}](err); ok {
		return e.ErrorCode()
	}
	return ""
}

// remedyS3 says what to do about an error of a store, "" where its message says enough.
func remedyS3(code string) string {
	switch code {
	case codeOSS, codeCOS, codeTOS:
		return "create the sink with addressing=virtual in its URL; the bucket's name must be lower-case letters, digits and -"
	case "NoSuchBucket":
		return "create the bucket, or create the sink again with the correct bucket, endpoint and region"
	case "AccessDenied":
		return "allow the access key to put objects below the sink's prefix"
	case "InvalidAccessKeyId", "SignatureDoesNotMatch":
		return "check the access key id, its secret and the region in the sink's URL"
	case "AuthorizationHeaderMalformed", "PermanentRedirect", "TemporaryRedirect", "IllegalLocationConstraintException":
		return "create the sink with the bucket's own region and endpoint"
	case "RequestTimeTooSkewed":
		return "correct the clock of this node"
	}
	return ""
}

// Close ends idle connections.
func (b *bucket) Close() error {
	b.http.CloseIdleConnections()
	return nil
}
