// Compares each kernel that this processor can run with plain loops, and prints the layout of what
// ggml.h declares. With -DREAL_HEADERS, it only prints the layout in ggml's own headers.
#ifdef REAL_HEADERS
#include "ggml-cpu-impl.h"
#else
#include "../kernels.c"
#endif
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#define AT(type, field) printf(#field " %zu %zu\n", offsetof(struct type, field), sizeof(((struct type *)0)->field))

static void print_layout(void) {
    printf("%d %d %d %d\n", GGML_TYPE_F32, GGML_TYPE_F16, GGML_OP_MUL_MAT, GGML_OP_FLASH_ATTN_EXT);
    printf("%d %d %d %d %d %d\n", GGML_TYPE_Q4_0, GGML_TYPE_Q5_0, GGML_TYPE_Q8_0, GGML_TYPE_Q4_K, GGML_TYPE_Q5_K, GGML_TYPE_Q6_K);
    AT(ggml_tensor, type), AT(ggml_tensor, ne), AT(ggml_tensor, nb), AT(ggml_tensor, op), AT(ggml_tensor, op_params);
    AT(ggml_tensor, src), AT(ggml_tensor, data);
    AT(ggml_compute_params, ith), AT(ggml_compute_params, nth), AT(ggml_compute_params, wsize);
    AT(ggml_compute_params, wdata), AT(ggml_compute_params, threadpool);
}

#ifdef REAL_HEADERS
int main(void) { print_layout(); }
#else

enum { THREADS = 3 };
static pthread_barrier_t barrier;
static int part;
static struct ggml_tensor *running;
static char shared[1 << 20];

void ggml_barrier(struct ggml_threadpool *pool) { pthread_barrier_wait(&barrier); }
void ggml_threadpool_chunk_set(struct ggml_threadpool *pool, int value) { part = value; }
int ggml_threadpool_chunk_add(struct ggml_threadpool *pool, int value) { return __atomic_fetch_add(&part, value, __ATOMIC_RELAXED); }
bool __real_ggml_cpu_extra_compute_forward(struct ggml_compute_params *p, struct ggml_tensor *t) { return false; }

static void *thread(void *number) {
    struct ggml_compute_params p = {(int)(intptr_t)number, THREADS, sizeof shared, shared, NULL};
    if (!__wrap_ggml_cpu_extra_compute_forward(&p, running)) {
        fprintf(stderr, "%s declined operation %d\n", kernels_name(), running->op);
        exit(1);
    }
    return NULL;
}

static void run(struct ggml_tensor *out) {
    pthread_t threads[THREADS];
    running = out;
    for (intptr_t i = 0; i < THREADS; i++) pthread_create(&threads[i], NULL, thread, (void *)i);
    for (int i = 0; i < THREADS; i++) pthread_join(threads[i], NULL);
}

static struct ggml_tensor tensor(int type, size_t size, int64_t a, int64_t b, int64_t c, int64_t d) {
    struct ggml_tensor t = {.type = type, .ne = {a, b, c, d}, .nb = {size}};
    t.nb[1] = size * a;
    t.nb[2] = t.nb[1] * b;
    t.nb[3] = t.nb[2] * c;
    t.data = calloc(d, t.nb[3]);
    return t;
}

#define AT4(t, type, a, b, c, d) (*(type *)((char *)t.data + (a) * t.nb[0] + (b) * t.nb[1] + (c) * t.nb[2] + (d) * t.nb[3]))
#define EACH(i, n) for (int i = 0; i < (n); i++)

static float any(void) { return drand48() * 2 - 1; }
__attribute__((target("f16c"))) static uint16_t half(float x) { return _cvtss_sh(x, 0); }
__attribute__((target("f16c"))) static float single(uint16_t x) { return _cvtsh_ss(x); }

static void expect(const char *what, double want, float got) {
    if (fabs(want - got) <= 1e-4 * (1 + fabs(want))) return;
    fprintf(stderr, "%s, %s: got %g, want %g\n", kernels_name(), what, got, want);
    exit(1);
}

// ggml's own functions read the weights.
typedef void reader(const void *, float *, int64_t);
reader dequantize_row_q4_0, dequantize_row_q5_0, dequantize_row_q8_0, dequantize_row_q4_K, dequantize_row_q5_K, dequantize_row_q6_K;

static const struct format {
    int type, values, size, factors, factors_at;
    reader *read;
} formats[] = {
    {GGML_TYPE_Q4_0, 32, 18, 1, 0, dequantize_row_q4_0},   {GGML_TYPE_Q5_0, 32, 22, 1, 0, dequantize_row_q5_0},
    {GGML_TYPE_Q8_0, 32, 34, 1, 0, dequantize_row_q8_0},   {GGML_TYPE_Q4_K, 256, 144, 2, 0, dequantize_row_q4_K},
    {GGML_TYPE_Q5_K, 256, 176, 2, 0, dequantize_row_q5_K}, {GGML_TYPE_Q6_K, 256, 210, 1, 208, dequantize_row_q6_K},
};

