package process

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDisksThatApplyWeights(t *testing.T) {
	disks := []disk{{"nvme0n1", "259:0", "[none] mq-deadline kyber bfq"}, {"sda", "8:0", "none mq-deadline [bfq]"}, {"sdb", "8:16", "[mq-deadline] none"}}
	for name, c := range map[string]struct {
		disks []disk
		qos   string
		want  weighers
	}{
		"a scheduler that is not chosen": {disks[:1], "", weighers{}},
		"bfq":                            {disks, "", weighers{bfq: []string{"sda"}}},
		"io.cost":                        {disks, "8:16 enable=1 ctrl=auto rpct=0.00\n259:0 enable=0 ctrl=auto\n", weighers{cost: []string{"sdb"}, bfq: []string{"sda"}}},
		"a disk that is gone":            {disks[2:], "8:160 enable=1\n", weighers{}},
	} {
		require.Equal(t, c.want, weighersOf(c.disks, c.qos), name)
	}
	for weight, want := range map[int]int{1: 1, 50: 50, 100: 100, 101: 100, 5050: 550, 10000: 1000} {
		require.Equal(t, want, bfqWeight(weight), weight)
	}
}

func TestFindWeighers(t *testing.T) {
	sys, root := t.TempDir(), t.TempDir()
	for path, text := range map[string]string{
		filepath.Join(sys, "sda", "dev"):                "8:0\n",
		filepath.Join(sys, "sda", "queue", "scheduler"): "[none] bfq\n",
		filepath.Join(sys, "dm-0", "dev"):               "253:0\n",
		filepath.Join(root, "io.cost.qos"):              "8:0 enable=1 ctrl=auto\n",
	} {
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	}
	require.Equal(t, weighers{cost: []string{"sda"}}, findWeighers(sys, filepath.Join(root, "system.slice", "autoglm.service")))
	require.False(t, findWeighers(filepath.Join(sys, "none"), root).any())
}
