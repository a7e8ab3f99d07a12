// The parts of ggml that the kernels use. See llama/abi.h for why they are declared here.
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { GGML_TYPE_F32 = 0, GGML_TYPE_F16 = 1, GGML_TYPE_Q4_0 = 2, GGML_TYPE_Q5_0 = 6, GGML_TYPE_Q8_0 = 8 };
enum { GGML_TYPE_Q4_K = 12, GGML_TYPE_Q5_K = 13, GGML_TYPE_Q6_K = 14 };
enum { GGML_OP_MUL_MAT = 29, GGML_OP_FLASH_ATTN_EXT = 73 };

// The fields after data are left out, because the kernels never allocate a tensor.
struct ggml_tensor {
    int type;
    void *buffer;
    int64_t ne[4]; // elements in each dimension
    size_t nb[4];  // bytes from one element to the next
    int op;
    int32_t op_params[16];
    int32_t flags;
    struct ggml_tensor *src[10];
    struct ggml_tensor *view_src;
    size_t view_offs;
    void *data;
};

struct ggml_threadpool;

struct ggml_compute_params {
    int ith, nth; // this thread, and all threads
    size_t wsize;
    void *wdata; // memory that the threads share
    struct ggml_threadpool *threadpool;
};

void ggml_barrier(struct ggml_threadpool *);
void ggml_threadpool_chunk_set(struct ggml_threadpool *, int value);
int ggml_threadpool_chunk_add(struct ggml_threadpool *, int value);
