package enginetest

import (
	"net/http"
	"strconv"
	"time"
)

// Profiles returns one of each kind of engine, as it is by default.
func Profiles() []Profile {
	return []Profile{VLLM(), SGLang(), LlamaServer(), Ollama(), ZAI(), OpenAI(), LiteLLM(OpenAI())}
}

var released = time.Date(2026, time.March, 4, 5, 6, 7, 0, time.UTC)

const notFound = `{"detail":"Not Found"}` // FastAPI's

// VLLM is `vllm serve`.
func VLLM() Profile {
	bad := func(message, param string) Failure {
		return Failure{Status: 400, Message: message, Type: "BadRequestError", Code: 400, Param: param}
	}
	return Profile{
		Name: "vllm", Base: "/v1", Context: 8192, Tokenize: TokenizeMessages, Thought: "reasoning", Cut: "abort", Filter: "content_filter",
		Health: Probe{Open: true}, Models: []Model{{"glm-4-9b", released}},
		Card:  map[string]any{"owned_by": "vllm", "root": "/models/glm-4-9b", "parent": nil, "max_model_len": 8192, "permission": []any{}},
		Extra: map[string]any{"service_tier": nil, "system_fingerprint": nil, "prompt_logprobs": nil, "prompt_token_ids": nil, "kv_transfer_params": nil},
		Errors: map[Condition]Failure{
			Starting:     {}, // it listens once the model is loaded
			Overloaded:   {Status: 503, Body: `{"error":"The model is currently scaling. Please try again later."}`},
			KeyExpired:   {Status: 401, Body: `{"error":"Unauthorized"}`},
			Failing:      {Status: 500, Message: "EngineCore encountered an issue. See stack trace (above) for the root cause.", Type: "InternalServerError", Code: 500},
			NotFound:     {Status: 404, Body: notFound},
			NoModel:      {Status: 404, Message: "The model `{model}` does not exist.", Type: "NotFoundError", Code: 404, Param: "model"},
			BadParameter: bad("Invalid request", ""),
			NoImages:     bad("At most 0 image(s) may be provided in one prompt.", ""),
			NoEmbeddings: {Status: 404, Body: notFound},
			TooLong:      bad("The decoder prompt (length {tokens}) is longer than the maximum model length of {context}. Make sure that `max_model_len` is no smaller than the number of text tokens.", ""),
			MaxTokens:    bad("max_tokens={max} cannot be greater than max_model_len={context}. Please request fewer output tokens.", "max_tokens"),
		},
		Codes: map[string]Failure{
			"context length": bad("This model's maximum context length is {context} tokens. However, your prompt contains {tokens} input tokens.", "input_tokens"),
		},
	}
}

// SGLang is sglang.launch_server.
func SGLang() Profile {
	fail := func(status int, kind, message string) Failure {
		return Failure{Status: status, Message: message, Type: kind, Code: status}
	}
	return Profile{
		Name: "sglang", Base: "/v1", Context: 8192, AnyModel: true, Tokenize: TokenizeMessages, Thought: "reasoning_content", Cut: "abort", Filter: "content_filter",
		Health: Probe{Open: true}, Models: []Model{{"glm-4-9b", released}},
		Card:  map[string]any{"owned_by": "sglang", "root": "glm-4-9b", "parent": nil, "max_model_len": 8192},
		Extra: map[string]any{"metadata": map[string]any{"weight_version": "default"}},
		Shape: func(f Failure) any {
			return map[string]any{"object": "error", "message": f.Message, "type": f.Type, "param": nil, "code": f.Code}
		},
		Errors: map[Condition]Failure{
			Starting:     {Status: 503},
			Overloaded:   fail(503, "503", "The request queue is full."),
			KeyExpired:   {Status: 401, Body: `{"error":"Unauthorized"}`},
			Failing:      fail(500, "InternalServerError", "Internal server error: the scheduler is gone"),
			NotFound:     {Status: 404, Body: notFound},
			BadParameter: fail(400, "BadRequestError", "Invalid request"),
			NoImages:     fail(400, "BadRequestError", "The model does not support image input."),
			NoEmbeddings: fail(400, "BadRequestError", "This model does not appear to be an embedding model by default."),
			TooLong:      fail(400, "BadRequestError", "The input ({tokens} tokens) is longer than the model's context length ({context} tokens)."),
		},
	}
}

