import { execFileSync } from 'node:child_process';
import type { JsonObject } from '@lockstep/client/client';
import { readOwnThreadCpuMs } from '@lockstep/contract/cpu-time.fixture';
import { Liquid } from 'liquidjs';
import { describe, expect, it } from 'vitest';
import { parse as parseYaml } from 'yaml';
import { parseTemplate } from '@lockstep/service/delivery/parse-template';
import { renderTemplate } from './render-template.ts';
import { awkwardTexts } from './texts.fixture.ts';

const renderBytes = (text: string, fields: JsonObject): Buffer =>
  renderTemplate({ kind: 'template', text, sourceNames: ['s'] }, [fields]);
const render = (text: string, fields: JsonObject): string => renderBytes(text, fields).toString();

describe('parsing', () => {
  it.each([
    ['{{s.key | base64Decode}}', 'the filter "base64Decode" is unknown; the filters are default, json,'],
    ['{% if s %}{% elsif s | date %}{% endif %}', 'the filter "date" is unknown'],
    ['{{ s.a | default }}', 'the filter "default" takes one argument'],
    ['{{ s.a | json: 2 }}', 'the filter "json" takes no argument'],
    ['{{ s.a | default: a: 1 }}', 'the filter "default" takes one argument'],
    ['{{ with secret "hunter2" }}', "Vault Agent's templates must be converted"],
    ['{{ .Data.data.password }}', "Vault Agent's templates must be converted"],
    ['{{ t.a | default: "hunter2" }}', '"t" is not a source; the sources are s'],
    ['{% if s[t] %}{% endif %}', '"t" is not a source'],
    ['{{ s.a, s.b }}', 'not valid Liquid'],
    ['{{ s.a or "hunter2" | yaml }}', '"or" yields true or false'],
    ['{{ }}', 'not valid Liquid'],
    ...['empty', 'true', '1', 'blank | json'].map((text) => [`{{ ${text} }}`, 'is a constant']),
    ['{{ s.a hunter2', 'not valid Liquid'],
    ['{% if s.a == "hunter2" %}', 'a block has no end tag'],
    ['{% for a in s | json %}{% endfor %}', 'not valid Liquid'],
    ['{% for a in s limit: 1 %}{% endfor %}', 'a loop takes no options'],
    ['{% for a in (1..1000000000) %}{% endfor %}', 'a range is not supported'],
    ['{{ s[(1..1000000000)] }}', 'a range is not supported'],
    ['{% endif %}', 'the tag "endif" is unknown or misplaced'],
    ...['include', 'render', 'layout', 'liquid'].map((tag) => [
      `{% ${tag} "/etc/passwd" %}`,
      `the tag "${tag}" is unknown`,
    ]),
    ['{% if s %}'.repeat(17), 'blocks can have 16 levels'],
  ])('refuses %s, with its line', (text, message) => {
    const parse = (): unknown => parseTemplate(`a\n${text}`, ['s']);
    expect(parse).toThrow(/^line 2 of the template: /);
    expect(parse).toThrow(message);
    expect(parse).not.toThrow('hunter2');
  });
});

