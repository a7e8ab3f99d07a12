package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/node/hub/hubtest"
)

// qualityEnv names the chat model of make quality. The tests of this file are skipped without it.
const qualityEnv = "AUTOGLM_QUALITY"

const bankingMessages = "../../actors/pipeline/testdata/banking77-60.csv"

func qualityModel(t *testing.T) string {
	name := os.Getenv(qualityEnv)
	if name == "" {
		t.Skip("run make quality")
	}
	return name
}

// TestQualityOfATable runs README's first example, on an idle machine and with one busy core. It
// reports the times and their ratio, and does not judge them.
func TestQualityOfATable(t *testing.T) {
	name := qualityModel(t)
	path, err := filepath.Abs(bankingMessages)
	require.NoError(t, err)
	classify := func(t *testing.T) time.Duration {
		s := serveModel(t, name)
		s.output(t, "autoglm submit --prompt Hello --max-tokens 1 --wait") // The model is loaded after this.
		began := time.Now()
		rows := jsonRows(t, s.output(t, "autoglm table "+path+" --format jsonl --ask 'Classify this message to a bank: {text}' "+
			"--columns 'topic: card_arrival|exchange_rate|lost_or_stolen_card|request_refund|terminate_account|top_up_failed'"))
		took, right := time.Since(began), 0
		for _, row := range rows {
			if row["topic"] == row["category"] {
				right++
			} else {
				t.Logf("%s instead of %s: %s", row["topic"], row["category"], row["text"])
			}
		}
		attempts, memory := sumOfMetric(t, http.DefaultClient, "http://"+s.node, `autoglm_attempts_total\{.*\}`), peakMemory(t, s.pid)
		for _, pid := range workersOf(t, s.pid) {
			memory += peakMemory(t, pid)
		}
		t.Logf("%d of %d right in %v, %d attempts, %.2f GB", right, len(rows), took.Round(time.Second), attempts-1, float64(memory)/1e9)
		require.GreaterOrEqual(t, right, 45)
		require.Equal(t, len(rows)+1, attempts, "no attempt has failed")
		if strings.Contains(name, "SmolLM2") { // The limit is for models of up to 1.7B parameters.
			require.Less(t, memory, int64(5e9))
		}
		return took
	}
	var idle, busy time.Duration
	t.Run("idle", func(t *testing.T) { idle = classify(t) })
	t.Run("busy", func(t *testing.T) {
		other := exec.CommandContext(t.Context(), "sh", "-c", "while :; do :; done")
		require.NoError(t, other.Start())
		t.Cleanup(func() { _ = other.Wait() })
		busy = classify(t)
	})
	t.Logf("with one busy core it takes %.2f times as long", busy.Seconds()/idle.Seconds())
}

// TestQualityOfEmbeddings counts the requests that the engine gets for 5,000 single texts.
func TestQualityOfEmbeddings(t *testing.T) {
	qualityModel(t)
	s := serveModel(t, hubtest.Embedding)
	messages, texts := tableRows(t, bankingMessages)[1:], make([]string, 5000)
	for i := range texts {
		texts[i] = fmt.Sprint(messages[i%len(messages)][0], " ", i)
	}
	began := time.Now()
	s.embed(t, texts)
	took, requests := time.Since(began), 0
	for _, pid := range workersOf(t, s.pid) {
		args, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		require.NoError(t, err)
		socket := regexp.MustCompile(`--socket\x00([^\x00]+)`).FindStringSubmatch(string(args))[1]
		requests += sumOfMetric(t, socketClient(socket), "http://worker", `glm_worker_http_requests_total\{.*embeddings.*\}`)
	}
	t.Logf("%d texts in %v and %d requests", len(texts), took.Round(time.Second), requests)
	require.Positive(t, requests)
	require.LessOrEqual(t, requests, 200)
}

func socketClient(path string) *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", path)
	}}}
}

// sumOfMetric adds up the series of a server that match a pattern.
func sumOfMetric(t *testing.T, client *http.Client, server, series string) (sum int) {
	resp, err := client.Get(server + "/metrics")
	require.NoError(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	for _, m := range regexp.MustCompile(`(?m)^`+series+` (\d+)$`).FindAllSubmatch(text, -1) {
		n, err := strconv.Atoi(string(m[1]))
		require.NoError(t, err)
		sum += n
	}
	return sum
}
