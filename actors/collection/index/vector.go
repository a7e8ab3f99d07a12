package index

import (
	"encoding/binary"
	"encoding/json"
	"math"
	"slices"
)

// DimensionsMax bounds the length of a vector.
const DimensionsMax = 8192

// ReadVectors returns the quantized vectors in the response to a request for the embeddings of
// count texts. It returns nil unless each text has one.
func ReadVectors(body []byte, count int) [][]byte {
	var response struct {
		Data []struct {
			Index     int       `json:"index"`
			Embedding embedding `json:"embedding"`
		} `json:"data"`
	}
	if json.Unmarshal(body, &response) != nil {
		return nil
	}
	all := make([][]byte, count)
	for _, d := range response.Data {
		if d.Index >= 0 && d.Index < count && len(d.Embedding) > 0 && len(d.Embedding) <= DimensionsMax {
			all[d.Index] = Quantize(d.Embedding)
		}
	}
	if slices.ContainsFunc(all, func(v []byte) bool { return v == nil }) {
		return nil
	}
	return all
}

// embedding is a list of numbers in JSON, or a text with their little-endian bytes in base64.
type embedding []float32

// UnmarshalJSON implements json.Unmarshaler.
func (e *embedding) UnmarshalJSON(text []byte) error {
	if text[0] != '"' {
		return json.Unmarshal(text, (*[]float32)(e))
	}
	var packed []byte
	if err := json.Unmarshal(text, &packed); err != nil {
		return err
	}
	*e = make([]float32, len(packed)/4)
	_, err := binary.Decode(packed, binary.LittleEndian, []float32(*e))
	return err
}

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