describe('rendering', () => {
  const fields = {
    key: 'hunter2',
    none: null,
    empty: '',
    off: false,
    port: 0,
    list: ['a', 'b'],
    'a.b': 'c',
    bytes: '/w==',
  };

  it.each([
    ['{{ s.kye }}', 's.kye is missing; the secret has ["key",'],
    ['{{ s.a.b }}', 's.a.b is missing; for a field with a dot in its name, write {{ s["a.b"] }}'],
    ['{% assign a = s.key | append: s.kye %}', 's.kye is missing'],
    ['{{ s.key | join }}', 'a filter needs a list'],
    ['{{ s.key | append: "%" | url_decode }}', 'a value has the wrong type'],
    ['{{ s.none }}', 's.none is missing'],
    ['{{ s.none.a }}', 's.none.a is missing'],
    ['{{ s.size }}', 's.size is missing'],
    ['{{ s.key.size }}', 's.key.size is missing'],
    ['{{ s.constructor }}', 's.constructor is missing'],
    ['{{ s.list[2] }}', 's.list[2] is missing in "list"'],
    ['{{ s[s.key] }}', 's[s.key] is missing'],
    ['{{ s.kye | json }}', 's.kye is missing'],
    ['{{ s.kye | default: s.other }}', 's.other is missing'],
    ['{{ s.kye | default: nil }}', 'a value is missing'],
    ['{% assign a = s.kye %}{{ a }}', 'a is missing'],
    ['{% assign a = s.kye | yaml %}', 'a value is missing'],
    ['{% assign n = nil %}{% capture a %}{{ n }}{% endcapture %}', 'a value is missing'],
    ['{% for a in s.kye %}{% endfor %}', 's.kye is missing'],
    ['{% for a in s %}{{ a[1] }}{% endfor %}', 'a[1] is missing'],
    ['{% for a in s %}{{ forloop.constructor }}{% endfor %}', 'forloop.constructor is missing'],
    ['{% for a in s.port %}{% endfor %}', 'a loop needs'],
    ['{{ "hunter2!" | base64_decode }}', 'a value is not base64'],
    ['{{ "YQ==YQ==" | base64_decode }}', 'a value is not base64'],
    ['{{ s.bytes | base64_decode | json }}', 'a decoded value is not UTF-8'],
    ['{{ s.key | indent: 33 }}', 'indent needs a number'],
  ])('fails for %s, and quotes no value', (text, message) => {
    expect(() => render(`a\n${text}`, fields)).toThrow(`line 2 of the template: ${message}`);
    expect(() => render(text, fields)).not.toThrow('hunter2');
  });

  it.each([
    ['{"a":{"b":"{{s.key}}"}}', '{"a":{"b":"hunter2"}}'],
    ['{{ s["a.b"] }} {{ s.list }} {{ s.off }} {{ s.port }} <{{ s.empty }}>', 'c ["a","b"] false 0 <>'],
    ['{{ s.kye | default: 1 }} {{ s.none | default: s.key }} {{ s.empty | default: "a" | json }}', '1 hunter2 "a"'],
    ['{{ s.off | default: true }} {{ s.port | default: 1 }}', 'false 0'],
    ['{% if s.kye %}a{% elsif s.port == 0 and not s.off %}b{% else %}c{% endif %}', 'b'],
    ['{% for a in s.list %}{{ a | upcase }}{% unless forloop.last %},{% endunless %}{% endfor %}', 'A,B'],
    ['{% capture a %}{{ s.key }} {% endcapture %}{{ a | shell }}{{ a | strip }}', "'hunter2 'hunter2"],
    ['{% raw %}{{ a }}{% endraw %}{% comment %}{{ b }}{% endcomment %}', '{{ a }}'],
    ['{{ "a\\nb\\n\\nc\\n" | indent: 2 }}', 'a\n  b\n\n  c\n'],
    ['a {{ s.empty | shell }} b', "a '' b"],
    ['<p>{{ "a&b<c" | escape }}</p>', '<p>a&amp;b&lt;c</p>'],
    [`{{ "'>" | append: '"' | escape }}`, '&#39;&gt;&quot;'],
    // A parser turns these characters into spaces in an attribute (XML 1.0, section 3.3.3).
    ['{{ "a\\tb\\r\\n" | escape }}', 'a&#9;b&#13;&#10;'],
    // RFC 4648, section 10.
    ['{{ "fooba" | base64_encode }} {{ "Zm9v\\nYg==\\n" | base64_decode | json }}', 'Zm9vYmE= "foob"'],
  ])('renders %s', (text, expected) => {
    expect(render(text, fields)).toBe(expected);
  });

  it.each([
    'capitalize',
    'lstrip',
    'rstrip',
    'strip_newlines',
    'escape_once',
    'url_decode',
    'append: 1',
    'prepend: "a"',
    'size',
    'replace: ",", "$&"',
    'replace_first: ",", ";"',
    'replace_last: ",", ";"',
    'remove: ","',
    'remove_first: ","',
    'remove_last: ","',
    'split: "," | join',
    'split: "," | join: "-"',
    'split: "," | first',
    'split: "," | last',
    'slice: 2',
    'slice: -3, 2',
    'truncate: 5',
    'truncate: 5, ""',
  ])('agrees with Liquid on %s', (filter) => {
    const text = `{{ s.a | ${filter} }}`;
    for (const a of [' a,B\r\n&amp;<,%41+ ', 'one,,two,'])
      expect(render(text, { a })).toBe(new Liquid().parseAndRenderSync(text, { s: { a } }));
  });

  it("uses the fields of a file's only source as variables", () => {
    const renderFields = (text: string): string =>
      renderTemplate({ kind: 'template', text, sourceNames: undefined }, [fields]).toString();
    expect(renderFields('{{key}} {{ ["a.b"] }}')).toBe('hunter2 c');
    expect(() => renderFields('{{a.b}}')).toThrow('write {{ ["a.b"] }}');
    expect(() => renderFields('{{ size }}')).toThrow('size is missing; the secret has');
  });

  it.each(['\r', '\r\n', '\u0085', '\u2028', '\u2029'])('indents after %j, which ends a line in YAML 1.1', (end) => {
    expect(render('{{ s.a | indent: 2 }}', { a: `a${end}admin: true` })).toBe(`a${end}  admin: true`);
  });

  it('does not evaluate a value', () => {
    expect(render('{{ s.a }}', { a: '{{ s.b }}', b: 'c' })).toBe('{{ s.b }}');
  });

  it('writes decoded bytes unchanged', () => {
    const bytes = Buffer.from(Array.from({ length: 700_000 }, (_, index) => index % 256));
    for (const text of ['{{ s.a | base64_decode }}', '{% capture a %}{{ s.a | base64_decode }}{% endcapture %}{{ a }}'])
      expect(renderBytes(text, { a: bytes.toString('base64') }).equals(bytes)).toBe(true);
  });
});

