package cascade

import "math"

// exp approximates e to the power of x <= 0, with the same result on every processor.
func exp(x float32) float32 {
	if x < -20 {
		return 0
	}
	x /= 32
	y := float32(1)
	for n := float32(5); n >= 1; n-- {
		y = 1 + float32(y*x)/n
	}
	for range 5 {
		y = float32(y * y)
	}
	return y
}

// log approximates the natural logarithm of x > 0, with the same result on every processor.
func log(x float64) float64 {
	fraction, exponent := math.Frexp(x)
	z := (fraction - 1) / (fraction + 1)
	sum := float64(float64(exponent) * math.Ln2)
	for n, power := 1.0, z; n < 12; n, power = n+2, power*z*z {
		sum += 2 * power / n
	}
	return sum
}

// dot returns the scalar product of two vectors whose common length is a multiple of 4.
func dot(a, b []float32) float32 {
	var s0, s1, s2, s3 float32
	b = b[:len(a)]
	for i := 0; i < len(a)-3; i += 4 {
		s0 += float32(a[i] * b[i])
		s1 += float32(a[i+1] * b[i+1])
		s2 += float32(a[i+2] * b[i+2])
		s3 += float32(a[i+3] * b[i+3])
	}
	return s0 + s1 + s2 + s3
}

// addScaled adds factor times x to sum.
func addScaled(sum, x []float32, factor float32) {
	x = x[:len(sum)]
	for i := range sum {
		sum[i] += float32(factor * x[i])
	}
}
