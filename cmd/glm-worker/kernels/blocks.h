// Reads a block of 32 weights of LANES rows, from each format of ggml; see vector.h.

// block has one row in each lane. The value of a weight is its byte times a scale, minus min.
struct NAME(block) {
    Ints bytes[8];   // signed
    Floats scale[2]; // of both halves; only Q6_K has two
    Floats min;      // only in Q4_K and Q5_K
};

// bits returns some bits of each byte.
INLINE Ints NAME(bits)(Ints x, int from, int count) { return V(srli_epi32)(x, from) & V(set1_epi8)((1 << count) - 1); }

// byte_of returns one of the four bytes of each lane, with its sign.
INLINE Ints NAME(byte_of)(Ints x, int i) { return V(srai_epi32)(V(slli_epi32)(x, 24 - 8 * i), 24); }

// read_32 is transpose for 32 bytes.
INLINE void NAME(read_32)(const char *p, size_t stride, Ints out[8]) {
    NAME(transpose)(p, stride, out);
    NAME(transpose)(p + 16, stride, out + 4);
}

// read_plain reads Q8_0, Q5_0 and Q4_0: a scale, for Q5_0 the fifth bits, and bytes or nibbles.
INLINE void NAME(read_plain)(struct NAME(block) *b, int type, const char *p, size_t stride) {
    Ints head[4], nibbles[4];
    NAME(transpose)(p, stride, head);
    b->scale[0] = NAME(low_halves)(head[0]);
    if (type == GGML_TYPE_Q8_0) {
        NAME(read_32)(p + 2, stride, b->bytes);
        return;
    }
    const bool five = type == GGML_TYPE_Q5_0;
    const Ints fifth = V(srli_epi32)(head[0], 16) | V(slli_epi32)(head[1], 16);
    NAME(transpose)(p + (five ? 6 : 2), stride, nibbles);
    UNROLL for (int k = 0; k < 8; k++) {
        Ints x = NAME(bits)(nibbles[k % 4], k / 4 * 4, 4);
        if (five) { // The factor moves four adjacent bits to bit 4 of four bytes.
            x |= V(mullo_epi32)(V(srli_epi32)(fifth, 4 * k) & V(set1_epi32)(15), V(set1_epi32)(0x02040810)) & V(set1_epi8)(16);
        }
        b->bytes[k] = V(sub_epi8)(x, V(set1_epi8)(five ? 16 : 8));
    }
}

// read_with_min reads block j of the eight in a group of Q4_K or Q5_K. A group has two factors,
// 6-bit scales and minimums in 12 bytes, for Q5_K the fifth bits, and nibbles.
INLINE void NAME(read_with_min)(struct NAME(block) *b, int type, const char *p, size_t stride, int j) {
    Ints head[4], fifth[8];
    NAME(transpose)(p, stride, head);
    Ints six[2];
    UNROLL for (int i = 0; i < 2; i++) {
        const Ints upper = NAME(bits)(head[3], 4 * i, 4) | V(slli_epi32)(NAME(bits)(head[1 + i], 6, 2), 4);
        six[i] = NAME(byte_of)(j < 4 ? NAME(bits)(head[1 + i], 0, 6) : upper, j % 4);
    }
    b->scale[0] = NAME(low_halves)(head[0]) * V(cvtepi32_ps)(six[0]);
    b->min = NAME(low_halves)(V(srli_epi32)(head[0], 16)) * V(cvtepi32_ps)(six[1]);
    const bool five = type == GGML_TYPE_Q5_K;
    if (five) NAME(read_32)(p + 16, stride, fifth);
    NAME(read_32)(p + (five ? 48 : 16) + j / 2 * 32, stride, b->bytes);
    UNROLL for (int k = 0; k < 8; k++) {
        b->bytes[k] = NAME(bits)(b->bytes[k], j % 2 * 4, 4);
        if (five) b->bytes[k] |= V(slli_epi32)(NAME(bits)(fifth[k], j, 1), 4);
    }
}

// read_six reads block j of the eight in a group of Q6_K. A group has 128 bytes of nibbles, 64 of
// upper bits, 16 scales and their factor.
INLINE void NAME(read_six)(struct NAME(block) *b, const char *p, size_t stride, int j) {
    Ints scales[4], tail[4], upper[8];
    NAME(transpose)(p + 192, stride, scales);
    NAME(transpose)(p + 194, stride, tail);
    const Floats factor = NAME(low_halves)(V(srli_epi32)(tail[3], 16));
    UNROLL for (int i = 0; i < 2; i++) b->scale[i] = factor * V(cvtepi32_ps)(NAME(byte_of)(scales[j / 2], j % 2 * 2 + i));
    NAME(read_32)(p + j / 4 * 64 + j % 2 * 32, stride, b->bytes);
    NAME(read_32)(p + 128 + j / 4 * 32, stride, upper);
    UNROLL for (int k = 0; k < 8; k++) {
        const Ints x = NAME(bits)(b->bytes[k], j % 4 / 2 * 4, 4) | V(slli_epi32)(NAME(bits)(upper[k], j % 4 * 2, 2), 4);
        b->bytes[k] = V(sub_epi8)(x, V(set1_epi8)(32));
    }
}

// read_block reads block n of the rows that begin at p. size is the bytes of a block or group.
INLINE void NAME(read_block)(struct NAME(block) *b, int type, const char *p, size_t stride, size_t size, size_t n) {
    if (type == GGML_TYPE_Q6_K) {
        NAME(read_six)(b, p + n / 8 * size, stride, n % 8);
    } else if (has_min(type)) {
        NAME(read_with_min)(b, type, p + n / 8 * size, stride, n % 8);
    } else {
        NAME(read_plain)(b, type, p + n * size, stride);
    }
}
