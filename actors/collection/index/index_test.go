package index

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/open-autoglm/autoglm/actors/collection"
)

// indexOf makes a file of each chunk, and segments of the given size.
func indexOf(chunks []collection.Chunk, size int) *Index {
	var parts []collection.Part
	for i := range chunks {
		parts = append(parts, collection.Part{File: collection.File{Source: fmt.Sprint(i)}, Chunks: chunks[i : i+1]})
	}
	var segments []*Segment
	for some := range slices.Chunk(parts, size) {
		segments = append(segments, NewSegment(some))
	}
	return New(segments)
}

func titles(x *Index, question string, vector []byte, limit int) (all []string) {
	passages, _ := x.Search(question, vector, limit)
	for _, p := range passages {
		all = append(all, p.Title)
	}
	return all
}

func TestWordsMatch(t *testing.T) {
	x := indexOf([]collection.Chunk{
		{Title: "a", Text: "The committee approves vacations."},
		{Title: "b", Text: "Café Müller in Łódź"},
		{Title: "c", Text: "员工每年有二十天带薪年\n假，型号是ＧＬＭ４。"},
		{Title: "d", Text: "假日和年份，猫"},
		{Title: "e", Text: "東京タワーの高さ"},
		{Title: "f", Text: "서울에서 만나요"},
		{Title: "g", Text: "Who is it? Which? What?"},
	}, 3)
	for question, want := range map[string]string{
		"Who approved which vacation?": "a", "CAFE muller lodz": "b", "年假": "c", "glm4": "c",
		"猫": "d", "ﾀﾜｰ": "e", "서울": "f", "who is it": "g",
	} {
		require.Equal(t, []string{want}, titles(x, question, nil, 1), question)
	}
	require.Empty(t, titles(x, "zebra", nil, 8))
	require.Empty(t, titles(x, "?!", nil, 8))
	require.Empty(t, titles(New(nil), "a", []byte{1}, 8))
}

func TestLinks(t *testing.T) {
	chunks := []collection.Chunk{
		{Title: "Cold Harbour (1994 film)", Text: "Cold Harbour is a film about the winter, directed by Irma Vlasek."},
		{Title: "Cold Harbour (novel)", Text: "Cold Harbour is a book by Tom Ashgrove."},
		{Title: "Irma Vlasek", Text: "She comes from Brno."},
		{Title: "Tom Ashgrove", Text: "He lives in Leeds."},
		{Title: "Tom", Text: "A given name."},
		{Title: "Winter", Text: "A season."},
		{Title: "Film", Text: "A medium."},
		{Title: "长河（电影）", Text: "该片由林小雨执导。"},
		{Title: "林小雨", Text: "她来自苏州。"},
	}
	for i := range 40 {
		const text = "A film director and author, born in winter. 导演出生在哪里"
		chunks = append(chunks, collection.Chunk{Title: fmt.Sprint("Person ", i), Text: text})
	}
	x := indexOf(chunks, 7)
	for question, want := range map[string][]string{
		"Where was the director of the film Cold Harbour (1994 Film) born?": {"Cold Harbour (1994 film)", "Irma Vlasek"},
		"where was the author of cold harbour (novel) born":                 {"Cold Harbour (novel)", "Tom Ashgrove"},
		"Who made Cold Harbour?":                                            {"Irma Vlasek", "Tom Ashgrove"},
		"长河的导演出生在哪里？":                                                       {"长河（电影）", "林小雨"},
	} {
		got := titles(x, question, nil, 4)
		require.Subset(t, got, want, question)
		for _, common := range []string{"Film", "Winter", "Tom"} {
			require.NotContains(t, got, common, question)
		}
		require.Equal(t, got, titles(indexOf(chunks, 100), question, nil, 4), "segments do not change the ranking")
	}
}

func TestEmbeddings(t *testing.T) {
	vector := func(v ...float32) []byte { return Quantize(v) }
	x := indexOf([]collection.Chunk{
		{Title: "a", Text: "automobile", Vector: vector(-0.9, 0.1)},
		{Title: "b", Text: "banana", Vector: vector(0.9, 0.1)},
		{Title: "c", Text: "car"},
		{Title: "d", Text: "dog", Vector: vector(-1, 0, 0)},
		{Title: "e", Text: "eel", Vector: vector(0, 0)},
	}, 2)
	require.Equal(t, []string{"c"}, titles(x, "car", nil, 8))
	require.Equal(t, []string{"c", "a"}, titles(x, "car", vector(-20, 1), 8))
	_, compared := x.Search("car", vector(-20, 1), 8)
	require.Equal(t, 2, compared)
}
