package dest

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

const (
	partBytes      = 16 << 20         // S3 allows 10,000 parts, so an object can have 156 GiB
	requestTimeout = 10 * time.Minute // for one request with its retries, except a download
	responseWithin = time.Minute      // from the end of a request to the start of its response
	abortWithin    = 5 * time.Second
)

// Objects reads and writes objects of any size below the prefix of an S3 URL, with the client of
// sinks. Backups use it. It is for one goroutine.
type Objects struct {
	bucket *bucket
	secret string
}

// OpenObjects makes the client. secret belongs to the access key id of t, if t has one.
func OpenObjects(ctx context.Context, t *sink.Target, secret string) (*Objects, error) {
	b, err := openBucket(ctx, t, secret)
	if err != nil {
		return nil, fault.New(fault.Unavailable, "s3.open", "", "%s", fault.Plain(redact(err, secret))).
			WithRemedy("set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a profile or a role")
	}
	b.http.ResponseHeaderTimeout = responseWithin
	return &Objects{bucket: b, secret: secret}, nil
}

// Close ends idle connections.
func (o *Objects) Close() { o.bucket.http.CloseIdleConnections() }

// Put stores the bytes that write produces. The object appears whole or not at all. At most
// partBytes are in memory.
func (o *Objects) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	u := &upload{Objects: o, ctx: ctx, key: o.key(name)}
	err := write(u)
	if err == nil {
		err = u.finish()
	}
	if err != nil && u.id != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortWithin)
		defer cancel()
		o.abort(ctx, u.key, u.id)
	}
	return err
}

// Get reads an object. The error for a missing one is fs.ErrNotExist.
func (o *Objects) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	b, key := o.bucket, o.key(name)
	var out *s3.GetObjectOutput
	err := o.request(ctx, key, func(context.Context) (err error) { // the body outlives the request's context
		out, err = b.client.GetObject(ctx, &s3.GetObjectInput{Bucket: &b.name, Key: &key}, o.options)
		return err
	})
	if codeS3(err) == "NoSuchKey" {
		return nil, fs.ErrNotExist
	}
	if err != nil {
		return nil, err
	}
	return out.Body, nil
}

// Remove deletes the named objects of a folder in order, and their unfinished uploads.
func (o *Objects) Remove(ctx context.Context, folder string, names []string) error {
	b, prefix := o.bucket, o.key(folder)+"/"
	for _, name := range names {
		key := prefix + name
		err := o.request(ctx, key, func(ctx context.Context) error {
			_, err := b.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &b.name, Key: &key}, o.options)
			return err
		})
		if err != nil && codeS3(err) != "NoSuchKey" { // Google's store reports a missing object
			return err
		}
	}
	// Parts that a crash left only take space, so a store that cannot list them is no failure.
	ctx, cancel := context.WithTimeout(ctx, responseWithin)
	defer cancel()
	out, err := b.client.ListMultipartUploads(ctx, &s3.ListMultipartUploadsInput{Bucket: &b.name, Prefix: &prefix}, b.address)
	if err == nil {
		for _, u := range out.Uploads {
			if name, below := strings.CutPrefix(aws.ToString(u.Key), prefix); below && slices.Contains(names, name) {
				o.abort(ctx, prefix+name, u.UploadId)
			}
		}
	}
	return nil
}

// Folders lists the names directly below the prefix that have objects below them, ascending.
func (o *Objects) Folders(ctx context.Context) (names []string, err error) {
	b, prefix := o.bucket, strings.TrimPrefix(o.bucket.prefix+"/", "/")
	pages := s3.NewListObjectsV2Paginator(b.client, &s3.ListObjectsV2Input{Bucket: &b.name, Prefix: &prefix, Delimiter: aws.String("/")})
	for err == nil && pages.HasMorePages() {
		err = o.request(ctx, prefix, func(ctx context.Context) error {
			page, err := pages.NextPage(ctx, o.options)
			if err != nil {
				return err
			}
			for _, p := range page.CommonPrefixes {
				names = append(names, path.Base(aws.ToString(p.Prefix)))
			}
			return nil
		})
	}
	slices.Sort(names)
	return names, err
}

