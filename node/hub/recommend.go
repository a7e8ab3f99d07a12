package hub

// Recommendation is a model that suits the embedded engine.
type Recommendation struct {
	Reference string `json:"reference"`
	Embeds    bool   `json:"embeds"`
	Bytes     int64  `json:"bytes"`  // of the GGUF file, about
	Memory    int64  `json:"memory"` // bytes that a node with the model needs at least, about
	Tested    bool   `json:"tested"` // this project has pulled the model and checked its answers
	Note      string `json:"note"`
}

const megabyte = 1_000_000

// recommendations has GLM first, and the larger models of each family first.
var recommendations = []Recommendation{
	{Reference: "unsloth/GLM-4.7-Flash-GGUF:Q4_K_M", Bytes: 18_300 * megabyte, Note: "30B parameters, of which 3B are active"},
	{Reference: "unsloth/GLM-4-9B-0414-GGUF:Q4_K_M", Bytes: 6_200 * megabyte, Note: "9B parameters"},
	{Reference: "zai-org/glm-edge-4b-chat-gguf:Q4_K_M", Bytes: 2_630 * megabyte, Note: "4B parameters"},
	{Reference: "zai-org/glm-edge-1.5b-chat-gguf:Q4_K_M", Bytes: 980 * megabyte, Note: "1.5B parameters"},
	{Reference: "HuggingFaceTB/SmolLM2-1.7B-Instruct", Bytes: 1_820 * megabyte, Tested: true, Note: "English"},
	{Reference: "HuggingFaceTB/SmolLM2-360M-Instruct", Bytes: 387 * megabyte, Tested: true, Note: "English; for trials, often wrong"},
	{Reference: "sentence-transformers/all-MiniLM-L6-v2", Bytes: 46 * megabyte, Embeds: true, Tested: true,
		Note: "English; 384 dimensions"},
}

// Recommend returns the models that fit into memory bytes, and those that do not. If memory is 0,
// which means unknown, all models fit.
func Recommend(memory int64) (fitting, tooLarge []Recommendation) {
	for _, r := range recommendations {
		r.Memory = r.Bytes + 400*megabyte // the node and the buffers of a worker
		if !r.Embeds {
			r.Memory += min(r.Bytes/2, 1500*megabyte) // the cache of a few requests
		}
		if memory <= 0 || r.Memory <= memory {
			fitting = append(fitting, r)
		} else {
			tooLarge = append(tooLarge, r)
		}
	}
	return fitting, tooLarge
}
