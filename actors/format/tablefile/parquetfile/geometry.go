package parquetfile

import (
	"math"
	"math/bits"
)

// Types of geometries in well-known binary (WKB).
const (
	wkbPoint = iota + 1
	wkbLineString
	wkbPolygon
	wkbCollection = 7
)

var (
	geometryNames = [...]string{
		"", "POINT", "LINESTRING", "POLYGON", "MULTIPOINT", "MULTILINESTRING", "MULTIPOLYGON", "GEOMETRYCOLLECTION",
	}
	dimensionNames = [...]string{" ", " Z ", " M ", " ZM "}
)

// wkb converts well-known binary to well-known text.
type wkb struct {
	input
	out       []byte
	bigEndian bool
}

// appendGeometry appends a geometry as well-known text, if v is valid well-known binary.
func appendGeometry(out, v []byte) (result []byte, ok bool) {
	g := wkb{input: input{rest: v}, out: out}
	g.geometry(true, 0)
	return g.out, !g.failed && len(g.rest) == 0
}

func (g *wkb) geometry(withName bool, depth int) {
	g.bigEndian = g.unsigned(1) == 0
	code := g.number(4)
	kind, dimensions := code%1000, code/1000
	if kind < wkbPoint || kind > wkbCollection || dimensions > 3 || depth > depthMax {
		g.fail()
		return
	}
	if withName {
		g.out = append(append(g.out, geometryNames[kind]...), dimensionNames[dimensions]...)
	}
	point := func() {
		for i := range 2 + bits.OnesCount64(dimensions) {
			if i > 0 {
				g.out = append(g.out, ' ')
			}
			g.out, _ = appendFloat(g.out, math.Float64frombits(g.number(8)), 64)
		}
	}
	switch kind {
	case wkbPoint:
		count, ahead := uint64(1), *g
		x, y := math.Float64frombits(ahead.number(8)), math.Float64frombits(ahead.number(8))
		if math.IsNaN(x) && math.IsNaN(y) {
			g.take(8 * (2 + bits.OnesCount64(dimensions)))
			count = 0
		}
		g.sequence(count, point)
	case wkbLineString:
		g.sequence(g.number(4), point)
	case wkbPolygon:
		g.sequence(g.number(4), func() { g.sequence(g.number(4), point) })
	default:
		g.sequence(g.number(4), func() { g.geometry(kind == wkbCollection, depth+1) })
	}
}

func (g *wkb) sequence(count uint64, item func()) {
	if count == 0 {
		g.out = append(g.out, "EMPTY"...)
		return
	}
	g.out = append(g.out, '(')
	for i := uint64(0); i < count && !g.failed; i++ {
		if i > 0 {
			g.out = append(g.out, ", "...)
		}
		item()
	}
	g.out = append(g.out, ')')
}

func (g *wkb) number(bytes int) uint64 {
	n := g.unsigned(bytes)
	if g.bigEndian {
		return bits.ReverseBytes64(n) >> (64 - 8*bytes)
	}
	return n
}
