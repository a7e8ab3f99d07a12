// Chooses the kernels for the processor, and decides which operations they compute.
#if defined(__x86_64__) && defined(__linux__)

#include "ggml.h"
#include <immintrin.h>
#include <math.h>
#include <string.h>

enum {
    BLOCK = 32,     // weights that share a scale
    TOKENS = 128,   // that are multiplied with a block while it is in registers
    ROWS_MIN = 32,  // the most rows that a kernel computes at once
    CELLS = 256,    // of the cache that attention weighs at once
    HEAD_MAX = 512, // values of an attention head
};

// FORMATS applies a macro to each type of weights that the kernels read.
#define FORMATS(f) f(GGML_TYPE_Q8_0) f(GGML_TYPE_Q5_0) f(GGML_TYPE_Q4_0) f(GGML_TYPE_Q6_K) f(GGML_TYPE_Q5_K) f(GGML_TYPE_Q4_K)

static inline bool has_min(int type) { return type == GGML_TYPE_Q4_K || type == GGML_TYPE_Q5_K; }

// tokens is a batch in blocks of 32 bytes. Each block has a scale, and the sum of its bytes if the
// weights have minimums.
struct tokens {
    char *bytes;
    uint16_t *scales;
    int16_t *totals;
};

static inline struct tokens from_block(struct tokens t, int64_t n) {
    return (struct tokens){t.bytes + n * BLOCK, t.scales + n, t.totals + n};
}

static inline int64_t smaller(int64_t a, int64_t b) { return a < b ? a : b; }

static inline float parameter(const struct ggml_tensor *t, int i) {
    float x;
    memcpy(&x, &t->op_params[i], sizeof x);
    return x;
}

// share_work waits for all threads. Each then takes the part with its own number, and further
// parts from next_part.
static void share_work(const struct ggml_compute_params *p) {
    if (p->ith == 0) ggml_threadpool_chunk_set(p->threadpool, p->nth);
    ggml_barrier(p->threadpool);
}

static int next_part(const struct ggml_compute_params *p) { return ggml_threadpool_chunk_add(p->threadpool, 1); }

#define NAME(f) f##_avx2
#define TARGET "avx2,fma,f16c"
#define LANES 8
#include "vector.h"

#if __GNUC__ >= 11 || __clang_major__ >= 19
#define HAS_AVX_VNNI
#define NAME(f) f##_avxvnni
#define TARGET "avx2,fma,f16c,avxvnni"
#define LANES 8
#define DOT _mm256_dpbusd_avx_epi32
#include "vector.h"
#endif

#define NAME(f) f##_avx512
#define TARGET "avx2,fma,f16c,avx512f,avx512bw,avx512dq,avx512vl,avx512vnni"
#define LANES 16
#define DOT _mm512_dpbusd_epi32
#include "vector.h"

typedef void operation(const struct ggml_compute_params *, struct ggml_tensor *);

struct kernels {
    const char *name;
    operation *product, *attention;
};

// usable has the kernels that this processor can run. The last one is the fastest.
static struct kernels usable[3];
static int usable_count;

__attribute__((constructor)) static void find_usable(void) {
    __builtin_cpu_init();
    if (!__builtin_cpu_supports("avx2") || !__builtin_cpu_supports("fma")) return; // All of these also have F16C.
    usable[usable_count++] = (struct kernels){"AVX2", product_avx2, attention_avx2};
#ifdef HAS_AVX_VNNI
    if (__builtin_cpu_supports("avxvnni")) usable[usable_count++] = (struct kernels){"AVX-VNNI", product_avxvnni, attention_avxvnni};
#endif
    if (__builtin_cpu_supports("avx512vnni") && __builtin_cpu_supports("avx512bw") && __builtin_cpu_supports("avx512dq") &&
        __builtin_cpu_supports("avx512vl")) {
        usable[usable_count++] = (struct kernels){"AVX-512 VNNI", product_avx512, attention_avx512};
    }
}

const char *kernels_name(void) { return usable_count ? usable[usable_count - 1].name : ""; }

// is_matrix reports whether a tensor is a list of rows of floats at equal distances.
static bool is_matrix(const struct ggml_tensor *t) {
    return t->type == GGML_TYPE_F32 && t->nb[0] == sizeof(float) && t->ne[3] == 1 && (t->ne[2] == 1 || t->nb[2] == t->ne[1] * t->nb[1]);
}

static bool takes_product(const struct ggml_compute_params *p, const struct ggml_tensor *out) {
    const struct ggml_tensor *w = out->src[0], *x = out->src[1];
#define OR_IS(format) || w->type == format
    return (false FORMATS(OR_IS)) && w->ne[1] >= ROWS_MIN && w->ne[2] == 1 && w->ne[3] == 1 && is_matrix(x) && is_matrix(out) &&
           p->wsize >= (size_t)(x->ne[0] / BLOCK * x->ne[1] * x->ne[2]) * (BLOCK + (has_min(w->type) ? 4 : 2));
}

static bool takes_attention(const struct ggml_tensor *out) {
    const struct ggml_tensor *q = out->src[0], *k = out->src[1], *v = out->src[2], *mask = out->src[3];
    bool has_slopes = parameter(out, 1) != 0; // ALiBi
    return q->type == GGML_TYPE_F32 && k->type == GGML_TYPE_F16 && v->type == GGML_TYPE_F16 && mask && mask->type == GGML_TYPE_F16 &&
           !has_slopes && k->ne[0] % 16 == 0 && v->ne[0] % 16 == 0 && v->ne[0] <= HEAD_MAX;
}

bool __real_ggml_cpu_extra_compute_forward(struct ggml_compute_params *, struct ggml_tensor *);

// Each thread of ggml calls this before each operation. It returns true if the operation is done.
bool __wrap_ggml_cpu_extra_compute_forward(struct ggml_compute_params *p, struct ggml_tensor *out) {
    if (__real_ggml_cpu_extra_compute_forward(p, out)) return true; // The weights are not in the layout of the file.
    if (usable_count == 0) return false;
    const struct kernels *best = &usable[usable_count - 1];
    if (out->op == GGML_OP_MUL_MAT && takes_product(p, out)) {
        best->product(p, out);
        return true;
    }
    if (out->op == GGML_OP_FLASH_ATTN_EXT && takes_attention(out)) {
        best->attention(p, out);
        return true;
    }
    return false;
}

#else
const char *kernels_name(void) { return ""; }
#endif
