//go:build !darwin

package process

import "os"

// systemCapacity reports unknown memory on a system without Linux's /proc.
func systemCapacity(cpus int) Capacity { return linuxCapacity(os.DirFS("/"), cpus) }
