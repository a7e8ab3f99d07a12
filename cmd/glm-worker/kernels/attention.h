// Attention with a cache of 16-bit floats; see vector.h.
//
// All slots can share one cache, so most cells are hidden from a token. The mask is searched for
// the visible cells 16 at a time, and they are weighed in groups of about CELLS.

// head is the attention of one head of one token.
struct NAME(head) {
    const float *query;
    const char *keys, *values;
    float top, total; // the largest score so far, and the sum of the weights relative to it
    Floats sum[HEAD_MAX / LANES];
    int count; // of the cells in the group
    int32_t cells[CELLS + 32];
    float scores[CELLS + 32];
};

// exp is for x <= 0. It is at least exp(-60), because smaller numbers are slow on some processors.
INLINE Floats NAME(exp)(Floats x) {
    x = V(max_ps)(V(set1_ps)(-60), x);
    Ints n = V(cvtps_epi32)(x * 1.44269504f);
    Floats r = x - V(cvtepi32_ps)(n) * 0.69314718f;
    Floats series = 1 + r * (1 + r * (1.0f / 2 + r * (1.0f / 6 + r * (1.0f / 24 + r * (1.0f / 120 + r * (1.0f / 720))))));
    return (Floats)V(add_epi32)((Ints)series, V(slli_epi32)(n, 23));
}

// score computes the scores of the group, and returns the largest. It pads them with 16 more.
INLINE float NAME(score)(struct NAME(head) *h, const struct ggml_tensor *out, const uint16_t *mask) {
    const struct ggml_tensor *k = out->src[1];
    const float scale = parameter(out, 0), cap = parameter(out, 2);
    for (int i = 0; i < 3; i++) h->cells[h->count + i] = h->cells[0];
    for (int i = 0; i < h->count; i += 4) {
        const int32_t *cells = h->cells + i;
        Floats dots[4] = {0};
        for (int64_t d = 0; d < k->ne[0]; d += LANES) {
            UNROLL for (int c = 0; c < 4; c++) dots[c] += V(loadu_ps)(h->query + d) * LOAD_HALVES(h->keys + cells[c] * k->nb[1] + 2 * d);
        }
        __m128 scores = NAME(sums)(dots) * scale;
        for (int c = 0; cap != 0 && c < 4; c++) scores[c] = cap * tanhf(scores[c] / cap);
        const __m128i bias = _mm_setr_epi16(mask[cells[0]], mask[cells[1]], mask[cells[2]], mask[cells[3]], 0, 0, 0, 0);
        _mm_storeu_ps(h->scores + i, scores + _mm_cvtph_ps(bias));
    }
    for (int i = 0; i < 16; i++) h->scores[h->count + i] = -INFINITY;
    __m256 top = _mm256_set1_ps(h->top);
    for (int i = 0; i < h->count; i += 8) top = _mm256_max_ps(top, _mm256_loadu_ps(h->scores + i));
    return NAME(largest)(top);
}

// add_values updates n vectors of the sum, from vector d on. n is a constant up to 4.
INLINE void NAME(add_values)(struct NAME(head) *h, size_t stride, float keep, int64_t d, int n) {
    Floats sum[4];
    UNROLL for (int j = 0; j < n; j++) sum[j] = h->sum[d + j] * keep;
    for (int i = 0; i < h->count; i++) {
        const char *value = h->values + h->cells[i] * stride + 2 * LANES * d;
        UNROLL for (int j = 0; j < n; j++) sum[j] += LOAD_HALVES(value + 2 * LANES * j) * h->scores[i];
    }
    UNROLL for (int j = 0; j < n; j++) h->sum[d + j] = sum[j];
}

