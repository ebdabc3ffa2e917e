import { describe, expect, it } from 'vitest';
import { expandReferences, type References, selectHoldingReferences } from './field-references.ts';

const expand = (template: string, value: unknown): unknown =>
  expandReferences({ fields: { V: value }, references: { OUT: template } })['OUT'];

it.each([
  ['$${V} $V $ ${V}', 'a', '${V} $V $ a'],
  ['${V}', '${V} $& $$', '${V} $& $$'],
  ['${V}', 5432, '5432'],
  ['${V:-b} ${constructor:-c}', '', 'b c'],
])('expands %s with %j', (template, value, expanded) => expect(expand(template, value)).toBe(expanded));

describe('in a URL', () => {
  it.each([
    ['pg://app:${V}@db/app', 'p@ss/w#rd:50%', 'pg://app:p%40ss%2Fw%23rd%3A50%25@db/app'],
    ['pg://app:${V}@db/app', 'a%40@', 'pg://app:a%2540%40@db/app'],
    ['${S:-pg}://${V}:x@db', 'a@b', 'pg://a%40b:x@db'],
    ['https://${V}@git', 'a@b', 'https://a%40b@git'],
    ["psql 'pg://app:${V}@db'", "it's", "psql 'pg://app:it%27s@db'"],
    ['pg://db?password=${V}', 'a@b==', 'pg://db?password=a%40b%3D%3D'],
    ['pg://db/${V}', 'my app', 'pg://db/my%20app'],
    ['http://a?${V|raw}', 'b=1&c=%20', 'http://a?b=1&c=%20'],
    ['jdbc:pg://db/app?ssl=true&password=${V}', 'a&b+c d', 'jdbc:pg://db/app?ssl=true&password=a%26b%2Bc%20d'],
    ['${B:-http://a}/b?next=http://c&key=${V}', 'a#b', 'http://a/b?next=http://c&key=a%23b'],
    ['--a redis://:${V}@a,redis://:${V}@b --key=${V}', '@', '--a redis://:%40@a,redis://:%40@b --key=@'],
    ['pg://app:${V|raw}@db', 'p%40ss', 'pg://app:p%40ss@db'],
    ['pg://app:${V|url_encode}@db', 'p%40ss', 'pg://app:p%2540ss@db'],
  ])('%s encodes %j', (template, value, expanded) => expect(expand(template, value)).toBe(expanded));

  it.each([
    ['${V}/a', 'https://u:p@host'],
    ['http://${V}/a', '[::1]:80'],
    ['sqlite:///${V}', '/var/my app.db'],
    ['http://a?next=${V}', 'https://b/c'],
    ['jdbc:sqlserver://db;password=${V}', 'p@ss#'],
    ['{"url":"http://a","key":"${V}"}', 'p@ss#'],
    ['app:${V}@tcp(db)/app', 'p@ss#'],
  ])('%s keeps %j', (template, value) => expect(expand(template, value)).toBe(template.replace('${V}', value)));

  it.each([
    ['pg://app:${V}@db', 'p%40ss'],
    ['pg://app:${V}@db', 'p%40ss$1'],
    ['https://${V}@git', 'user:p:@'],
    ['http://a?key=${V}', 'a%2Bb'],
    ['http://a?${V}', 'b=1&c=%20'],
    ['http://${V}.a/b', 'c/'],
    ['http://a/${V}/b', 'c/d'],
    ['http://a/${V}/b', '..'],
    ['http://${V}/a', 'b@c'],
    ['http://a/${V}/b', 'c#d'],
  ])('%s refuses %j, and names the filters', (template, value) => {
    expect(() => expand(template, value)).toThrow(
      'OUT has V in a URL, where that value is ambiguous: write ${V|url_encode} to percent-encode it, or ${V|raw} to insert it as it is',
    );
  });

  it('refuses half of a surrogate pair', () => expect(() => expand('a://b:${V}@c', '\uD800')).toThrow('Unicode'));
});

