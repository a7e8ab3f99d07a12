// The part of llama.cpp's C interface for quantisation. See abi.h for why it is declared here;
// quantize_test.go compares it with the real header.
#pragma once
#include <stdbool.h>
#include <stdint.h>

struct llama_model_quantize_params {
    int32_t nthread;
    int ftype, output_tensor_type, token_embedding_type;
    bool allow_requantize, quantize_output_tensor, only_copy, pure, keep_split;
    void *imatrix, *kv_overrides, *tensor_types, *prune_layers;
};

struct llama_model_quantize_params llama_model_quantize_default_params(void);
uint32_t llama_model_quantize(const char *from, const char *to, const struct llama_model_quantize_params *);
