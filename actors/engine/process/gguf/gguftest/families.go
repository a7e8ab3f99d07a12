package gguftest

// Families are models with the chat templates, vocabularies and caches that are common.
var Families = []Model{
	{Name: "tiny-llama3", Architecture: "llama", Layers: 2, Begin: "<|begin_of_text|>", End: "<|end_of_text|>", AddsBegin: true,
		Controls: []string{"<|start_header_id|>", "<|end_header_id|>", "<|eot_id|>", "<|eom_id|>"},
		Template: `{{- bos_token }}
{%- if not date_string is defined %}
    {%- set date_string = "26 Jul 2024" %}
{%- endif %}
{%- if messages[0]['role'] == 'system' %}
    {%- set system_message = messages[0]['content'] | trim %}
    {%- set messages = messages[1:] %}
{%- else %}
    {%- set system_message = "" %}
{%- endif %}
{{- "<|start_header_id|>system<|end_header_id|>\n\nToday: " + date_string + "\n\n" + system_message + "<|eot_id|>" }}
{%- for message in messages %}
    {{- '<|start_header_id|>' + message['role'] + '<|end_header_id|>\n\n' + message['content'] | trim + '<|eot_id|>' }}
{%- endfor %}
{%- if add_generation_prompt %}
    {{- '<|start_header_id|>assistant<|end_header_id|>\n\n' }}
{%- endif %}`},
	{Name: "tiny-mistral", Architecture: "llama", Layers: 2, Pieces: true, Begin: "<s>", End: "</s>", AddsBegin: true, Controls: []string{"[INST]", "[/INST]"},
		Template: `{{ bos_token }}{% for message in messages %}{% if (message['role'] == 'user') != (loop.index0 % 2 == 0) %}{{ raise_exception('Roles must alternate: user, assistant, user') }}{% endif %}{% if message['role'] == 'user' %}{{ '[INST] ' + message['content'] + ' [/INST]' }}{% else %}{{ message['content'] + eos_token }}{% endif %}{% endfor %}`},
	{Name: "tiny-qwen3", Architecture: "qwen3", Layers: 2, End: "<|im_end|>", Controls: []string{"<|endoftext|>", "<|im_start|>"}, Words: []string{"<think>", "</think>"},
		Template: `{%- set ns = namespace(last=messages|length - 1) %}
{%- for message in messages[::-1] %}
    {%- if message.role == 'user' and ns.last == messages|length - 1 %}
        {%- set ns.last = messages|length - 1 - loop.index0 %}
    {%- endif %}
{%- endfor %}
{%- for message in messages %}
    {%- set content = message.content %}
    {%- if message.role == 'assistant' and loop.index0 < ns.last and '</think>' in content %}
        {%- set content = content.split('</think>')[-1].lstrip('\n') %}
    {%- endif %}
    {{- '<|im_start|>' + message.role + '\n' + content + '<|im_end|>' + '\n' }}
{%- endfor %}
{%- if add_generation_prompt %}
    {{- '<|im_start|>assistant\n' }}
    {%- if enable_thinking is defined and enable_thinking is false %}
        {{- '<think>\n\n</think>\n\n' }}
    {%- endif %}
{%- endif %}`},
	{Name: "tiny-gemma3", Architecture: "gemma3", Layers: 6, Window: 24, Pieces: true, Begin: "<bos>", End: "<eos>", AddsBegin: true, Controls: []string{"<start_of_turn>", "<end_of_turn>"},
		Template: `{{ bos_token }}
{%- if messages[0]['role'] == 'system' -%}
    {%- set first_user_prefix = messages[0]['content'] + '\n\n' -%}
    {%- set loop_messages = messages[1:] -%}
{%- else -%}
    {%- set first_user_prefix = "" -%}
    {%- set loop_messages = messages -%}
{%- endif -%}
{%- for message in loop_messages -%}
    {%- set role = "model" if message['role'] == 'assistant' else message['role'] -%}
    {{ '<start_of_turn>' + role + '\n' + (first_user_prefix if loop.first else "") }}
    {%- if message['content'] is string -%}
        {{ message['content'] | trim }}
    {%- elif message['content'] is iterable -%}
        {%- for item in message['content'] -%}{{ item['text'] | trim }}{%- endfor -%}
    {%- endif -%}
    {{ '<end_of_turn>\n' }}
{%- endfor -%}
{%- if add_generation_prompt -%}
    {{ '<start_of_turn>model\n' }}
{%- endif -%}`},
	{Name: "tiny-phi-3", Architecture: "phi3", Layers: 2, Pieces: true, Begin: "<s>", End: "<|endoftext|>", AddsBegin: true, Controls: []string{"</s>", "<|system|>", "<|user|>", "<|assistant|>", "<|end|>"},
		Template: `{% for message in messages %}{% if message['role'] == 'system' and message['content'] %}{{'<|system|>
' + message['content'] + '<|end|>
'}}{% elif message['role'] == 'user' %}{{'<|user|>
' + message['content'] + '<|end|>
'}}{% elif message['role'] == 'assistant' %}{{'<|assistant|>
' + message['content'] + '<|end|>
'}}{% endif %}{% endfor %}{% if add_generation_prompt %}{{ '<|assistant|>
' }}{% else %}{{ eos_token }}{% endif %}`},
	{Name: "tiny-mamba", Architecture: "mamba", Layers: 2, End: "<|endoftext|>", Controls: []string{"<|im_start|>", "<|im_end|>"}},
	{Name: "tiny-jamba", Architecture: "jamba", Layers: 4, Begin: "<|startoftext|>", End: "<|im_end|>", AddsBegin: true, Controls: []string{"<|im_start|>"},
		Template: `{{- bos_token -}}{%- for message in messages -%}{{- "<|im_start|>" + message["role"] + "\n" + message["content"] + "<|im_end|>\n" -}}{%- endfor -%}{%- if add_generation_prompt -%}{{- "<|im_start|>assistant\n" -}}{%- endif -%}`},
}
