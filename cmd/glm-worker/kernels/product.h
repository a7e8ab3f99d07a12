// The product of quantised weights with a batch of tokens; see vector.h.
//
// Each lane computes one row of the weights, so no lanes are ever added, and the result for a token
// does not depend on the other tokens. The tokens are first quantised as for Q8_0, in groups of
// TOKENS. In a group, all tokens of one block follow each other.

#define VECTORS (LANES / 8) // of rows that are computed at once; limited by the registers
#define ROWS (VECTORS * LANES)

// quantize writes a block of a token. For DOT, 128 is added to each byte.
INLINE void NAME(quantize)(const float *x, struct tokens out, bool with_total) {
    __m256 in[4], top = _mm256_setzero_ps();
    UNROLL for (int i = 0; i < 4; i++) {
        in[i] = _mm256_loadu_ps(x + 8 * i);
        top = _mm256_max_ps(top, _mm256_andnot_ps(_mm256_set1_ps(-0.0f), in[i]));
    }
    float largest = NAME(largest)(top), factor = largest > 0 ? 127 / largest : 0;
    __m256i q[4];
    UNROLL for (int i = 0; i < 4; i++) q[i] = _mm256_cvtps_epi32(in[i] * factor);
    __m256i bytes = _mm256_packs_epi16(_mm256_packs_epi32(q[0], q[1]), _mm256_packs_epi32(q[2], q[3]));
    bytes = _mm256_permutevar8x32_epi32(bytes, _mm256_setr_epi32(0, 4, 1, 5, 2, 6, 3, 7));
#ifdef DOT
    bytes ^= _mm256_set1_epi8(-128);
#endif
    _mm256_storeu_si256((__m256i *)out.bytes, bytes);
    *out.scales = _cvtss_sh(largest / 127, 0);
    if (with_total) {
        const __v8si four = (__v8si)q[0] + (__v8si)q[1] + (__v8si)q[2] + (__v8si)q[3];
        *out.totals = four[0] + four[1] + four[2] + four[3] + four[4] + four[5] + four[6] + four[7];
    }
}

INLINE Ints NAME(dot)(Ints sum, Ints token, Ints weights) {
#ifdef DOT
    return DOT(sum, token, weights);
#else
    Ints pairs = V(maddubs_epi16)(V(abs_epi8)(weights), V(sign_epi8)(token, weights));
    return V(add_epi32)(sum, V(madd_epi16)(pairs, V(set1_epi16)(1)));
#endif
}

// multiply adds the products of n tokens with the bytes 4*first to 4*end of a block to their sums.
// n is a constant up to 4.
INLINE void NAME(multiply)(int type, const struct NAME(block) *b, int first, int end, const Ints *start, struct tokens x,
                           Floats (*sums)[VECTORS], int n) {
    Ints dots[4][VECTORS];
    UNROLL for (int k = first; k < end; k++) {
        UNROLL for (int t = 0; t < n; t++) {
            int32_t four;
            memcpy(&four, x.bytes + t * BLOCK + 4 * k, sizeof four);
            UNROLL for (int v = 0; v < VECTORS; v++) {
                dots[t][v] = NAME(dot)(k == first ? start[v] : dots[t][v], V(set1_epi32)(four), b[v].bytes[k]);
            }
        }
    }
    UNROLL for (int t = 0; t < n; t++) {
        const Floats scale = NAME(repeat_half)(x.scales[t]);
        UNROLL for (int v = 0; v < VECTORS; v++) {
            Floats product = V(cvtepi32_ps)(dots[t][v]) * b[v].scale[first / 4];
            if (has_min(type)) product -= b[v].min * (float)x.totals[t];
            sums[t][v] += product * scale;
        }
    }
}

// multiply_all is multiply for any number of tokens.
INLINE void NAME(multiply_all)(int type, const struct NAME(block) *b, int first, int end, struct tokens x, Floats (*sums)[VECTORS], int n) {
    Ints start[VECTORS] = {0}; // cancels the 128 in the bytes of the tokens
#ifdef DOT
    UNROLL for (int v = 0; v < VECTORS; v++) {
        UNROLL for (int k = first; k < end; k++) start[v] = DOT(start[v], V(set1_epi8)(-128), b[v].bytes[k]);
        start[v] = V(sub_epi32)(V(set1_epi32)(0), start[v]);
    }
#endif
    int t = 0;
    for (; t + 4 <= n; t += 4) NAME(multiply)(type, b, first, end, start, from_block(x, t), sums + t, 4);
    for (; t < n; t++) NAME(multiply)(type, b, first, end, start, from_block(x, t), sums + t, 1);
}