static void check_product(const struct format *f, int rows, int groups, int tokens) {
    const int width = groups * f->values;
    struct ggml_tensor w = tensor(f->type, f->size, groups, rows, 1, 1), x = tensor(GGML_TYPE_F32, 4, width, tokens, 1, 1);
    struct ggml_tensor out = tensor(GGML_TYPE_F32, 4, rows, tokens, 1, 1);
    w.ne[0] = width, out.op = GGML_OP_MUL_MAT, out.src[0] = &w, out.src[1] = &x;
    EACH(i, rows * groups * f->size) ((char *)w.data)[i] = i < 2 * f->size ? -128 : lrand48();
    EACH(r, rows) EACH(g, groups) EACH(i, f->factors) (&AT4(w, uint16_t, g, r, 0, 0))[f->factors_at / 2 + i] = half(any() / 1000);
    EACH(t, tokens) EACH(i, width) AT4(x, float, i, t, 0, 0) = t == 1 ? 0 : t == 2 ? -1 : any();
    run(&out);
    EACH(b, tokens * width / BLOCK) {
        float *in = (float *)x.data + b * BLOCK, largest = 1e-30;
        EACH(i, BLOCK) largest = fmaxf(largest, fabsf(in[i]));
        EACH(i, BLOCK) in[i] = rintf(in[i] * (127 / largest)) * single(half(largest / 127));
    }
    EACH(r, rows) {
        float weights[width];
        f->read(&AT4(w, char, 0, r, 0, 0), weights, width);
        EACH(t, tokens) {
            double want = 0;
            EACH(i, width) want += (double)weights[i] * AT4(x, float, i, t, 0, 0);
            expect("product", want, AT4(out, float, r, t, 0, 0));
        }
    }
}

// The tokens see no cell, all cells, and scattered cells. Two heads share their keys.
static void check_attention(int width, int cells, float cap, bool has_sinks) {
    enum { ASKING = 3, HEADS = 4, STREAMS = 2 };
    struct ggml_tensor q = tensor(GGML_TYPE_F32, 4, width + 16, ASKING, HEADS, STREAMS), sinks = tensor(GGML_TYPE_F32, 4, HEADS, 1, 1, 1);
    struct ggml_tensor k = tensor(GGML_TYPE_F16, 2, width + 16, cells, 2, STREAMS), v = tensor(GGML_TYPE_F16, 2, width, cells, 2, STREAMS);
    struct ggml_tensor mask = tensor(GGML_TYPE_F16, 2, cells, ASKING, 1, STREAMS);
    struct ggml_tensor out = tensor(GGML_TYPE_F32, 4, width, HEADS, ASKING, STREAMS);
    out.op = GGML_OP_FLASH_ATTN_EXT, out.src[0] = &q, out.src[1] = &k, out.src[2] = &v, out.src[3] = &mask;
    out.src[4] = has_sinks ? &sinks : NULL;
    memcpy(out.op_params, (float[]){0.5f, 0, cap}, 3 * sizeof(float));
    EACH(i, STREAMS * q.nb[3] / 4) ((float *)q.data)[i] = any();
    EACH(i, STREAMS * k.nb[3] / 2) ((uint16_t *)k.data)[i] = half(any());
    EACH(i, STREAMS * v.nb[3] / 2) ((uint16_t *)v.data)[i] = half(any());
    EACH(h, HEADS) AT4(sinks, float, h, 0, 0, 0) = 4 * any();
    EACH(s, STREAMS) EACH(t, ASKING) EACH(c, cells) {
        AT4(mask, uint16_t, c, t, 0, s) = half(t == 0 || (t == 2 && (c / 40 % 3 == 1 || any() < 0)) ? -INFINITY : any());
    }
    run(&out);
    EACH(s, STREAMS) EACH(t, ASKING) EACH(h, HEADS) {
        double total = has_sinks ? exp(AT4(sinks, float, h, 0, 0, 0)) : 1e-300, sum[HEAD_MAX] = {0};
        EACH(c, cells) {
            double score = 0;
            EACH(d, k.ne[0]) score += 0.5 * AT4(q, float, d, t, h, s) * single(AT4(k, uint16_t, d, c, h / 2, s));
            const double weight = exp((cap ? cap * tanh(score / cap) : score) + single(AT4(mask, uint16_t, c, t, 0, s)));
            EACH(d, width) sum[d] += weight * single(AT4(v, uint16_t, d, c, h / 2, s));
            total += weight;
        }
        EACH(d, width) expect("attention", sum[d] / total, AT4(out, float, d, h, t, s));
    }
}

int main(void) {
    print_layout();
    pthread_barrier_init(&barrier, NULL, THREADS);
    for (; usable_count > 0; usable_count--) {
        for (const struct format *f = formats; f < formats + sizeof formats / sizeof *formats; f++) {
            check_product(f, 32, 1, 1), check_product(f, 1001, 3, 7), check_product(f, 70, 2, 2 * TOKENS + 3);
        }
        check_attention(16, 5, 0, false), check_attention(64, 2 * CELLS, 0, true), check_attention(112, 3 * CELLS + 7, 2, false);
    }
}
#endif
