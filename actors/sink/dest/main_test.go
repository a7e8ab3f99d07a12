package dest

import (
	"os"
	"testing"
)

// TestMain keeps the AWS SDK from the metadata address of a cloud: no test owns that.
func TestMain(m *testing.M) {
	if err := os.Setenv("AWS_EC2_METADATA_DISABLED", "true"); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}
