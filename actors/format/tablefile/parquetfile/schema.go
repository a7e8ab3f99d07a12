package parquetfile

import (
	"math"
	"slices"
	"strings"
)

// schema is the tree of the fields of a file.
type schema struct {
	root      *node
	leaves    []*node // in the order of the chunks of a row group
	elements  []value // the SchemaElement of each node, depth first
	pathBytes int64   // of the paths of all leaves
}

// node is a field: a group, or a leaf that has values.
type node struct {
	name       string
	parent     *node
	children   []*node
	repetition int
	shape      shape
	def, rep   int // the definition level at which the node has a value; its repetition level

	firstLeaf, endLeaf       int // its range in schema.leaves
	firstElement, endElement int // its range in schema.elements

	physical int
	width    int // bytes of a value; 0 for byte arrays
	logical  logicalType
}

// shape says how a node is shown as JSON.
type shape uint8

const (
	shapeLeaf    shape = iota
	shapeStruct        // an object
	shapeWrapper       // its only child; lists and maps have such levels
	shapePair          // a key and a value of a map
	shapeVariant       // a variant, or a part of one: an encoded "value" or a "typed_value"
)

// widths has the size of a value of each physical type but typeFixed. A boolean becomes one byte.
var widths = [typeFixed + 1]int{typeBoolean: 1, typeInt32: 4, typeInt64: 8, typeInt96: 12, typeFloat: 4, typeDouble: 8}

func parseSchema(elements list, limits Limits) (*schema, error) {
	if elements.size > limits.Columns*nodesPerColumn {
		return nil, tooLarge(fewerColumns, "the schema of the Parquet file has %d fields and groups; the limit is %d",
			elements.size, limits.Columns*nodesPerColumn)
	}
	s := &schema{}
	var err error
	switch s.root, err = s.parseNode(&elements, nil, 0); {
	case err != nil:
		return nil, err
	case elements.size > 0:
		return nil, damaged("its schema has fields that belong to no group")
	case len(s.leaves) == 0:
		return nil, refused("export a table that has columns", "the Parquet file is empty: it has no columns")
	case len(s.leaves) > limits.Columns:
		return nil, tooLarge(fewerColumns, "the Parquet file has %d columns, counting nested fields; the limit is %d",
			len(s.leaves), limits.Columns)
	}
	return s, nil
}

const fewerColumns = "remove the columns that the questions do not need"

func (s *schema) parseNode(elements *list, parent *node, depth int) (*node, error) {
	if depth > depthMax {
		return nil, tooLarge("flatten its nested columns, or store them as JSON text",
			"the schema of the Parquet file is nested more than %d levels deep, which is the limit", depthMax)
	}
	encoded := elements.pop()
	e := encoded.record()
	if !e.get(elementName).present() {
		return nil, damaged("its schema is incomplete")
	}
	n := &node{
		name: string(e.get(elementName).bytes()), parent: parent, logical: logicalTypeOf(e),
		firstLeaf: len(s.leaves), firstElement: len(s.elements),
	}
	s.elements = append(s.elements, encoded)
	if parent != nil {
		n.repetition, n.def, n.rep = int(e.get(elementRepetition).int()), parent.def, parent.rep
	}
	if n.repetition != required {
		n.def++
	}
	if n.repetition == repeated {
		n.rep++
	}
	for range e.get(elementChildren).int() {
		child, err := s.parseNode(elements, n, depth+1)
		if err != nil {
			return nil, err
		}
		n.children = append(n.children, child)
	}
	switch {
	case n.repetition < required || n.repetition > repeated:
		return nil, damaged("the field %.100q has an unknown repetition", n.path())
	case parent == nil: // An annotation of the root has no meaning.
	case len(n.children) > 0:
		n.setGroupShape()
	case !n.setLeafType(e):
		return nil, damaged("the field %.100q has neither a known type nor fields of its own", n.path())
	default:
		s.leaves = append(s.leaves, n)
	}
	n.endLeaf, n.endElement = len(s.leaves), len(s.elements)
	if parent != nil {
		s.pathBytes += int64(len(n.name)+1) * int64(n.endLeaf-n.firstLeaf)
	}
	return n, nil
}

func (n *node) setLeafType(e record) (valid bool) {
	physical, length := e.get(elementType).int(), e.get(elementTypeLength).int()
	if !e.get(elementType).present() || physical < 0 || physical > typeFixed {
		return false
	}
	n.physical, n.width = int(physical), widths[physical]
	if physical == typeFixed {
		n.width = int(length)
		return length > 0 && length <= math.MaxInt32
	}
	return true
}

// setGroupShape applies the rules of the format for lists and maps, also those for older writers.
func (n *node) setGroupShape() {
	n.shape = shapeStruct
	if n.logical.kind == logicalVariant && n.child("metadata").isBytes() && n.isVariant(1) {
		n.markVariant()
		return
	}
	if n.logical.kind != logicalList && n.logical.kind != logicalMap || len(n.children) != 1 || n.children[0].repetition != repeated {
		return
	}
	n.shape = shapeWrapper
	switch item := n.children[0]; {
	case n.logical.kind == logicalMap && len(item.children) == 2:
		item.shape = shapePair
	case len(item.children) == 1 && item.children[0].repetition != repeated && item.name != "array" && item.name != n.name+"_tuple":
		item.shape = shapeWrapper
	}
}

func (n *node) child(name string) *node {
	if at := slices.IndexFunc(n.children, func(c *node) bool { return c.name == name }); at >= 0 {
		return n.children[at]
	}
	return nil
}

func (n *node) isBytes() bool {
	return n != nil && n.shape == shapeLeaf && n.physical == typeByteArray && n.repetition != repeated
}

// names returns the names from the top-level field down to the node.
func (n *node) names() []string {
	if n.parent == nil {
		return nil
	}
	return append(n.parent.names(), n.name)
}

func (n *node) path() string { return strings.Join(n.names(), ".") }

// sameType reports whether the chunks of one node are valid for the other. The names of the inner
// levels of lists and maps differ between writers and do not count.
func (n *node) sameType(other *node) bool {
	return n.repetition == other.repetition && n.shape == other.shape && n.physical == other.physical && n.width == other.width &&
		n.logical == other.logical && slices.EqualFunc(n.children, other.children, func(a, b *node) bool {
		return (a.name == b.name || n.shape == shapeWrapper || n.shape == shapePair) && a.sameType(b)
	})
}
