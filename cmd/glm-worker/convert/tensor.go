package convert

import (
	"encoding/binary"
	"io"
	"math"
	"os"
	"slices"

	ollama "github.com/ollama/ollama/convert"
	"github.com/x448/float16"
)

// Tensor types of GGUF.
const (
	kindF32 uint32 = 0
	kindF16 uint32 = 1
	kindQ8  uint32 = 8
)

const (
	blockValues = 32      // values of Q8_0 that share a scale
	chunkValues = 1 << 18 // values that are converted at once; a multiple of blockValues
)

// tensor is a tensor of a safetensors file. It implements ollama.Tensor. Ollama's own
// implementation cannot quantise, and keeps three copies of a whole tensor in memory.
type tensor struct {
	name   string
	shape  []uint64 // the outermost dimension first
	dtype  string   // in the safetensors file
	kind   uint32   // in the GGUF file
	path   string
	offset int64
	repack ollama.Repacker // reorders the rows; may be nil
	onRead func(bytes int64)
}

// kindFor chooses the type of a tensor as llama.cpp's own tools do.
func kindFor(name string, shape []uint64, format Format) uint32 {
	switch {
	case len(shape) == 1 || name == "position_embd.weight" || name == "token_types.weight":
		return kindF32
	case format == Q8 && shape[len(shape)-1]%blockValues == 0:
		return kindQ8
	}
	return kindF16
}

func (t *tensor) Name() string                  { return t.name }
func (t *tensor) Shape() []uint64               { return t.shape }
func (t *tensor) Kind() uint32                  { return t.kind }
func (t *tensor) SetRepacker(r ollama.Repacker) { t.repack = r }

func (t *tensor) Clone() ollama.Tensor {
	c := *t
	c.shape = slices.Clone(t.shape)
	return &c
}

// WriteTo writes the values in the tensor's GGUF type.
func (t *tensor) WriteTo(w io.Writer) (written int64, err error) {
	defer recoverAsError(&err) // Ollama's code calls WriteTo in goroutines of its own
	f, err := os.Open(t.path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	spans, err := t.spans()
	if err != nil {
		return 0, err
	}
	width := valueBytes[t.dtype]
	raw, buffer := make([]byte, spans[0].count*width), make([]float32, spans[0].count)
	var encoded []byte
	for _, s := range spans {
		if _, err := f.ReadAt(raw[:s.count*width], t.offset+s.first*width); err != nil {
			return written, err
		}
		decoders[t.dtype](buffer[:s.count], raw)
		encoded = encoders[t.kind](encoded[:0], buffer[:s.count])
		if _, err := w.Write(encoded); err != nil {
			return written, err
		}
		written += int64(len(encoded))
		t.onRead(s.count * width)
	}
	return written, nil
}

// span is a range of the values of a tensor.
type span struct{ first, count int64 }

// spans returns the values in the order in which they are written. No span is longer than the
// first.
func (t *tensor) spans() (spans []span, err error) {
	total := t.values()
	if t.repack == nil {
		for first := int64(0); first < total; first += chunkValues {
			spans = append(spans, span{first, min(chunkValues, total-first)})
		}
		return spans, nil
	}
	// The repackers of all supported families only reorder rows. Repacking a narrow matrix of row
	// numbers gives the order, without the whole tensor in memory.
	const columns = 2
	rows := int64(t.shape[0])
	numbers := make([]float32, rows*columns)
	for i := range numbers {
		numbers[i] = float32(i / columns)
	}
	if numbers, err = t.repack(t.name, numbers, []uint64{uint64(rows), columns}); err != nil {
		return nil, damaged("the tensor %q does not fit config.json: %w", t.name, err)
	}
	for row := range slices.Chunk(numbers, columns) {
		spans = append(spans, span{int64(row[0]) * (total / rows), total / rows})
	}
	return spans, nil
}

func (t *tensor) values() int64 {
	n := int64(1)
	for _, d := range t.shape {
		n *= int64(d)
	}
	return n
}

// decoders fill values from the bytes of a safetensors file.
var decoders = map[string]func(values []float32, raw []byte){
	"F32": func(values []float32, raw []byte) {
		for i := range values {
			values[i] = math.Float32frombits(binary.LittleEndian.Uint32(raw[4*i:]))
		}
	},
	"F16": func(values []float32, raw []byte) {
		for i := range values {
			values[i] = float16.Frombits(binary.LittleEndian.Uint16(raw[2*i:])).Float32()
		}
	},
	"BF16": func(values []float32, raw []byte) {
		for i := range values {
			values[i] = math.Float32frombits(uint32(binary.LittleEndian.Uint16(raw[2*i:])) << 16)
		}
	},
}

// encoders append values in a type of GGUF.
var encoders = map[uint32]func(out []byte, values []float32) []byte{
	kindF32: func(out []byte, values []float32) []byte {
		for _, v := range values {
			out = binary.LittleEndian.AppendUint32(out, math.Float32bits(v))
		}
		return out
	},
	kindF16: func(out []byte, values []float32) []byte {
		for _, v := range values {
			out = binary.LittleEndian.AppendUint16(out, float16.Fromfloat32(v).Bits())
		}
		return out
	},
	kindQ8: appendQ8,
}

// appendQ8 stores each block as a scale in F16, followed by the values as multiples of the scale
// from -127 to 127.
func appendQ8(out []byte, values []float32) []byte {
	const signBit = 1 << 31
	for block := range slices.Chunk(values, blockValues) {
		var largest uint32 // the bits of positive floats have the same order as their values
		for _, v := range block {
			largest = max(largest, math.Float32bits(v)&^signBit)
		}
		scale := math.Float32frombits(largest) / 127
		var inverse float32
		if scale != 0 {
			inverse = 1 / scale
		}
		out = binary.LittleEndian.AppendUint16(out, float16.Fromfloat32(scale).Bits())
		for _, v := range block {
			x := float64(v * inverse)
			out = append(out, byte(int32(x+math.Copysign(0.5, x))))
		}
	}
	return out
}
