package index

import "math"

// Quantize converts an embedding to one signed byte for each dimension. It keeps the direction,
// which is all that the cosine needs.
func Quantize(embedding []float32) []byte {
	var largest float64
	for _, x := range embedding {
		largest = max(largest, math.Abs(float64(x)))
	}
	vector := make([]byte, len(embedding))
	for i, x := range embedding {
		if x != 0 {
			vector[i] = byte(int8(math.Round(float64(x) / largest * math.MaxInt8)))
		}
	}
	return vector
}

func dot(a, b []byte) (sum int) {
	b = b[:len(a)]
	for i, x := range a {
		sum += int(int8(x)) * int(int8(b[i]))
	}
	return sum
}

// blend averages the relevance of each passage that has an embedding with its similarity to the
// question. Models differ in the range of their cosines, so the similarity is 0 for the mean cosine
// and 1 for the highest one. blend returns the number of passages that it could compare.
func (x *Index) blend(relevance []float32, question []byte) (compared int) {
	if dot(question, question) == 0 {
		return 0
	}
	usable := func(e *entry) bool { return e.norm > 0 && len(e.Vector) == len(question) }
	cosines := make([]float32, len(x.entries)) // multiplied by the length of the question's vector
	sum, highest := 0.0, float32(math.Inf(-1))
	for i, e := range x.entries {
		if usable(e) {
			cosines[i] = float32(dot(question, e.Vector)) / e.norm
			sum, highest, compared = sum+float64(cosines[i]), max(highest, cosines[i]), compared+1
		}
	}
	mean := float32(sum / float64(max(compared, 1)))
	for i, e := range x.entries {
		if usable(e) && highest > mean {
			relevance[i] = (relevance[i] + max(cosines[i]-mean, 0)/(highest-mean)) / 2
		}
	}
	return compared
}
