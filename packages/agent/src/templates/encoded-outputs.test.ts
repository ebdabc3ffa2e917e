import type { JsonObject } from '@lockstep/client/client';
import { expect, it } from 'vitest';
import { renderTemplate } from './render-template.ts';
import { awkwardTexts } from './texts.fixture.ts';

const render = (text: string, fields: JsonObject): string =>
  renderTemplate({ kind: 'template', text, sourceNames: undefined }, [fields]).toString();

it.each([
  ['postgresql://app:{{a}}@db/app', 'postgresql://app:p%40ss%2Fw%23rd@db/app'],
  ['  redis://:{{ a }}@cache\r\n', '  redis://:p%40ss%2Fw%23rd@cache\r\n'],
  ['\uFEFFHTTPS://{{ a }}@example.com', '\uFEFFHTTPS://p%40ss%2Fw%23rd@example.com'],
  ['jdbc:postgresql://db/app?user=app&password={{a}}', 'jdbc:postgresql://db/app?user=app&password=p%40ss/w%23rd'],
  ['{{scheme}}://app:{{a}}@{{host}}/app', 'mongodb+srv://app:p%40ss%2Fw%23rd@[::1]:5432,b:5432/app'],
  ['amqp://app{% if a %}:{{ a | default: "x" }}{% endif %}@mq', 'amqp://app:p%40ss%2Fw%23rd@mq'],
  ['{% assign b = a %}amqp://app:{{b}}@mq', 'amqp://app:p%40ss%2Fw%23rd@mq'],
  ['{% assign b = a | url_encode %}amqp://app:{{b}}@mq', 'amqp://app:p%40ss%2Fw%23rd@mq'],
  ['{% capture b %}{{ a | url_encode }} {% endcapture %}amqp://app:{{b}}@mq', 'amqp://app:p%40ss%2Fw%23rd @mq'],
  ['amqp://app:{{ a | url_encode }}@mq', 'amqp://app:p%40ss%2Fw%23rd@mq'],
  ['https://example.com/{{name}}#{{a}}', 'https://example.com/a%20b:100%25#p%40ss/w%23rd'],
  ['{% unless a %}redis://:{{a}}@b{% else %}rediss://:{{a}}@c{% endunless %}', 'rediss://:p%40ss%2Fw%23rd@c'],
  ['{% if a %}\nredis://:{{a}}@b\n{% else %}\nredis://c\n{% endif %}', '\nredis://:p%40ss%2Fw%23rd@b\n'],
  ['sqlite:///{{file}}?key={{a}}', 'sqlite:////var/my app.db?key=p%40ss/w%23rd'],
])('encodes a value once in %j', (text, expected) => {
  const fields = {
    a: 'p@ss/w#rd',
    scheme: 'mongodb+srv',
    host: '[::1]:5432,b:5432',
    name: 'a b:100%',
    file: '/var/my app.db',
  };
  expect(render(text, fields)).toBe(expected);
});

it('keeps every password and parameter, and the rest of the URL', () => {
  for (const a of awkwardTexts.filter((text) => !/%[\da-f]{2}/i.test(text))) {
    const url = new URL(render('postgresql://app:{{a}}@db:5432/app?b={{a}}&c=d', { a }));
    expect([decodeURIComponent(url.password), url.host, url.pathname, [...url.searchParams].flat()]).toEqual([
      a,
      'db:5432',
      '/app',
      ['b', a, 'c', 'd'],
    ]);
  }
});

it.each([
  ['postgresql://app:{{a}}@db/app', 'hunter%402'],
  ['postgresql://{{a}}@db/app', 'app:hunter2'],
  ['postgresql://{{a}}/app', 'hunter2@other'],
  ['postgresql://db:{{a}}/app', '1/hunter2'],
  ['postgresql://db/{{a}}', 'hunter2?sslmode=disable'],
  ['https://example.com/{{a}}', 'hunter2/b'],
  ['https://example.com/a/{{a}}/b', '..'],
  ['https://example.com/?{{a}}', 'hunter2=1&b=2'],
  ['{{a}}://example.com', 'https://hunter2/#'],
])('refuses an ambiguous value in %s, and names the filter but not the value', (text, a) => {
  expect(() => render(text, { a })).toThrow(/^line 1 of the template: a (?!.*hunter).* url_encode/);
});

it('names the line of an ambiguous value', () => {
  expect(() => render('\n\nredis://:{{a}}@b', { a: '%40' })).toThrow(/^line 3 .* raw/);
});

it.each([
  '{{a}}',
  'password={{a}}',
  'app:{{a}}@tcp(db)/app',
  'https://example.com has the password {{a}}',
  'https://example.com\n{{a}}\n',
  'jdbc:sqlserver://db;password={{a}}',
  'jdbc:db2://db:50000/app:user=app;password={{a}};',
  'https://example.com/{{ a | strip }}',
  'https://example.com/{{ a | raw }}',
])('does not change a value in %j', (text) => {
  expect(render(text, { a: 'p@ss/w#rd' })).toBe(text.replace(/\{\{.*\}\}/, 'p@ss/w#rd'));
});

it.each([
  ['Server=db;Password={{a}};\n', 'hunter;2', 'double quotes'],
  ['\uFEFFServer=db;Password={{ a | default: "x" }}\r\n', 'hunter;2', 'double quotes'],
  ['jdbc:sqlserver://db;password={{a}}', 'hunter;2', 'braces'],
  ['host=db password={{a}}', 'hunter 2', 'single quotes'],
  ['postgresql://{{a}}:5432/app', '2001:db8::1', 'brackets'],
])('refuses a value that changes the structure of %j', (text, a, remedy) => {
  expect(() => render(text, { a })).toThrow(new RegExp(`^line 1 of the template: a (?!.*(hunter|db8)).*${remedy}`));
});

it.each([
  ['Server=db;Password="{{a}}"', `Server=db;Password="a;""b'}"`],
  ['Server=db;Password={{ a | raw }}', `Server=db;Password=a;"b'}`],
  ['DSN=db;PWD={ {{- a }}}', `DSN=db;PWD={a;"b'}}}`],
  ['DSN=db;PWD={{ "{" }}{{ a }}{{ "}" }}', `DSN=db;PWD={a;"b'}}}`],
  ["host=db password = '{{a}}'", String.raw`host=db password = 'a;"b\'}'`],
  ['[db]\nhost=db\npassword={{a}};\n', `[db]\nhost=db\npassword=a;"b'};\n`],
])('escapes a value only for the quotes of a connection string in %j', (text, expected) => {
  expect(render(text, { a: `a;"b'}` })).toBe(expected);
});
