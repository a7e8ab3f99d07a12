package jinja

import (
	"encoding/json"
	"errors"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// day is a date without leading zeros to hide mistakes: 26 July 2024.
var day = time.Date(2024, 7, 26, 9, 5, 0, 0, time.UTC)

// conversation is what chat templates get.
func conversation() map[string]any {
	turn := func(role, text string) any { return NewDict("role", role, "content", User(text)) }
	return map[string]any{
		"messages":              []any{turn("system", " Be kind. "), turn("user", "Hi\n"), turn("assistant", "<think>\nhm\n</think>\n\nHello"), turn("user", "1+1? 数")},
		"add_generation_prompt": true, "bos_token": "<s>", "eos_token": "</s>", "tools": nil,
	}
}

// cases are templates with what Python's jinja2 makes of them; TestPythonAgrees asks it, where it is installed.
var cases = []struct{ template, want string }{
	// White space: a block takes its newline and the blanks before it along, a minus takes all.
	{"a\n  {% if true %}\n  b\n  {% endif %}\nc\n", "a\n  b\nc"},
	{"a\n  {%- if true -%}\n  b\n  {%- endif %}\nc", "abc"},
	{"a\n  {%+ if true %}\nb{% endif +%}\nc", "a\n  b\nc"},
	{"  {{ 'x' }}  \n  {# no #}\n  y {{- 'z' -}}  \n", "  x  \n  yz"},
	{"x {% if true %}\ny{% endif %} z", "x y z"},
	{"{% raw %}{{ x }}\n{% endraw %}\nz", "{{ x }}\nz"},
	{"{{ {'a': {'b': 1}} }}", "{'a': {'b': 1}}"},
	// Loops
	{"{% for m in messages %}{{ loop.index0 }}{{ loop.first }}{{ loop.last }}{{ m['role'] }};{% endfor %}", "0TrueFalsesystem;1FalseFalseuser;2FalseFalseassistant;3FalseTrueuser;"},
	{"{% for m in messages if m.role == 'user' %}{{ loop.length }}{{ m.content|trim }},{% else %}none{% endfor %}", "2Hi,21+1? 数,"},
	{"{% for m in [] %}x{% else %}none{% endfor %}", "none"},
	{"{% for k, v in {'a': 1, 'b': none}.items() %}{{ k }}={{ v }} {% endfor %}", "a=1 b=None "},
	{"{% for i in range(9) %}{% if i == 2 %}{% continue %}{% endif %}{% if i == 4 %}{% break %}{% endif %}{{ i }}{% endfor %}", "013"},
	{"{% for i in range(5, 0, -2) %}{{ loop.previtem|default('-') }}{{ i }}{{ loop.nextitem is defined }} {% endfor %}", "-5True 53True 31False "},
	{"{% set x = 1 %}{% for i in [1] %}{% set x = 2 %}{% endfor %}{{ x }}", "1"},
	{"{% set ns = namespace(n=0, seen=false) %}{% for m in messages %}{% set ns.n = ns.n + 1 %}{% endfor %}{{ ns.n }}{{ ns.seen }}", "4False"},
	{"{{ loop is defined }}", "False"},
	// Messages as templates take them apart
	{"{% if messages[0]['role'] == 'system' %}{% set rest = messages[1:] %}{{ messages[0].content.strip() }}|{{ rest|length }}{% endif %}", "Be kind.|3"},
	{"{{ messages[-1].content }}{{ messages[::-1][0].role }}{{ messages[2].content.split('</think>')[-1].lstrip('\\n') }}", "1+1? 数userHello"},
	{"{{ messages[2].content.startswith('<think>') and '</think>' in messages[2].content }}", "True"},
	{"{{ messages[2]['content'].rstrip('o').replace('l', 'L', 1).split('\\n', 1)[0] }}", "<think>"},
	{"{{ messages[9] is defined }}{{ messages[0].name is defined }}{{ messages[0].get('name', 'no') }}{{ tools is none }}", "FalseFalsenoTrue"},
	{"{{ messages | selectattr('role', 'equalto', 'user') | map(attribute='content') | join('+') | trim }}", "Hi\n+1+1? 数"},
	{"{{ messages|map(attribute='role')|list|unique|join(',') }}", "system,user,assistant"},
	// Expressions
	{"{{ 1 + 2 * 3 - 4 // 3 }}{{ 7 % 4 }}{{ -7 // 2 }}{{ 2 ** 3 }}{{ 7 / 2 }}{{ 'a' ~ 1 ~ none }}", "63-483.5a1None"},
	{"{{ 'x' if false else 'y' }}{{ 'x' if false }}{{ not true or true and 1 }}{{ '' or 'b' }}{{ 1 < 2 < 3 }}", "y1bTrue"},
	{"{{ 'a' 'b' + \"c\\n\\u00e9\\\\\" }}", "abc\né\\"},
	{"{{ [1, 'two', [true, none], (3,)] }}{{ {'a': 1.0, 'b': 1e20} }}", "[1, 'two', [True, None], (3,)]{'a': 1.0, 'b': 1e+20}"},
	{"{{ 'abcdef'[1:4] }}{{ 'abc'[::-1] }}{{ '数据'[1] }}{{ [1,2,3,4][::2] }}{{ [1,2,3][-2:] }}", "bcdcba据[1, 3][2, 3]"},
	{"{{ 3 is odd }}{{ 'a' is string }}{{ {} is mapping }}{{ 1 is not none }}{{ 2 in [1, 2] }}{{ 'a' not in 'b' }}{{ [] is iterable }}", "TrueTrueTrueTrueTrueTrueTrue"},
	{"{{ x is defined and x }}{{ x|default('d') }}{{ ''|default('e', true) }}{{ x is undefined }}", "FalsedeTrue"},
	{"{{ 'Hello %s, %d' % ('you', 3) }}{{ '%.2f'|format(1.5) }}{{ '{} {a}'.format(1, a=2) }}", "Hello you, 31.501 2"},
	// Filters
	{"{{ {'b': [1, true, none, 1.5], 'a': 'é\"<\\n'}|tojson }}", `{"b": [1, true, null, 1.5], "a": "é\"<\n"}`},
	{"{{ {'b': [1, {}], 'a': []}|tojson(indent=2) }}{{ [1, 2]|tojson(separators=(',', ':')) }}", "{\n  \"b\": [\n    1,\n    {}\n  ],\n  \"a\": []\n}[1,2]"},
	{"{{ 'ab cd'|title }}{{ 'AB'|lower }}{{ 'ab'|upper|length }}{{ 'a\\nb\\n\\nc'|indent(2) }}{{ 'x'|capitalize }}", "Ab Cdab2a\n  b\n\n  cX"},
	{"{{ [3, 1, 2]|sort|first }}{{ [3, 1]|last }}{{ [1, 2]|sum }}{{ '12'|int + 1 }}{{ 2.6|round|int }}{{ -3|abs }}{{ {'b': 1, 'a': 2}|dictsort }}", "1131333[('a', 2), ('b', 1)]"},
	{"{{ none|selectattr('a', 'defined')|list }}{{ none|map('upper')|list }}{% if false %}{{ 1|nope }}{{ 1 is nope }}{% endif %}", "[][]"},
	{"{{ [1, 2, 3]|reject('odd')|list }}{{ ['a', 'b']|map('upper')|join }}{{ {'a': 1}|items|list }}{{ '<b>'|e }}", "[2]AB[('a', 1)]&lt;b&gt;"},
	// Blocks that make text
	{"{% macro turn(role, text='-') %}<{{ role }}>{{ text }}{% endmacro %}{{ turn('a') }}{{ turn('b', text='c') }}", "<a>-<b>c"},
	{"{% macro pair(a, b) %}{{ a }}{{ b }}{% endmacro %}{{ pair(*['x', 'y']) }}", "xy"},
	{"{% macro box() %}[{{ caller() }}]{% endmacro %}{% call box() %}in{% endcall %}", "[in]"},
	{"{% set x %}a{{ 1 }}{% endset %}{{ x|length }}{% filter upper %}{{ x }}{% endfilter %}", "2A1"},
	{"{% set a, b = 1, 2 %}{{ a }}{{ b }}{% if a == 2 %}x{% elif b == 2 %}y{% else %}z{% endif %}", "12y"},
	{"{{ strftime_now('%d %b %Y, %-d %B %H:%M %%') }}", "26 Jul 2024, 26 July 09:05 %"},
	{"{{ bos_token }}{% generation %}x{% endgeneration %}{{ eos_token }}", "<s>x</s>"},
}

func TestRender(t *testing.T) {
	for _, c := range cases {
		template, err := Parse(c.template)
		require.NoError(t, err, c.template)
		got, err := template.Render(conversation(), day)
		require.NoError(t, err, c.template)
		require.Equal(t, c.want, got.String(), c.template)
		if got.from != "" {
			require.Len(t, got.from, len(got.s), c.template)
		}
	}
}

// python renders templates the way Hugging Face's transformers do.
const python = `
import datetime, json, sys
from jinja2 import nodes
from jinja2.ext import Extension, loopcontrols
from jinja2.sandbox import ImmutableSandboxedEnvironment
class Generation(Extension):
    tags = {"generation"}
    def parse(self, parser):
        line = next(parser.stream).lineno
        body = parser.parse_statements(["name:endgeneration"], drop_needle=True)
        return nodes.CallBlock(self.call_method("show"), [], [], body).set_lineno(line)
    def show(self, caller):
        return caller()
e = ImmutableSandboxedEnvironment(trim_blocks=True, lstrip_blocks=True, extensions=[Generation, loopcontrols])
e.filters["tojson"] = lambda x, ensure_ascii=False, indent=None, separators=None, sort_keys=False: json.dumps(
    x, ensure_ascii=ensure_ascii, indent=indent, separators=separators, sort_keys=sort_keys)
e.globals["strftime_now"] = datetime.datetime(2024, 7, 26, 9, 5).strftime
vars, templates = json.load(sys.stdin)
json.dump([e.from_string(t).render(**vars) for t in templates], sys.stdout)
`

// The expected texts are those of the original.
func TestPythonAgrees(t *testing.T) {
	if exec.Command("python3", "-c", "import jinja2").Run() != nil {
		t.Skip("python3 has no jinja2")
	}
	b := &buffer{}
	(&run{steps: stepsMax, bytes: bytesMax}).json(b, value([]any{mapOf(conversation())}), jsonStyle{item: ",", pair: ":"}, 0)
	vars := strings.TrimSuffix(strings.TrimPrefix(string(b.s), "["), "]")
	var templates, want []string
	for _, c := range cases {
		templates, want = append(templates, c.template), append(want, c.want)
	}
	list, err := json.Marshal(templates)
	require.NoError(t, err)
	command := exec.Command("python3", "-c", python)
	command.Stdin = strings.NewReader("[" + vars + "," + string(list) + "]")
	out, err := command.Output()
	require.NoError(t, err)
	var got []string
	require.NoError(t, json.Unmarshal(out, &got))
	for i := range want {
		require.Equal(t, want[i], got[i], templates[i])
	}
}

func mapOf(vars map[string]any) *Dict {
	d := NewDict()
	for name, v := range vars {
		d.set(Plain(name), value(v))
	}
	return d
}

// Whatever a template does with a text, its bytes stay the user's.
func TestOriginOfBytes(t *testing.T) {
	for template, want := range map[string]string{
		"{{ '<|' + x + '|>' }}":                        "<|USER|>",
		"{{ x }}{{ x|trim }}-":                         "USERUSER-",
		"{{ x[1:3] }}{{ x.split('s')[1] }}e":           "SEERe",
		"{{ x.replace('se', 'SE') }}":                  "USER", // the template's own SE is in capitals already
		"{% set y %}a{{ x }}{% endset %}{{ y ~ 'b' }}": "aUSERb",
		"{{ [x, 'b']|join(',') }}{{ x|upper }}":        "USER,bUSER",
		"{{ [x]|tojson }}":                             `["USER"]`,
		"{{ '%s!' % x }}{{ x[::-1] }}":                 "USER!RESU",
		"{% macro m(a) %}{{ a }}b{% endmacro %}{{ m(x) }}{% filter trim %} c{{ x }} {% endfilter %}": "USERbcUSER",
	} {
		parsed, err := Parse(template)
		require.NoError(t, err)
		got, err := parsed.Render(map[string]any{"x": User("user")}, day)
		require.NoError(t, err)
		shown := []byte(got.String())
		for i := range shown {
			if got.FromUser(i, i+1) {
				shown[i] = strings.ToUpper(string(shown[i]))[0]
			} else if shown[i] == '"' && template == "{{ [x]|tojson }}" {
				t.Fatal("quotes of a user's string count as the user's")
			}
		}
		require.Equal(t, want, string(shown), template)
	}
}

func TestErrors(t *testing.T) {
	for template, says := range map[string]string{
		"{% if x %}a":                       "line 1: {% if %} has no {% endif %}",
		"a\n{{ x":                           "line 2: a tag has no end",
		"a\n\n{% include 'x' %}":            `line 3: unknown tag "include"`,
		"{{ x|nope }}":                      `unknown filter "nope"`,
		"{{ x is nope }}":                   `unknown test "nope"`,
		"{{ 1 + }}":                         "the end of the tag",
		"{{ (1 }}":                          "line 1",
		"{{ 'a }}":                          "a string has no end",
		"{# a":                              "a comment has no end",
		"{{ x ? 1 }}":                       `unexpected character '?'`,
		"\n{{ nothing.x }}":                 `line 2: "nothing" is undefined`,
		"{{ 'a' + 1 }}":                     "cannot be combined",
		"{{ 1 // 0 }}":                      "division by zero",
		"{{ 'a'() }}":                       "cannot be called",
		"{% for a, b in [1] %}{% endfor %}": "has not 2 items",
		"{{ 1 < 'a' }}":                     "no order",
		"{% set x.y = 1 %}":                 "no namespace",
	} {
		parsed, err := Parse(template)
		if err == nil {
			_, err = parsed.Render(nil, day)
		}
		require.ErrorContains(t, err, says, template)
	}
	parsed, err := Parse("{{ raise_exception('no ' ~ 1) }}")
	require.NoError(t, err)
	_, err = parsed.Render(nil, day)
	var raised Raised
	require.ErrorAs(t, err, &raised)
	require.Equal(t, Raised("no 1"), raised)
}

// A template from a stranger ends, and takes no more memory than allowed: here a hundredth, to be quick.
func TestLimits(t *testing.T) {
	for _, template := range []string{
		"{% for i in range(10**9) %}{% endfor %}",
		"{% for i in range(9999) %}{% for k in range(9999) %}{% endfor %}{% endfor %}",
		"{{ 'a' * 10**12 }}",
		"{{ [1] * 10**12 }}",
		"{% set ns = namespace(x='aaaa') %}{% for i in range(99) %}{% set ns.x = ns.x + ns.x %}{% endfor %}",
		"{% set ns = namespace(x=[1]) %}{% for i in range(99) %}{% set ns.x = [ns.x, ns.x] %}{% endfor %}{{ ns.x }}",
		"{% macro m() %}{{ m() }}{% endmacro %}{{ m() }}",
		"{% macro a(n) %}{% if n > 0 %}{{ a(n-1) }}{{ a(n-1) }}{% endif %}{% endmacro %}{{ a(90) }}",
		"{{ ('a' * 999999)|replace('a', 'aaaaaaaa')|replace('a', 'aaaaaaaa') }}",
		"{{ 'a'|indent(10**12, true) }}",
		"{{ ('\\n' * 99999)|indent(0)|length }}",
		"{{ 1" + strings.Repeat(" + 1", 3000) + " }}",
		"{% filter trim" + strings.Repeat("|trim", 3000) + " %}{% endfilter %}",
		"{{ range(99)|tojson(indent='a' * 99999)|length }}",
		"{{ range(99)|tojson(separators=['a' * 99999, ''])|length }}",
		"{{ strftime_now('%c' * 99999)|length }}",
		"{{ ('{0}' * 99999).format('') }}",
		"{{ ('%%' * 99999) % () }}",
		"{{ ('a' * 99999).strip('b' * 99999 + 'a') }}",
		"{{ 'b' * 99999 in 'a' * 99999 }}",
		"{% set x = [1] * 9999 %}{% for i in range(99) %}{% set y = x|list %}{% endfor %}",
		"{% set x = [1] * 9999 %}{% for i in range(99) %}{% set y = x|reverse %}{% endfor %}",
		"{% set x = [1] * 9999 %}{% for i in range(99) %}{% set y = x|default(*x) %}{% endfor %}",
	} {
		parsed, err := Parse(template)
		require.NoError(t, err, template)
		_, err = parsed.render(nil, &run{steps: 10_000, bytes: 1 << 20})
		require.ErrorIs(t, err, ErrLimit, template)
	}
	for _, deep := range []string{"{{ " + strings.Repeat("(", 1<<16) + strings.Repeat(")", 1<<16) + " }}", "{{ " + strings.Repeat("- ", 1<<16) + " }}",
		strings.Repeat("{% if 1 %}", 1<<16), "{{ " + strings.Repeat("not ", 1<<16) + " }}"} {
		_, err := Parse(deep)
		require.ErrorContains(t, err, "nested deeper")
	}
}

// Every operation that walks a value ends, also if the value has no end or has 2^60 parts.
func TestLimitsOfValues(t *testing.T) {
	for _, value := range []string{
		"{% set n.a = [n] %}",
		"{% for i in range(60) %}{% set n.a = [n.a, n.a] %}{% endfor %}",
		"{% for i in range(60) %}{% set n.a = [{'a': n.a, 'b': n.a}] %}{% endfor %}",
		"{% for i in range(2100) %}{% set n.a = [n.a] %}{% endfor %}",
	} {
		for _, use := range []string{
			"x == x", "x != x", "x in [x]", "x is eq(x)", "[x, x]|unique|length", "[x].count(x)", "[x].index(x)",
			"[x]|select('in', [x])|length",
			"x", "x|tojson", "x|string", "x ~ ''", "[x]|join", "'%s' % [x]", "'{}'.format(x)", "x|upper", "loop.changed(x)", "[1][x]",
		} {
			template := "{% set n = namespace(a=1) %}" + value + "{% for x in [n.a, n.a] %}{{ " + use + " }}{% endfor %}"
			parsed, err := Parse(template)
			require.NoError(t, err, template)
			_, err = parsed.render(nil, &run{steps: 20_000, bytes: 1 << 20})
			require.ErrorIs(t, err, ErrLimit, template)
		}
	}
}

func TestLimitsOfTimeAndText(t *testing.T) {
	parsed, err := Parse("{{ raise_exception('a' * 99999) }}")
	require.NoError(t, err)
	_, err = parsed.Render(nil, day)
	require.Less(t, len(err.Error()), 2*messageMax)
	_, err = parsed.render(nil, &run{steps: stepsMax, bytes: bytesMax, deadline: time.Unix(1, 0)})
	require.ErrorIs(t, err, ErrLimit)
	_, err = Parse(strings.Repeat("a", sourceMax+1))
	require.ErrorIs(t, err, ErrLimit)
}

// FuzzTemplate: no template may panic, hang or take memory without bound.
func FuzzTemplate(f *testing.F) {
	for _, c := range cases {
		f.Add(c.template)
	}
	f.Fuzz(func(t *testing.T, source string) {
		parsed, err := Parse(source)
		if err != nil {
			return
		}
		out, err := parsed.Render(conversation(), day)
		var e *Error
		if err != nil && !errors.As(err, &e) {
			t.Fatal(err)
		}
		if out.from != "" {
			require.Len(t, out.from, len(out.s))
		}
	})
}