describe('escaping', () => {
  // test/agent-story checks `yaml` and `properties` with Java's parsers.
  it.each<[string, (text: string) => unknown]>([
    ['{{ s.a | json }}', JSON.parse],
    ['a: {{ s.a | yaml }}', (text) => parseYaml(text, { version: '1.1' }).a],
    ['postgres://a:{{ s.a | url_encode }}@b/c', (text) => decodeURIComponent(new URL(text).password)],
    ['https://a/?b={{ s.a | url_encode }}', (text) => new URL(text).searchParams.get('b')],
    ['A={{ s.a | shell }}', (text) => execFileSync('sh', ['-c', `${text}\nprintf %s "$A"`], { encoding: 'utf8' })],
  ])('keeps every value in %s', (text, read) => {
    expect(awkwardTexts.map((a) => read(render(text, { a })))).toEqual(awkwardTexts);
  });
});

describe('limits', () => {
  const many = Object.fromEntries(Array.from({ length: 9_000 }, (_, index) => [`f${index}`, 'a']));
  const fields = { many, list: Array(9_000).fill(1), long: '='.repeat(1_000_000), lines: 'a\n'.repeat(500_000) };
  const loop = (body: string): string => `{% for a in s.many %}${body}{% endfor %}`;

  it('allow a line for each of 9,000 fields', () => {
    const text = '{% for f in s.many %}{{ f[0] | properties }}={{ f[1] | properties }}\n{% endfor %}';
    expect(render(text, fields).split('\n')).toHaveLength(9_001);
  });

  it('allow a filter on 1 MiB of base64', () => {
    const a = Buffer.from(Array.from({ length: 786_432 }, (_, index) => index % 256)).toString('base64');
    expect(render('{{ s.a | yaml }}', { a })).toHaveLength(1_048_578);
  });

  it.each([
    ['nested loops', loop(loop(loop('')))],
    ['conditions without variables', loop(`{% if false %}${'{% elsif false %}'.repeat(900)}{% endif %}`)],
    ['missing values', loop('{% if s.a or s.b or s.c %}{% endif %}')],
    ['long keys', loop('{% if s[s.long] %}{% endif %}')],
    ['searches', loop('{% if s.long contains "=a" %}{% endif %}')],
    ['a search for a long text', `{% if s.long contains "${'='.repeat(3_000)}a${'='.repeat(3_000)}" %}{% endif %}`],
    ['comparisons of lists', loop('{% if s.list == s.list %}{% endif %}')],
    ['comparisons of objects', loop('{% if s.many == empty %}{% endif %}')],
    ['objects as JSON', loop('{% assign b = s.many | json %}')],
    ['a chain of filters', `{{ s.long${' | properties'.repeat(100)} }}`],
    ['a text in which every character needs an escape', '{% assign b = s.long | properties %}'],
    ['repeated filters', loop('{% assign b = s.long | properties %}')],
    ['a replacement that multiplies a text', '{{ s.long | replace: "=", s.long }}'],
    ['a text in which every character is decoded', '{% assign b = s.long | url_decode %}'],
    ['a long separator', '{{ s.list | join: s.long }}'],
    ['the removal of a long text', `{{ s.long | remove_last: "${'='.repeat(3_000)}a" }}`],
    ['indentation', loop('{% assign b = s.lines | indent: 32 %}')],
    ['doubling', `{% assign b = "a" %}${loop('{% capture b %}{{ b }}{{ b }}{% endcapture %}')}`],
    ['captured text', loop('{% capture b %}{{ s.long }}{% endcapture %}')],
    ['many small outputs', loop('{{"1"}}'.repeat(30))],
  ])('stop %s', (_, text) => {
    const startedMs = readOwnThreadCpuMs();
    expect(() => render(text, fields)).toThrow(/takes more than 200000 steps|yields more than/);
    expect(readOwnThreadCpuMs() - startedMs).toBeLessThan(1_000);
  });
});
