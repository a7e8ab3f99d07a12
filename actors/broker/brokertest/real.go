package brokertest

import (
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The subfolders that tools/brokers/install.sh creates.
const (
	kafkaRelease     = "kafka-4.4.0"
	rocketmq5Release = "rocketmq-5.3.3"
	rocketmq4Release = "rocketmq-4.9.7"
	rabbitmqRelease  = "rabbitmq-4.2.5"
)

// realFolder has the servers that make brokers has installed. It is empty in other tests.
var realFolder = os.Getenv("AUTOGLM_BROKERS")

// Real reports whether Servers starts real Kafka and RocketMQ instead of fakes, and RabbitMQ 4.
func Real() bool { return realFolder != "" }

// installed returns a path below the folder of a release.
func installed(t testing.TB, release, path string) string {
	require.FileExists(t, filepath.Join(realFolder, release, "installed"), "run: make brokers")
	return filepath.Join(realFolder, release, path)
}

// javaArguments returns the arguments of java that run a class of a release.
func javaArguments(t testing.TB, release, dir string, more ...string) []string {
	args := []string{"-Xmx512m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Duser.home=" + dir, "-cp", installed(t, release, "lib/*")}
	for _, name := range []string{"java.nio", "sun.nio.ch", "jdk.internal.misc", "jdk.internal.ref"} {
		args = append(args, "--add-opens=java.base/"+name+"=ALL-UNNAMED")
	}
	return append(args, more...)
}

// await waits until a server answers. Otherwise it fails the test with the output of the process.
func (p *process) await(t testing.TB, answers func() error) {
	var err error
	for end := time.Now().Add(5 * startWithin); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if err = answers(); err == nil {
			return
		}
	}
	p.kill()
	require.Fail(t, "the server does not answer", "%v\n%s", err, p.log.String())
}

// requireOnlyLoopback protects the machine from a server that listens on every address.
func requireOnlyLoopback(t testing.TB) {
	all, err := net.Interfaces()
	require.NoError(t, err)
	for _, i := range all {
		isolated := i.Flags&net.FlagUp == 0 || i.Flags&net.FlagLoopback != 0
		require.True(t, isolated, "the test needs a network without %s: run make brokers", i.Name)
	}
}
