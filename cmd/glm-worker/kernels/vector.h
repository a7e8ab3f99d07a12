// Defines the kernels for one instruction set. kernels.c includes it once for each, with:
//
//   NAME(f)  the name of a function or type for this set
//   TARGET   the features that the compiler may use
//   LANES    the floats in a vector
//   DOT      if the set has it: adds four products of unsigned and signed bytes to each lane

#define KERNEL static __attribute__((target(TARGET)))
#define INLINE static inline __attribute__((always_inline, target(TARGET)))
#define UNROLL _Pragma("GCC unroll 16")

#if LANES == 16
#define Floats __m512
#define Ints __m512i
#define V(op) _mm512_##op
#define LOAD_HALVES(p) _mm512_cvtph_ps(_mm256_loadu_si256((const __m256i *)(p)))
#define FOLD(x) (_mm512_castps512_ps256(x) + _mm512_extractf32x8_ps(x, 1))
#else
#define Floats __m256
#define Ints __m256i
#define V(op) _mm256_##op
#define LOAD_HALVES(p) _mm256_cvtph_ps(_mm_loadu_si128((const __m128i *)(p)))
#define FOLD(x) (x)
#endif

// load_rows returns 16 bytes of each of the rows 0, 4, 8 and so on.
INLINE Ints NAME(load_rows)(const char *p, size_t stride) {
#define ROW(n) _mm_loadu_si128((const __m128i *)(p + (n) * stride))
#if LANES == 16
    Ints two = _mm512_inserti32x4(_mm512_castsi128_si512(ROW(0)), ROW(4), 1);
    return _mm512_inserti32x4(_mm512_inserti32x4(two, ROW(8), 2), ROW(12), 3);
#else
    return _mm256_inserti128_si256(_mm256_castsi128_si256(ROW(0)), ROW(4), 1);
#endif
#undef ROW
}

// transpose reads 16 bytes of LANES rows. Lane r of out[k] gets the bytes 4k to 4k+3 of row r.
INLINE void NAME(transpose)(const char *p, size_t stride, Ints out[4]) {
    Ints r[4];
    UNROLL for (int i = 0; i < 4; i++) r[i] = NAME(load_rows)(p + i * stride, stride);
    Ints low01 = V(unpacklo_epi32)(r[0], r[1]), low23 = V(unpacklo_epi32)(r[2], r[3]);
    Ints high01 = V(unpackhi_epi32)(r[0], r[1]), high23 = V(unpackhi_epi32)(r[2], r[3]);
    out[0] = V(unpacklo_epi64)(low01, low23);
    out[1] = V(unpackhi_epi64)(low01, low23);
    out[2] = V(unpacklo_epi64)(high01, high23);
    out[3] = V(unpackhi_epi64)(high01, high23);
}

// low_halves converts the 16-bit float in the low half of each lane.
INLINE Floats NAME(low_halves)(Ints x) {
#if LANES == 16
    return _mm512_cvtph_ps(_mm512_cvtepi32_epi16(x));
#else
    x &= _mm256_set1_epi32(0xffff);
    return _mm256_cvtph_ps(_mm_packus_epi32(_mm256_castsi256_si128(x), _mm256_extracti128_si256(x, 1)));
#endif
}

INLINE Floats NAME(repeat_half)(uint16_t x) {
#if LANES == 16
    return _mm512_cvtph_ps(_mm256_set1_epi16(x));
#else
    return _mm256_cvtph_ps(_mm_set1_epi16(x));
#endif
}

INLINE float NAME(largest)(__m256 x) {
    __m128 m = _mm_max_ps(_mm256_castps256_ps128(x), _mm256_extractf128_ps(x, 1));
    m = _mm_max_ps(m, _mm_movehl_ps(m, m));
    return _mm_cvtss_f32(_mm_max_ss(m, _mm_movehdup_ps(m)));
}

// sums returns the sum of each of four vectors.
INLINE __m128 NAME(sums)(const Floats x[4]) {
    __m256 s = _mm256_hadd_ps(_mm256_hadd_ps(FOLD(x[0]), FOLD(x[1])), _mm256_hadd_ps(FOLD(x[2]), FOLD(x[3])));
    return _mm256_castps256_ps128(s) + _mm256_extractf128_ps(s, 1);
}

#include "attention.h"
#include "blocks.h"
#include "product.h"

#undef KERNEL
#undef INLINE
#undef UNROLL
#undef Floats
#undef Ints
#undef V
#undef LOAD_HALVES
#undef FOLD
#undef NAME
#undef TARGET
#undef LANES
#undef DOT