describe('as the host of a URL', () => {
  it.each([
    ['pg://app@${V}:5432/app', '2001:db8::1'],
    ['http://${V}/a', '::1'],
    ['http://${V}', 'fe80::1%eth0'],
    ['jdbc:postgresql://${V}/app', '::ffff:192.0.2.1'],
    ['mongodb://${V}/app', 'a:27017,2001:DB8::1'],
    ['http://[${V}]:80/a', '[::1]'],
  ])('%s refuses %j, and names the brackets', (template, value) => {
    expect(() => expand(template, value)).toThrow(/^OUT has V in a URL, (?!.*::).*brackets/);
  });

  it.each([
    ['http://[${V}]:80/a', '2001:db8::1'],
    ['http://${V}:80/a', '[2001:db8::1]'],
    ['mongodb://${V}/app', 'a:1,[::1]:2,db:3'],
    ['http://${V|raw}/a', '::1'],
  ])('%s keeps %j', (template, value) => expect(expand(template, value)).toBe(template.replace(/\$\{.*\}/, value)));

  it('refuses a value that adds a property', () => {
    expect(() => expand('jdbc:sqlserver://${V}', 'db;encrypt=false')).toThrow('OUT has V in a URL');
  });
});

describe('in a connection string', () => {
  it.each([
    ['Password=${V};', 'hunter;2', 'double quotes'],
    ['Server=db; User ID=app; PASSWORD = ${V}\r\n', 'hunter;2', 'double quotes'],
    ['${B:-Server=db};Password=a${V}', 'hunter;2', 'double quotes'],
    ['Server=db;Password=${V}', ' hunter', 'double quotes'],
    ['Server=db;Password=${V}', 'hunter ', 'double quotes'],
    ['Server=db;Password=${V}', "'hunter'", 'double quotes'],
    ['Server=db;Password=${V}', '=hunter', 'double quotes'],
    ['Server=db;Password=${V}', 'hunter\n2', 'double quotes'],
    ['Endpoint=https://a/${V};AccountKey=b', 'hunter;2', 'double quotes'],
    ['Driver={a;b};PWD=${V}', '{hunter}', 'braces'],
    ['DSN=a;PWD="${V}"', 'hunter;2', 'braces'],
    ['jdbc:sqlserver://db:1433;password=${V}', 'hunter;2', 'braces'],
    ['jdbc:db2://db:50000/app:user=${V};password=a;', 'hunter;2', 'semicolon'],
    ['Data Source=db;Extended Properties="DSN=a;PWD=${V}"', 'hunter;2', 'semicolon'],
    ['host=db password=${V}', 'hunter sslmode=disable', 'single quotes'],
    ["dbname = 'a;b' password = ${V}", 'hunter\\2', 'single quotes'],
    ['host=db password=${V}', "'hunter'", 'single quotes'],
    ['password=${V} host=db', '', 'single quotes'],
    ['password=${V:-} host=db', '', 'single quotes'],
    ['Server=db;Password=${V};Trusted', 'hunter;2', 'double quotes'],
    ['server=db;integrated security;pwd=${V}', 'hunter;2', 'double quotes'],
    ['Server=db;Password="${V}";Trusted', 'hunter"2', 'give each setting a value'],
    ["user='a' password='${V}'", 'hunter\\2', 'spaces around'],
    ["host=db password='${V}'", "hunter'2", 'spaces around'],
    ["user='a'; password='${V}'", "hunter'2", 'capitalize'],
    ['HOST=db;PASSWORD="${V}"', 'hunter"2', 'capitalize'],
    ['Server=db;Password="${V}"', 'hunter""2', 'escaped already'],
    ["host=db password='${V}'", "hunter\\'2", 'escaped already'],
  ])('%j refuses %j, and names the remedy but not the value', (template, value, remedy) => {
    const message = new RegExp(`^OUT has V in a connection string, (?!.*hunter).*${remedy}.*\\$\\{V\\|raw\\}`);
    expect(() => expand(template, value)).toThrow(message);
  });

  it.each([
    ['Server=db;Password="${V}";', `a;"b' `, `Server=db;Password="a;""b' ";`],
    ["Server=db;Password='${V}'", `a;"b'`, `Server=db;Password='a;"b'''`],
    ['Driver={SQL Server};PWD={${V}}', '{a;b}', 'Driver={SQL Server};PWD={{a;b}}}'],
    ['jdbc:sqlserver://db;password={${V}};a=b', 'a}b;', 'jdbc:sqlserver://db;password={a}}b;};a=b'],
    ["host=db password = '${V}'", "a b'\\", String.raw`host=db password = 'a b\'\\'`],
    ['user id=a;pwd="${V}"', 'a"b', 'user id=a;pwd="a""b"'],
    ['DSN=a;PWD={${V}}', 'a}b', 'DSN=a;PWD={a}}b}'],
  ])('%s escapes %j', (template, value, expanded) => expect(expand(template, value)).toBe(expanded));

  it.each([
    ['Server=db;Password=${V};', `{p@ss w'o"rd=#\\}`],
    ['Server=${V};Database=app', 'tcp:db\\main,1433'],
    ['AccountName=a;AccountKey=${V}', 'YQ+/=='],
    ['Server=db;Password=${V};', ''],
    ['Server=db;Application Name=a${V}b', ' '],
    ['Driver=a;PWD=${V}', "'a'"],
    ['${V};Password=a', 'Server=db;Database=app'],
    ['Server=db;${V}', 'Encrypt=true;Pooling=false'],
    ['Server=db;Password=${V|raw}', '"a;b"'],
    ['host=${V} dbname=app', '::1'],
    ['host=db password=${V} dbname=app', `a;b'c="d`],
    ['dbname=app${V} host=db', ''],
    ['host=db password=${V}', ''],
    ['host=db ${V}', 'sslmode=require port=1'],
    ["user='a' password='${V}'", 'a; "b"'],
    ["user='a' password='${V|raw}'", 'a\\b'],
    ['Server=db;Password="${V}";Trusted', 'a;b'],
    // These texts are not connection strings.
    ['password=${V}', 'a; b'],
    ['password = ${V}', 'a; b'],
    ['host=db\npassword=${V}\n', 'a; b'],
    ['-Duser=a -Dpassword=${V}', 'a; b'],
    ['user="a" password="${V}"', 'a; b'],
    ['theme=dark; list=${V}', 'a; b'],
    ['password=${V}; run it', 'a; b'],
  ])('%j keeps %j', (template, value) => expect(expand(template, value)).toBe(template.replace(/\$\{.*\}/, value)));
});

describe('limits', () => {
  const chain = (length: number, format: (next: string) => string): References =>
    Object.fromEntries(Array.from({ length }, (_, at) => [`F${at}`, format(`\${F${at + 1}}`)]));

  it('refuses exponential growth', () => {
    const references = chain(200, (next) => next + next);
    expect(() => expandReferences({ fields: { F200: 'a' }, references })).toThrow('expand to over 1 MiB');
  });

  it('expands a chain that is too long for recursion', () => {
    expect(expandReferences({ fields: { F9999: 'a' }, references: chain(9_999, String) })['F0']).toBe('a');
  });

  it.each(['a={;', 'a=";', ' ', 'a= ', "a=' ", 'a', ';'])('reads a long text of %j in linear time', (unit) => {
    const text = unit.repeat(200_000);
    expect(expand(`${text}=;\${V} '`, 'a')).toBe(`${text}=;a '`);
  });

  it('does not encode a large value for each field that is too short to hold it', () => {
    const references = chain(9_999, () => 'a://b:${V}@c');
    const fields = { ...chain(9_999, () => 'short'), V: '@'.repeat(500_000) };
    expect(selectHoldingReferences({ fields, references })).toEqual({});
  });
});
