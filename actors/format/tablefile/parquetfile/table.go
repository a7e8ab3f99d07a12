package parquetfile

import (
	"errors"
	"io"
	"slices"
)

// table is one file, or the parts in a folder, which have the same columns.
type table struct {
	limits     Limits
	first      *file // gives the schema and the metadata
	parts      []part
	partitions []partition
	rows       int64
	groupBytes int64 // that the row groups take in the footers of a folder
}

// part is one file of a table.
type part struct {
	name   string   // for errors; of a part in a folder, it is the path
	path   string   // below the folder, with slashes
	values []string // for each partition; "" is null
}

// partition is a column whose values are in the names of folders.
type partition struct {
	name    string
	integer bool
}

// group is a row group that has rows.
type group struct {
	record
	file   *file
	part   *part
	rows   int64
	chunks []chunk // for each leaf of the table
	moved  bool    // the file has its columns in another order than the table
}

// groupCursor visits the row groups of a table. It has one part open at a time.
type groupCursor struct {
	table  *table
	opened int // parts
	file   *file
	closer io.Closer
	order  []int // for each leaf of the table, its position in the file
	groups list
}

func (t *table) fields() []*node { return t.first.schema.root.children }

// next returns the next row group, or io.EOF.
func (c *groupCursor) next() (*group, error) {
	for {
		if c.groups.size == 0 {
			if err := c.nextPart(); err != nil {
				return nil, err
			}
			continue
		}
		g := &group{record: c.groups.pop().record(), file: c.file, part: &c.table.parts[c.opened-1], moved: !slices.IsSorted(c.order)}
		if g.rows = g.get(groupRows).int(); g.rows == 0 {
			continue
		}
		chunks := slices.Collect(g.get(groupChunks).items())
		for _, at := range c.order {
			chunk, err := c.file.chunk(chunks[at], c.file.schema.leaves[at])
			if err != nil {
				return nil, named(err, g.part.name)
			}
			g.chunks = append(g.chunks, chunk)
		}
		return g, nil
	}
}

func (c *groupCursor) nextPart() (err error) {
	if err := c.close(); err != nil {
		return err
	}
	t := c.table
	if c.opened == len(t.parts) {
		return io.EOF
	}
	name := t.parts[c.opened].name
	if c.file = t.first; c.opened > 0 {
		if c.file, c.closer, err = openPath(name, t.limits); err != nil {
			return err
		}
	}
	if c.order, err = t.leafOrder(c.file); err != nil {
		return errors.Join(named(err, name), c.close())
	}
	c.groups = c.file.footer.get(fileGroups).list()
	c.opened++
	return nil
}

func (c *groupCursor) close() error {
	closer := c.closer
	if c.closer = nil; closer == nil {
		return nil
	}
	return closer.Close()
}

const sameSchema = "use one part at a time, or write all parts with the same schema"

// leafOrder returns the position in f of each leaf of the table. It refuses other columns or types.
func (t *table) leafOrder(f *file) (order []int, err error) {
	byName := map[string][]*node{}
	for _, n := range f.schema.root.children {
		byName[n.name] = append(byName[n.name], n)
	}
	for _, want := range t.fields() {
		found := byName[want.name]
		if len(found) == 0 {
			return nil, refused(sameSchema, "lacks the column %.100q, which %s has", want.name, t.parts[0].name)
		}
		if !want.sameType(found[0]) {
			return nil, refused(sameSchema, "the column %.100q has another type or nullability than in %s", want.name, t.parts[0].name)
		}
		for leaf := found[0].firstLeaf; leaf < found[0].endLeaf; leaf++ {
			order = append(order, leaf)
		}
		byName[want.name] = found[1:]
	}
	for _, n := range f.schema.root.children {
		if len(byName[n.name]) > 0 {
			return nil, refused(sameSchema, "has the column %.100q, which %s lacks", n.name, t.parts[0].name)
		}
	}
	return order, nil
}

// column returns a reader for one leaf of the table in a row group.
func (g *group) column(leaf *node, memory *pageMemory) columnReader {
	return columnReader{pages: newPageReader(g.file, g.chunks[leaf.firstLeaf], leaf), memory: memory}
}
