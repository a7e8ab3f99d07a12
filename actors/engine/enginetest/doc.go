// Package enginetest has a fake engine for tests: an http.Handler that speaks as vLLM, SGLang, llama-server, Ollama, Z.ai, OpenAI or a LiteLLM
// proxy do, in good and in bad times. Only tests import it.
//
// The decision: what distinguishes engines is data. A Profile says how one kind speaks, a State what ails it now, and one handler serves all.
//
//	Profile (its words) ─┐
//	State (Set, SetFor) ─┼─► ServeHTTP ──► Answer(prompt), or what is left of it, or an error
//	request ─────────────┘        └──► Calls, Asked, Most: who asked what, how often, and how many at once
//
//	e := enginetest.New(enginetest.VLLM(), nil)
//	h, err := engine.NewHTTP(engine.HTTPOptions{URL: e.Start(t)})             // on loopback
//	e.Set(enginetest.State{Is: enginetest.Overloaded, RetryAfter: time.Minute})
//
// In a synctest bubble sockets do not work: give HTTPOptions.Dial the engine's Dial, and Close the engine. A change of a Profile's fields
// makes engines that are rarer: Count: Quoted has token counts as strings, Extra: {"error": {}} an empty error beside an answer, Health:
// {Status: 405} a /health that only takes POST, Refuses: {NoMaxTokens} a model that wants max_completion_tokens, Header a gateway that wants a header.
//
// # Sources
//
// Of each source only facts were taken: paths, status codes, fields and messages.
//
//	vLLM          errors, 401, /health        vllm/entrypoints/serve: exception_handling/error_response.py (e115551), middleware/authenticate.py (000a26f),
//	                                          instrumentator/health.py (02a69ad)
//	              503 for chats               vllm/entrypoints/serve/elastic_ep/middleware.py (5f652ca); an engine that is only busy lets requests wait
//	              finish_reason "abort"       vllm/v1/engine/__init__.py
//	SGLang        errors, /health, 503        python/sglang/srt/entrypoints/http_server.py
//	              /tokenize                   python/sglang/srt/entrypoints/openai/serving_tokenize.py (008b79d)
//	llama-server  errors and their statuses   tools/server/server-common.cpp (005b7ea)
//	              503 "Loading model"         tools/server/server-http.cpp (00dd081): on all paths since b7600
//	Ollama        errors, fields, models      openai/openai.go, server/routes.go, server/sched.go (v0.33.0-rc2)
//	              prompts that are shortened  server/prompt.go (v0.33.0-rc2)
//	Z.ai          business codes, statuses    docs.bigmodel.cn/cn/api/api-code, docs.z.ai/api-reference/api-code
//	              finish_reason               docs.bigmodel.cn: "sensitive" and "network_error"
//	OpenAI        errors                      developers.openai.com/api/docs/guides/error-codes
//	LiteLLM       names of errors             litellm/exceptions.py (003d9ff)
//	              /health                     docs.litellm.ai/docs/proxy/health
//
// Not from a source, but of real answers that users quote: the texts for a context that is too long, the wording of Z.ai's 1308 and its time, which
// is China's, and LiteLLM's "No deployments available".
package enginetest
