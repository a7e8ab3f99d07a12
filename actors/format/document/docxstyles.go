package document

import (
	"cmp"
	"strconv"
	"strings"
)

// listLevels is the number of levels that a list of Word has.
const listLevels = 9

// paragraph has the properties of a paragraph or of a style that the text shows.
type paragraph struct {
	style   string // on which it is based
	heading int    // level from 1; 0: not set; above 9: it is no heading
	list    string // id; "": not set; "0": it is in no list
	level   int    // in the list, from 1; 0: not set
}

// set reads a tag within the properties.
func (p *paragraph) set(t tag) {
	switch t.name {
	case "pStyle", "basedOn":
		p.style = t.short("val")
	case "outlineLvl":
		p.heading = min(max(t.number("val"), 0), listLevels) + 1
	case "numId":
		p.list = t.short("val")
	case "ilvl":
		p.level = min(max(t.number("val"), 0), listLevels-1) + 1
	case "name": // The names of these styles are English in all languages, unlike their ids.
		name := strings.ToLower(t.short("val"))
		if level, err := strconv.Atoi(strings.TrimPrefix(name, "heading ")); err == nil && strings.HasPrefix(name, "heading ") {
			p.heading = max(level, 0)
		} else if name == "title" {
			p.heading = 1
		}
	}
}

// listLevel says how the items of one level are numbered.
type listLevel struct {
	format, pattern string // such as "lowerLetter" and "%1.%2)"
	start           int
	count           int // items since the last item of a higher level
}

// list is an instance of a definition. Instances of one definition continue each other's numbers.
type list struct {
	definition string
	restarts   map[int]int // the number with which a level begins in this instance
}

// styles are the styles and lists of a DOCX file.
type styles struct {
	byID        map[string]*paragraph
	definitions map[string]*[listLevels]listLevel
	lists       map[string]*list
}

func readStyles(p *parts, links map[string][]string) (*styles, error) {
	s := &styles{byID: map[string]*paragraph{}, definitions: map[string]*[listLevels]listLevel{}, lists: map[string]*list{}}
	style, definition, instance, index := &paragraph{}, &[listLevels]listLevel{}, &list{restarts: map[int]int{}}, 0
	err := p.walkAll(append(links["styles"], links["numbering"]...), func(t tag) error {
		if t.text != nil {
			return nil
		}
		switch t.name {
		case "style":
			style = &paragraph{}
			s.byID[t.short("styleId")] = style
		case "/style":
			style = &paragraph{}
		case "abstractNum":
			definition = &[listLevels]listLevel{}
			s.definitions[t.short("abstractNumId")] = definition
		case "/abstractNum":
			definition = &[listLevels]listLevel{}
		case "num":
			instance = &list{restarts: map[int]int{}}
			s.lists[t.short("numId")] = instance
		case "abstractNumId":
			instance.definition = t.short("val")
		case "lvl", "lvlOverride":
			index = min(max(t.number("ilvl"), 0), listLevels-1)
		case "startOverride":
			instance.restarts[index] = t.number("val")
		case "start":
			definition[index].start = t.number("val")
		case "numFmt":
			definition[index].format = t.short("val")
		case "lvlText":
			definition[index].pattern = t.short("val")
		default:
			style.set(t)
		}
		if len(s.byID)+len(s.definitions)+len(s.lists) > entriesMax {
			return tooLarge("the DOCX file has more than %d styles and lists, which is the limit", entriesMax)
		}
		return nil
	})
	return s, err
}

// resolve adds what a paragraph inherits from its styles.
func (s *styles) resolve(p paragraph) paragraph {
	const chainMax = 16 // Styles can be based on each other in a cycle.
	for range chainMax {
		base := s.byID[p.style]
		if base == nil {
			break
		}
		p = paragraph{base.style, cmp.Or(p.heading, base.heading), cmp.Or(p.list, base.list), cmp.Or(p.level, base.level)}
	}
	return p
}

// nextMarker counts a paragraph, and returns its number or bullet. It returns "" outside of lists.
func (s *styles) nextMarker(p paragraph) string {
	instance := s.lists[p.list]
	if instance == nil || s.definitions[instance.definition] == nil {
		return ""
	}
	levels, index := s.definitions[instance.definition], max(p.level, 1)-1
	if start, ok := instance.restarts[index]; ok {
		levels[index].start, levels[index].count = start, 0
		delete(instance.restarts, index)
	}
	levels[index].count++
	for i := index + 1; i < listLevels; i++ {
		levels[i].count = 0
	}
	if levels[index].format == "bullet" {
		return "-"
	}
	marker := levels[index].pattern
	for i, level := range levels {
		marker = strings.ReplaceAll(marker, "%"+strconv.Itoa(i+1), formatNumber(level.start+max(level.count, 1)-1, level.format))
	}
	return strings.TrimSpace(marker)
}

// formatNumber writes a number below 100 in a format of Word. Other numbers get digits.
func formatNumber(n int, format string) string {
	switch {
	case format == "none":
		return ""
	case n < 1 || n > 99:
	case format == "upperLetter", format == "upperRoman":
		return strings.ToUpper(formatNumber(n, "lower"+strings.TrimPrefix(format, "upper")))
	case format == "lowerLetter":
		return strings.Repeat(string(rune('a'+(n-1)%26)), (n-1)/26+1)
	case format == "lowerRoman":
		return strings.Split(",x,xx,xxx,xl,l,lx,lxx,lxxx,xc", ",")[n/10] + strings.Split(",i,ii,iii,iv,v,vi,vii,viii,ix", ",")[n%10]
	case strings.Contains(format, "Counting"): // Chinese and Japanese
		digits := strings.Split(",一,二,三,四,五,六,七,八,九", ",")
		if n < 10 {
			return digits[n]
		}
		return strings.TrimPrefix(digits[n/10], "一") + "十" + digits[n%10]
	}
	return strconv.Itoa(n)
}