// weigh adds the group to the sum, and empties it.
KERNEL void NAME(weigh)(struct NAME(head) *h, const struct ggml_tensor *out, const uint16_t *mask) {
    const struct ggml_tensor *v = out->src[2];
    const float top = NAME(score)(h, out, mask), keep = expf(h->top - top);
    Floats totals[4] = {0};
    for (int i = 0; i < h->count; i += LANES) {
        const Floats weights = NAME(exp)(V(loadu_ps)(h->scores + i) - top);
        V(storeu_ps)(h->scores + i, weights);
        totals[0] += weights;
    }
    int64_t d = 0;
    for (; d + 4 <= v->ne[0] / LANES; d += 4) NAME(add_values)(h, v->nb[1], keep, d, 4);
    for (; d < v->ne[0] / LANES; d++) NAME(add_values)(h, v->nb[1], keep, d, 1);
    h->top = top;
    h->total = h->total * keep + NAME(sums)(totals)[0];
    h->count = 0;
}

// find_cells adds those of 16 cells to the group that the mask does not hide.
INLINE void NAME(find_cells)(struct NAME(head) *h, const uint16_t *mask, int32_t first, int64_t end) {
    const uint16_t hidden = 0xfc00; // minus infinity
    if (first + 16 <= end) {
        const __m256i some = _mm256_loadu_si256((const __m256i *)(mask + first));
        const int bits = _mm256_movemask_epi8(_mm256_cmpeq_epi16(some, _mm256_set1_epi16(hidden)));
        if (bits == -1) return;
        if (bits == 0) {
            for (int i = 0, count = h->count; i < 16; i++) h->cells[count + i] = first + i;
            h->count += 16;
            return;
        }
    }
    int count = h->count;
    for (int32_t cell = first; cell < smaller(first + 16, end); cell++) {
        h->cells[count] = cell;
        count += mask[cell] != hidden;
    }
    h->count = count;
}

KERNEL void NAME(attend)(struct ggml_tensor *out, int64_t token, int64_t head, int64_t stream) {
    const struct ggml_tensor *q = out->src[0], *k = out->src[1], *v = out->src[2], *m = out->src[3], *sinks = out->src[4];
    const uint16_t *mask = (uint16_t *)((char *)m->data + token * m->nb[1] + head % m->ne[2] * m->nb[2] + stream % m->ne[3] * m->nb[3]);
    struct NAME(head) h;
    h.query = (const float *)((char *)q->data + token * q->nb[1] + head * q->nb[2] + stream * q->nb[3]);
    h.keys = (char *)k->data + head * k->ne[2] / q->ne[2] * k->nb[2] + stream * k->ne[3] / q->ne[3] * k->nb[3];
    h.values = (char *)v->data + head * v->ne[2] / q->ne[2] * v->nb[2] + stream * v->ne[3] / q->ne[3] * v->nb[3];
    h.top = sinks ? ((const float *)sinks->data)[head] : -INFINITY; // A sink is a score without a value.
    h.total = sinks ? 1 : 0;
    h.count = 0;
    memset(h.sum, 0, v->ne[0] * sizeof(float));
    for (int64_t first = 0, end = k->ne[1]; first < end; first += 16) {
        NAME(find_cells)(&h, mask, first, end);
        if (h.count >= CELLS) NAME(weigh)(&h, out, mask);
    }
    if (h.count > 0) NAME(weigh)(&h, out, mask);
    float *to = (float *)((char *)out->data + head * out->nb[1] + token * out->nb[2] + stream * out->nb[3]);
    for (int64_t d = 0; d < v->ne[0] / LANES; d++) V(storeu_ps)(to + d * LANES, h.sum[d] * (h.total == 0 ? 0 : 1 / h.total));
}

// The heads of one token are far apart in the order, so that a thread keeps one head's cache.
KERNEL void NAME(attention)(const struct ggml_compute_params *p, struct ggml_tensor *out) {
    const struct ggml_tensor *q = out->src[0];
    const int64_t tokens = q->ne[1], heads = q->ne[2], all = tokens * heads * q->ne[3], size = 1 + all / (8 * p->nth);
    share_work(p);
    for (int64_t part = p->ith; part * size < all; part = next_part(p)) {
        for (int64_t i = part * size; i < smaller(all, (part + 1) * size); i++) {
            NAME(attend)(out, i % tokens, i / tokens % heads, i / tokens / heads);
        }
    }
}