func (o *Objects) key(name string) string { return path.Join(o.bucket.prefix, name) }

// options adds retries: unlike a sink's driver, a backup cannot repeat a single request.
func (o *Objects) options(opt *s3.Options) {
	o.bucket.address(opt)
	opt.Retryer = retry.NewStandard()
}

// request calls send with a time limit, and explains its error.
func (o *Objects) request(ctx context.Context, key string, send func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	err := o.bucket.addressed(func() error { return send(ctx) })
	if err == nil {
		return nil
	}
	remedy := "check the bucket, endpoint and region in the URL, and the access key"
	if codeS3(err) == "AccessDenied" {
		remedy = "check the access key; it must be allowed to list the bucket, and to put, get and delete objects below the prefix"
	}
	return redact(fault.New(fault.Unavailable, "s3.request", "s3://"+o.bucket.name+"/"+key, "%w", err).WithRemedy("%s", remedy), o.secret)
}

// abort frees the parts of an upload if it can. Remove tries again.
func (o *Objects) abort(ctx context.Context, key string, id *string) {
	b := o.bucket
	_, _ = b.client.AbortMultipartUpload(ctx, &s3.AbortMultipartUploadInput{Bucket: &b.name, Key: &key, UploadId: id}, b.address)
}

// upload is the writer of one Put. An object of up to one part needs only one request.
type upload struct {
	*Objects
	ctx    context.Context
	key    string
	buffer []byte
	id     *string // of the multipart upload; nil before the first part
	parts  []types.CompletedPart
}

func (u *upload) Write(p []byte) (int, error) {
	for written := 0; written < len(p); {
		if len(u.buffer) == partBytes {
			if err := u.sendPart(); err != nil {
				return written, err
			}
		}
		n := min(len(p)-written, partBytes-len(u.buffer))
		u.buffer = append(u.buffer, p[written:written+n]...)
		written += n
	}
	return len(p), nil
}

func (u *upload) sendPart() error {
	b, number := u.bucket, aws.Int32(int32(len(u.parts)+1))
	return u.request(u.ctx, u.key, func(ctx context.Context) error {
		if u.id == nil {
			out, err := b.client.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: &b.name, Key: &u.key}, u.options)
			if err != nil {
				return err
			}
			u.id = out.UploadId
		}
		out, err := b.client.UploadPart(ctx, &s3.UploadPartInput{Bucket: &b.name, Key: &u.key, UploadId: u.id, PartNumber: number,
			Body: bytes.NewReader(u.buffer), ContentMD5: contentMD5(u.buffer)}, u.options)
		if err == nil {
			u.parts, u.buffer = append(u.parts, types.CompletedPart{ETag: out.ETag, PartNumber: number}), u.buffer[:0]
		}
		return err
	})
}

func (u *upload) finish() error {
	b := u.bucket
	if u.id == nil {
		return u.request(u.ctx, u.key, func(ctx context.Context) error {
			_, err := b.client.PutObject(ctx, &s3.PutObjectInput{Bucket: &b.name, Key: &u.key, Body: bytes.NewReader(u.buffer),
				ContentMD5: contentMD5(u.buffer)}, u.options)
			return err
		})
	}
	if err := u.sendPart(); err != nil {
		return err
	}
	return u.request(u.ctx, u.key, func(ctx context.Context) error {
		_, err := b.client.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: &b.name, Key: &u.key, UploadId: u.id,
			MultipartUpload: &types.CompletedMultipartUpload{Parts: u.parts}}, u.options)
		return err
	})
}

func contentMD5(body []byte) *string {
	sum := md5.Sum(body)
	return aws.String(base64.StdEncoding.EncodeToString(sum[:]))
}