// LlamaServer is llama-server of llama.cpp, started without --embeddings.
func LlamaServer() Profile {
	fail := func(status int, kind, message string) Failure {
		return Failure{Status: status, Message: message, Type: kind, Code: status}
	}
	long := fail(400, "exceed_context_size_error", "request ({tokens} tokens) exceeds the available context size ({context} tokens), try increasing it")
	long.More = map[string]string{"n_prompt_tokens": "{tokens}", "n_ctx": "{context}"}
	return Profile{
		Name: "llama-server", Base: "/v1", Context: 4096, AnyModel: true, Tokenize: TokenizeContent, Thought: "reasoning_content", NoText: "", Filter: "content_filter",
		Embeddings: Embeddings{InputMax: 512},
		Health:     Probe{Body: `{"status":"ok"}`, Open: true}, List: Probe{Open: true}, Models: []Model{{"glm-4-9b.gguf", released}},
		Card:  map[string]any{"owned_by": "llamacpp", "meta": map[string]any{"n_ctx_train": 131072, "n_params": 9399951360}},
		Extra: map[string]any{"system_fingerprint": "b7600-5d2c83e", "timings": map[string]any{"prompt_n": 3, "predicted_per_second": 41.5}},
		Errors: map[Condition]Failure{
			Starting:      fail(503, "unavailable_error", "Loading model"),
			Overloaded:    fail(503, "unavailable_error", "no slot available"),
			KeyExpired:    fail(401, "authentication_error", "Invalid API Key"),
			Failing:       fail(500, "server_error", "Compute error."),
			NotFound:      fail(404, "not_found_error", "File Not Found"),
			BadParameter:  fail(400, "invalid_request_error", "Invalid request"),
			NoImages:      fail(500, "server_error", "image input is not supported - hint: if this is unexpected, you may need to provide the mmproj"),
			NoEmbeddings:  fail(501, "not_supported_error", "This server does not support embeddings. Start it with `--embeddings`"),
			BatchTooSmall: fail(500, "server_error", "input ({tokens} tokens) is too large to process. increase the physical batch size (current batch size: {batch})"),
			TooLong:       long,
		},
	}
}

// Ollama is `ollama serve`. It has no /health, and shortens what is too long.
func Ollama() Profile {
	fail := func(status int, kind, message string) Failure {
		return Failure{Status: status, Message: message, Type: kind}
	}
	return Profile{
		Name: "ollama", Base: "/v1", Context: 4096, Truncate: true, Thought: "reasoning", NoText: "", Filter: "content_filter",
		Health: Probe{Status: 404}, Models: []Model{{"glm4:9b", released}, {"llama3.2:1b", released.AddDate(0, 1, 0)}},
		Card: map[string]any{"owned_by": "library"}, Extra: map[string]any{"system_fingerprint": "fp_ollama"}, Embeddings: Embeddings{Served: true},
		Errors: map[Condition]Failure{
			Overloaded:   fail(503, "api_error", "server busy, please try again.  maximum pending requests exceeded"),
			Failing:      fail(500, "api_error", "llama runner process has terminated: exit status 2"),
			NotFound:     {Status: 404, Body: "404 page not found"},
			NoModel:      fail(404, "not_found_error", `model "{model}" not found, try pulling it first`),
			BadParameter: fail(400, "invalid_request_error", "invalid request"),
			NoImages:     fail(500, "api_error", "image input is not supported - hint: if this is unexpected, you may need to provide the mmproj"),
		},
	}
}

// ZAI is api.z.ai, which is open.bigmodel.cn in China. It says almost all by a code of its own.
func ZAI() Profile {
	fail := func(status int, code, message string) Failure {
		return Failure{Status: status, Message: message, Code: code}
	}
	codes := map[string]Failure{}
	for code, message := range map[string]string{
		"1302": "Rate limit reached for requests",
		"1303": "The frequency of your requests is too high",
		"1304": "The daily limit of calls of this API is reached",
		"1305": "The service may be temporarily overloaded, please try again later",
		"1308": "Usage limit reached for 5 hour. Your limit will reset at {until}",
		"1309": "Your GLM Coding Plan package has expired",
		"1310": "Weekly/Monthly Limit Exhausted. Your limit will reset at {until}",
		"1312": "This model has too many visitors now, please try again later",
		"1313": "Your account's usage pattern does not comply with the Fair Usage Policy",
		"1113": "Insufficient balance or no resource package. Please recharge.",
	} {
		codes[code] = fail(429, code, message)
	}
	codes["1301"] = fail(400, "1301", "The system detected potentially unsafe or sensitive content in input or generation.")
	return Profile{
		Name: "zai", Base: "/api/paas/v4", Key: "zai-key", Context: 131072, Thought: "reasoning_content", NoText: "", Cut: "network_error", Filter: "sensitive",
		Health: Probe{Status: 404}, Models: []Model{{"glm-4.6", released}, {"glm-4.5", released.AddDate(0, -2, 0)}},
		Card: map[string]any{"owned_by": "z-ai"}, Extra: map[string]any{"request_id": "20261218235959a1b2c3"}, Embeddings: Embeddings{Served: true},
		Codes: codes,
		Shape: func(f Failure) any {
			return map[string]any{"error": map[string]any{"code": f.Code, "message": f.Message}}
		},
		Errors: map[Condition]Failure{
			Overloaded:   codes["1302"],
			QuotaSpent:   codes["1308"],
			NoCredit:     codes["1113"],
			KeyExpired:   fail(401, "1003", "Authentication Token expired, please regenerate or obtain"),
			Failing:      fail(500, "1234", "Network error, please contact customer service"),
			NotFound:     {Status: 404, Body: `{"timestamp":"2026-12-18T23:59:59.000+00:00","status":404,"error":"Not Found","path":"/v4"}`},
			NoModel:      fail(400, "1211", "Unknown Model, please check the model code."),
			BadParameter: fail(400, "1214", "The parameter is invalid. Please check the documentation."),
			NoImages:     fail(400, "1210", "Invalid API parameter, please check the documentation."),
			TooLong:      fail(400, "1261", "Prompt exceeds max length"),
		},
	}
}