// multiply_rows computes ROWS rows for a group of n tokens. type is a constant.
INLINE void NAME(multiply_rows)(int type, const struct ggml_tensor *w, int64_t row, struct tokens x, Floats (*sums)[VECTORS], int n) {
    const size_t stride = w->nb[1], size = w->nb[0], blocks = w->ne[0] / BLOCK, share = ROWS * stride / blocks;
    const char *p = (const char *)w->data + row * stride, *following = p + ROWS * stride;
    memset(sums, 0, n * sizeof *sums);
    for (size_t block = 0; block < blocks; block++, following += share, x = from_block(x, n)) {
        // The processor does not foresee reads from so many rows, so the next ones are requested.
        for (size_t at = 0; at < share; at += 64) _mm_prefetch(following + at, _MM_HINT_T1);
        struct NAME(block) b[VECTORS];
        UNROLL for (int v = 0; v < VECTORS; v++) NAME(read_block)(&b[v], type, p + v * LANES * stride, stride, size, block);
        if (type == GGML_TYPE_Q6_K) {
            NAME(multiply_all)(type, b, 0, 4, x, sums, n);
            NAME(multiply_all)(type, b, 4, 8, x, sums, n);
        } else {
            NAME(multiply_all)(type, b, 0, 8, x, sums, n);
        }
    }
}

KERNEL __attribute__((noinline)) void NAME(multiply_any)(const struct ggml_tensor *w, int64_t row, struct tokens x,
                                                         Floats (*sums)[VECTORS], int n) {
#define CASE(type) case type: NAME(multiply_rows)(type, w, row, x, sums, n); break;
    switch (w->type) { FORMATS(CASE) }
}

KERNEL void NAME(product)(const struct ggml_compute_params *p, struct ggml_tensor *out) {
    const struct ggml_tensor *w = out->src[0], *x = out->src[1];
    const int64_t rows = w->ne[1], blocks = w->ne[0] / BLOCK, tokens = x->ne[1] * x->ne[2];
    uint16_t *scales = (uint16_t *)((char *)p->wdata + tokens * blocks * BLOCK);
    const struct tokens all = {p->wdata, scales, (int16_t *)scales + tokens * blocks};
    for (int64_t first = 0; first < tokens; first += TOKENS) {
        const int64_t n = smaller(TOKENS, tokens - first);
        for (int64_t t = 0; t < n; t++) {
            const float *token = (const float *)((const char *)x->data + (first + t) * x->nb[1]);
            for (int64_t b = blocks * p->ith / p->nth, end = blocks * (p->ith + 1) / p->nth; b < end; b++) {
                NAME(quantize)(token + b * BLOCK, from_block(all, first * blocks + b * n + t), has_min(w->type));
            }
        }
    }
    share_work(p);

    const int64_t part_rows = ROWS * (1 + rows / (ROWS * 8 * p->nth));
    Floats sums[TOKENS][VECTORS];
    for (int64_t part = p->ith; part * part_rows < rows; part = next_part(p)) {
        for (int64_t first = 0; first < tokens; first += TOKENS) {
            const int64_t n = smaller(TOKENS, tokens - first);
            for (int64_t row = part * part_rows; row < smaller(rows, (part + 1) * part_rows); row += ROWS) {
                const int64_t own = smaller(ROWS, rows - row), before = ROWS - own; // The last rows overlap earlier ones.
                NAME(multiply_any)(w, row - before, from_block(all, first * blocks), sums, n);
                for (int64_t t = 0; t < n; t++) {
                    float *to = (float *)((char *)out->data + (first + t) * out->nb[1]) + row;
                    if (before == 0) {
                        UNROLL for (int v = 0; v < VECTORS; v++) V(storeu_ps)(to + v * LANES, sums[t][v]);
                    } else {
                        memcpy(to, (float *)sums[t] + before, own * sizeof(float));
                    }
                }
            }
        }
    }
}

#undef VECTORS
#undef ROWS
