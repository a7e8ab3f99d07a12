package dest

import (
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/sink"
	"github.com/open-autoglm/autoglm/actors/sink/sinkactor"
	"github.com/open-autoglm/autoglm/persistence/fault"
)

var stores = map[string]func(*testing.T) *store{"Google": google, "Alibaba": alibaba, "Object Lock": locked}

func openStore(t *testing.T, s *store, d sink.Definition) *bucket {
	t.Helper()
	require.NoError(t, d.Validate())
	p := Policy{Allow: []string{storeHost}, Env: func(string) (string, bool) { return storeSecret, true }}
	out, err := p.Open(t.Context(), &d, "l")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, out.Close()) })
	b := out.(redacted).Destination.(*bucket)
	s.reach(b.http)
	return b
}

// TestStores: one sink writes to each service as it is, with no setting for it. Large objects go as small ones do.
func TestStores(t *testing.T) {
	large := strings.Repeat("x", 3<<20) // the SDK sends Expect: 100-continue from 2 MiB on
	for name, start := range stores {
		for _, addressing := range []string{"", "&addressing=virtual"} {
			t.Run(name+addressing, func(t *testing.T) {
				s := start(t)
				b := openStore(t, s, sink.Definition{Name: "s", URL: "s3://KEY@results/some where/ü+?region=auto&endpoint=https://" + storeHost + addressing, PasswordEnv: "SINK_X"})
				for object, text := range map[string]string{"1": "{}", "2": large} {
					require.NoError(t, b.Write(t.Context(), object, []sinkactor.Item{{JSON: []byte(text)}}))
				}
				require.Equal(t, map[string]string{"results/some where/ü+/1.jsonl": "{}\n", "results/some where/ü+/2.jsonl": large + "\n"}, s.objects)
				var refused []string
				if name == "Alibaba" && addressing == "" {
					refused = []string{"403 " + codeOSS} // it is asked once
				}
				require.Equal(t, refused, s.refused)
			})
		}
	}
}

// TestStoresAreStrict: each store refuses what the SDK sends by itself, so that TestStores can fail.
func TestStoresAreStrict(t *testing.T) {
	for _, c := range []struct {
		store     string
		virtual   bool
		checksums aws.RequestChecksumCalculation
		want      string
	}{
		{store: "Google", checksums: aws.RequestChecksumCalculationWhenRequired, want: "SignatureDoesNotMatch"},
		{store: "Google", checksums: aws.RequestChecksumCalculationWhenSupported, want: "InvalidArgument"},
		{store: "Alibaba", checksums: aws.RequestChecksumCalculationWhenRequired, want: "SecondLevelDomainForbidden"},
		{store: "Alibaba", virtual: true, checksums: aws.RequestChecksumCalculationWhenSupported, want: "InvalidArgument"},
		{store: "Object Lock", checksums: aws.RequestChecksumCalculationWhenRequired, want: "InvalidRequest"},
	} {
		s := stores[c.store](t)
		client := s3.New(s3.Options{Region: "auto", BaseEndpoint: aws.String("https://" + storeHost), UsePathStyle: !c.virtual, HTTPClient: s.client(), Retryer: aws.NopRetryer{},
			RequestChecksumCalculation: c.checksums, Credentials: credentials.NewStaticCredentialsProvider(storeKey, storeSecret, "")})
		_, err := client.PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String("results"), Key: aws.String("k"), Body: strings.NewReader("x")})
		require.Equal(t, c.want, codeS3(err), "%+v: %v", c, err)
	}
}

// TestObjectsThatCannotBeReplaced: a batch is written again after a crash, and a bucket with a retention policy refuses that. What is there already is
// delivered; what is there otherwise is an error.
func TestObjectsThatCannotBeReplaced(t *testing.T) {
	for name, start := range stores {
		s := start(t)
		s.retains = true
		b := openStore(t, s, sink.Definition{Name: "s", URL: "s3://KEY@results?endpoint=https://" + storeHost, PasswordEnv: "SINK_X"})
		for range 2 {
			require.NoError(t, b.Write(t.Context(), "1", []sinkactor.Item{{JSON: []byte("{}")}}), name)
		}
		require.Equal(t, fault.Unavailable, fault.KindOf(b.Write(t.Context(), "1", []sinkactor.Item{{JSON: []byte("[]")}})), name)
		require.Equal(t, map[string]string{"results/1.jsonl": "{}\n"}, s.objects, name)
	}
}

// TestAddressingIsKept: a sink that is told to name the bucket in the path does so, and its error says what to change.
func TestAddressingIsKept(t *testing.T) {
	s := alibaba(t)
	b := openStore(t, s, sink.Definition{Name: "s", URL: "s3://KEY@results?endpoint=https://" + storeHost + "&addressing=path", PasswordEnv: "SINK_X"})
	err := b.Write(t.Context(), "1", nil)
	require.Equal(t, fault.Unavailable, fault.KindOf(err))
	require.Contains(t, fault.RemedyOf(err), "addressing=virtual")
	require.Empty(t, s.objects)
}

// TestTheNodesOwnCredentials are used where a sink has none.
func TestTheNodesOwnCredentials(t *testing.T) {
	none := t.TempDir() + "/none"
	for name, value := range map[string]string{"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": "", "AWS_SESSION_TOKEN": "", "AWS_PROFILE": "", "AWS_CONFIG_FILE": none, "AWS_SHARED_CREDENTIALS_FILE": none,
		"AWS_CONTAINER_CREDENTIALS_FULL_URI": "", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI": "", "AWS_WEB_IDENTITY_TOKEN_FILE": ""} {
		t.Setenv(name, value)
	}
	d := sink.Definition{Name: "s", URL: "s3://results?endpoint=https://" + storeHost}
	_, err := Policy{Allow: []string{storeHost}}.Open(t.Context(), &d, "l")
	require.Equal(t, fault.Unavailable, fault.KindOf(err))
	require.Contains(t, fault.RemedyOf(err), "AWS_ACCESS_KEY_ID")

	t.Setenv("AWS_ACCESS_KEY_ID", storeKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", storeSecret)
	s := google(t)
	require.NoError(t, openStore(t, s, d).Write(t.Context(), "1", nil))
	require.Len(t, s.objects, 1)
}

func TestRemediesOfStores(t *testing.T) {
	for _, code := range []string{codeOSS, codeCOS, codeTOS, "NoSuchBucket", "AccessDenied", "SignatureDoesNotMatch", "PermanentRedirect", "RequestTimeTooSkewed"} {
		require.NotEmpty(t, remedyS3(code), code)
	}
	require.Empty(t, remedyS3("SlowDown"))
	require.Empty(t, codeS3(nil))
}