// OpenAI is api.openai.com with a reasoning model's refusals left out: add NoMaxTokens and NoZeroTemperature to Refuses for those.
func OpenAI() Profile {
	fail := func(status int, kind string, code any, message string) Failure {
		return Failure{Status: status, Message: message, Type: kind, Code: code}
	}
	const invalid = "invalid_request_error"
	return Profile{
		Name: "openai", Base: "/v1", Key: "sk-openai", Context: 128000, Vision: true, Thought: "reasoning", NoText: "", Filter: "content_filter",
		Health: Probe{Status: 404}, Models: []Model{{"gpt-5", released}}, Card: map[string]any{"owned_by": "system"},
		Extra: map[string]any{"service_tier": "default", "system_fingerprint": nil}, Embeddings: Embeddings{Served: true, InputMax: 8192},
		Errors: map[Condition]Failure{
			Overloaded:    fail(429, "requests", "rate_limit_exceeded", "Rate limit reached for {model} on requests per min (RPM)."),
			NoCredit:      fail(429, "insufficient_quota", "insufficient_quota", "You exceeded your current quota, please check your plan and billing details."),
			QuotaSpent:    fail(429, "insufficient_quota", "insufficient_quota", "You exceeded your current quota, please check your plan and billing details."),
			KeyExpired:    fail(401, invalid, "invalid_api_key", "Incorrect API key provided."),
			Failing:       fail(500, "server_error", nil, "The server had an error while processing your request."),
			NotFound:      fail(404, invalid, "unknown_url", "Invalid URL"),
			NoModel:       fail(404, invalid, "model_not_found", "The model `{model}` does not exist or you do not have access to it."),
			BadParameter:  fail(400, invalid, "unsupported_parameter", "Invalid request"),
			TooLong:       fail(400, invalid, "context_length_exceeded", "This model's maximum context length is {context} tokens. However, your messages resulted in {tokens} tokens."),
			MaxTokens:     fail(400, invalid, "invalid_value", "max_tokens is too large: {max}. This model supports at most {context} completion tokens."),
			BatchTooSmall: fail(400, invalid, nil, "This model's maximum context length is {batch} tokens, however you requested {tokens} tokens."),
		},
	}
}

// exceptions are what LiteLLM calls the errors of the engine behind it.
var exceptions = map[int]string{400: "BadRequestError", 401: "AuthenticationError", 403: "PermissionDeniedError", 404: "NotFoundError", 429: "RateLimitError",
	500: "InternalServerError", 503: "ServiceUnavailableError"}

// LiteLLM is its proxy before another engine, whose errors it wraps in its own words.
func LiteLLM(behind Profile) Profile {
	p := behind
	p.Name, p.Base, p.Key, p.Tokenize, p.Shape = "litellm-"+behind.Name, "/v1", "sk-litellm", NoTokenize, nil
	p.Health, p.List = Probe{Body: `{"healthy_endpoints":[{"model":"` + behind.Name + `"}],"unhealthy_endpoints":[],"healthy_count":1,"unhealthy_count":0}`}, Probe{}
	p.Card = map[string]any{"owned_by": "openai"}
	p.Errors, p.Codes = map[Condition]Failure{}, map[string]Failure{}
	for c, f := range behind.Errors {
		p.Errors[c] = wrap(f, c == TooLong)
	}
	for code, f := range behind.Codes {
		p.Codes[code] = wrap(f, false)
	}
	p.Errors[NotFound] = Failure{Status: 404, Body: notFound}
	p.Errors[Starting] = Failure{} // the proxy itself
	p.Errors[KeyExpired] = Failure{Status: 401, Type: "token_not_found_in_db", Code: "401", Param: "key",
		Message: "Authentication Error, Invalid proxy server token passed. Unable to find token in cache or `LiteLLM_VerificationTokenTable`"}
	p.Codes["cooldown"] = Failure{Status: 429, Message: "No deployments available for selected model, Try again in 5 seconds. Passed model={model}.", Type: "None", Code: "429", Param: "None"}
	return p
}

func wrap(f Failure, long bool) Failure {
	name, message := exceptions[f.Status], f.Message
	if name == "" {
		name = "APIError"
	}
	if f.Body != "" {
		message = f.Body
	}
	w := Failure{Status: f.Status, Message: "litellm." + name + ": " + name + ": OpenAIException - " + message, Code: strconv.Itoa(f.Status)}
	if f.Status == http.StatusTooManyRequests {
		w.Type = "throttling_error"
	}
	if long {
		w.Message = "litellm.ContextWindowExceededError: litellm.BadRequestError: ContextWindowExceededError: OpenAIException - " + message
	}
	return w
}
