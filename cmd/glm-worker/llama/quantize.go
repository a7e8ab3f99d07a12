package llama

// #include <stdlib.h>
// #include "abi.h"
// #include "quantize.h"
import "C"

import (
	"errors"
	"unsafe"
)

// Quantizations maps the names of the quantisations that need no importance matrix to llama.cpp's
// numbers for them.
var Quantizations = map[string]int{
	"Q4_0": 2, "Q4_1": 3, "Q8_0": 7, "Q5_0": 8, "Q5_1": 9, "Q2_K": 10, "Q3_K_S": 11, "Q3_K_M": 12, "Q3_K_L": 13,
	"Q4_K_S": 14, "Q4_K_M": 15, "Q5_K_S": 16, "Q5_K_M": 17, "Q6_K": 18,
}

// Quantize writes the F16 model at the path from to the path to. fileType is a value of
// Quantizations.
func Quantize(from, to string, fileType int) error {
	start()
	in, out := C.CString(from), C.CString(to)
	defer C.free(unsafe.Pointer(in))
	defer C.free(unsafe.Pointer(out))
	params := C.llama_model_quantize_default_params()
	params.ftype = C.int(fileType)
	if C.llama_model_quantize(in, out, &params) != 0 {
		return errors.New(reason())
	}
	return nil
}

// CheckLoads tells whether llama.cpp finds all settings and tensors that it needs in a file.
func CheckLoads(path string) error {
	start()
	name := C.CString(path)
	defer C.free(unsafe.Pointer(name))
	params := C.llama_model_default_params()
	params.n_gpu_layers, params.use_extra_bufts = 0, false
	model := C.llama_model_load_from_file(name, params)
	if model == nil {
		return errors.New(reason())
	}
	C.llama_model_free(model)
	return nil
}
