import { describe, expect, it } from 'vitest';
import { LockstepError } from './errors.ts';
import {
  bodyField,
  booleanField,
  durationField,
  type FieldSpec,
  integerField,
  listField,
  listLengthMax,
  mapField,
  objectField,
  parseFields,
  textField,
  textLengthMax,
} from './fields.ts';

const baseOptions = { description: 'a field' };

function parse<T>(spec: FieldSpec<T>, raw: unknown): T {
  return parseFields({ field: spec }, { field: raw }).values.field;
}

function getParseError(spec: FieldSpec<unknown>, raw: unknown): string {
  try {
    parse(spec, raw);
  } catch (error) {
    if (error instanceof LockstepError && error.code === 'invalid-input') return error.message;
    throw error;
  }
  throw new Error(`${JSON.stringify(raw)} was accepted`);
}

describe('textField', () => {
  const spec = textField(baseOptions);

  it.each([[[]], [{}], [['a']]])('rejects %j', (raw) => {
    expect(getParseError(spec, raw)).toBe('field must be a string');
  });

  it('converts numbers and booleans to strings, as Vault does', () => {
    expect(parse(spec, 7)).toBe('7');
    expect(parse(spec, true)).toBe('true');
  });

  it('enforces the default or a custom length limit', () => {
    expect(parse(spec, 'a'.repeat(textLengthMax))).toHaveLength(textLengthMax);
    expect(getParseError(spec, 'a'.repeat(textLengthMax + 1))).toBe(
      `field must be at most ${textLengthMax} characters long`,
    );
    const short = textField({ ...baseOptions, max: 3 });
    expect(parse(short, 'abc')).toBe('abc');
    expect(getParseError(short, 'abcd')).toBe('field must be at most 3 characters long');
  });

  it('rejects NUL and lone surrogates', () => {
    expect(getParseError(spec, 'a\0b')).toBe('field must not contain a NUL character');
    expect(getParseError(spec, 'a\ud800')).toBe('field must be valid Unicode');
  });

  it('lists the allowed values in a oneOf error', () => {
    const kind = textField({ ...baseOptions, oneOf: ['rsa', 'ec'] });
    expect(parse(kind, 'ec')).toBe('ec');
    expect(getParseError(kind, 'EC')).toBe('field must be one of rsa, ec');
    expect(getParseError(kind, 'constructor')).toBe('field must be one of rsa, ec');
  });
});

describe('integerField', () => {
  const spec = integerField({ ...baseOptions, min: 2, max: 5 });

  it('enforces min and max', () => {
    expect(parse(spec, 2)).toBe(2);
    expect(parse(spec, 5)).toBe(5);
    expect(getParseError(spec, 1)).toBe('field must be from 2 to 5');
    expect(getParseError(spec, 6)).toBe('field must be from 2 to 5');
  });

  it('accepts any non-negative safe integer by default', () => {
    const any = integerField(baseOptions);
    expect(parse(any, 0)).toBe(0);
    expect(parse(any, Number.MAX_SAFE_INTEGER)).toBe(Number.MAX_SAFE_INTEGER);
    expect(getParseError(any, -1)).toBe('field must be at least 0');
    expect(getParseError(any, Number.MAX_SAFE_INTEGER + 1)).toBe('field must be a whole number');
  });

  it('accepts a numeric string', () => {
    expect(parse(spec, ' 3 ')).toBe(3);
    expect(parse(spec, '+3')).toBe(3);
  });

  it.each([1.5, Number.NaN, Number.POSITIVE_INFINITY, '1.5', '0x3', '3e0', 'three', true, [3], {}, '9'.repeat(17)])(
    'rejects %j',
    (raw) => {
      expect(getParseError(spec, raw)).toBe('field must be a whole number');
    },
  );
});

describe('booleanField', () => {
  const spec = booleanField(baseOptions);

  it.each([true, 1, '1', 't', 'T', 'true', 'TRUE', 'True'])('%j is true', (raw) => {
    expect(parse(spec, raw)).toBe(true);
  });
  it.each([false, 0, '0', 'f', 'F', 'false', 'FALSE', 'False'])('%j is false', (raw) => {
    expect(parse(spec, raw)).toBe(false);
  });
  it.each([2, 'yes', 'tRUE', ' true', [], {}])('rejects %j', (raw) => {
    expect(getParseError(spec, raw)).toBe('field must be true or false');
  });
});

describe('durationField', () => {
  it('returns seconds and rejects malformed input', () => {
    expect(parse(durationField(baseOptions), '1h')).toBe(3600);
    expect(getParseError(durationField(baseOptions), 'soon')).toContain('field must be a duration');
  });
});

describe('listField', () => {
  const spec = listField(baseOptions);

  it('accepts an array or comma-separated string, trims elements and drops empty ones', () => {
    expect(parse(spec, ['a', ' b ', '', 3])).toEqual(['a', 'b', '3']);
    expect(parse(spec, 'a, b,,c')).toEqual(['a', 'b', 'c']);
    expect(parse(spec, 7)).toEqual(['7']);
    expect(parse(spec, '')).toEqual([]);
    expect(parse(spec, [])).toEqual([]);
  });

  it('accepts a boolean, an empty object and null elements, as Vault does', () => {
    expect([true, {}, [null, 'a']].map((raw) => parse(spec, raw))).toEqual([['true'], [], ['a']]);
    expect(getParseError(spec, { a: 'b' })).toBe('field must be a list of strings, or one string with commas');
  });

  it('rejects non-string and oversized elements', () => {
    expect(getParseError(spec, [['a']])).toBe('field must be a string');
    expect(getParseError(spec, ['a'.repeat(textLengthMax + 1)])).toContain('must be at most');
  });

  it('enforces the default or a custom element limit in both forms', () => {
    expect(parse(spec, Array<string>(listLengthMax).fill('a'))).toHaveLength(listLengthMax);
    expect(getParseError(spec, Array<string>(listLengthMax + 1).fill('a'))).toBe(
      'field must have at most 1000 elements',
    );
    expect(getParseError(spec, ','.repeat(listLengthMax))).toBe('field must have at most 1000 elements');
    const two = listField({ ...baseOptions, max: 2 });
    expect(parse(two, 'a,b')).toEqual(['a', 'b']);
    expect(getParseError(two, 'a,b,c')).toBe('field must have at most 2 elements');
  });
});

describe('mapField', () => {
  const spec = mapField(baseOptions);

  it('accepts an object, a key=value string or a list of such strings', () => {
    expect(parse(spec, { a: 'x', b: 2 })).toEqual({ a: 'x', b: '2' });
    expect(parse(spec, ['a=x', 'b=y=z', 'c='])).toEqual({ a: 'x', b: 'y=z', c: '' });
    expect(parse(spec, 'a=x')).toEqual({ a: 'x' });
  });

  it('rejects other input and non-string values', () => {
    expect(getParseError(spec, 1)).toBe('field must be an object of strings');
    expect(getParseError(spec, 'a')).toBe('field must hold elements of the form key=value');
    expect(getParseError(spec, ['a'])).toBe('field must hold elements of the form key=value');
    expect(getParseError(spec, ['=a'])).toBe('field must hold elements of the form key=value');
    expect(getParseError(spec, { a: { b: 'c' } })).toBe('field.a must be a string');
  });

  it('reads a null value as an empty string, as Vault does', () => {
    expect(parse(spec, { a: null })).toEqual({ a: '' });
  });

  it('limits the number of keys', () => {
    const keys = (count: number): object => Object.fromEntries(Array.from({ length: count }, (_, i) => [`k${i}`, 'v']));
    expect(Object.keys(parse(spec, keys(listLengthMax)) ?? {})).toHaveLength(listLengthMax);
    expect(getParseError(spec, keys(listLengthMax + 1))).toBe('field must have at most 1000 keys');
  });

  it('treats __proto__ as an ordinary key', () => {
    const parsed = parse(spec, JSON.parse('{"__proto__": "x", "constructor": "y"}'));
    expect(Object.keys(parsed ?? {})).toEqual(['__proto__', 'constructor']);
    expect(Object.getPrototypeOf(parsed)).toBe(Object.prototype);
  });
});

describe('objectField', () => {
  it('returns objects unchanged and rejects other values', () => {
    const value = { a: [1, { b: null }] };
    expect(parse(objectField(baseOptions), value)).toEqual(value);
    expect(parse(objectField(baseOptions), [])).toEqual({});
    for (const raw of [[1], 'a', 7, true]) {
      expect(getParseError(objectField(baseOptions), raw)).toBe('field must be an object');
    }
  });
});

describe('parseFields', () => {
  const specs = {
    name: textField({ ...baseOptions, required: true }),
    ttl: durationField({ ...baseOptions, default: 60 }),
    note: textField(baseOptions),
  };

  it('uses defaults for absent fields and null durations', () => {
    expect(parseFields(specs, { name: 'a', ttl: null }).values).toEqual({ name: 'a', ttl: 60, note: undefined });
  });

  it('rejects an absent or null required field', () => {
    expect(() => parseFields(specs, {})).toThrow('name is required');
    expect(() => parseFields(specs, { name: null })).toThrow('name is required');
  });

  it('ignores inherited properties', () => {
    expect(() => parseFields(specs, Object.create({ name: 'inherited' }))).toThrow('name is required');
    const inherited = { toString: textField(baseOptions) };
    expect(parseFields(inherited, {}).values.toString).toBeUndefined();
  });

  it('reports undeclared fields, including __proto__', () => {
    const raw = JSON.parse('{"name": "a", "extra": 1, "__proto__": {"ttl": 5}, "constructor": 2}');
    const parsed = parseFields(specs, raw);
    expect(parsed.unknown).toEqual(['extra', '__proto__', 'constructor']);
    expect(parsed.values.ttl).toBe(60);
    expect(Object.getPrototypeOf({})).toBe(Object.prototype);
  });

  it.each([
    ['', 0],
    [null, 60],
  ])('reads %j as the empty value of each type', (raw, ttl) => {
    const specs = {
      kind: textField({ ...baseOptions, default: 'service', oneOf: ['service', 'batch'] }),
      count: integerField({ ...baseOptions, default: 7 }),
      ttl: durationField({ ...baseOptions, default: 60 }),
      isOpen: booleanField({ ...baseOptions, default: true }),
      note: textField({ ...baseOptions, default: 'kept' }),
      names: listField({ ...baseOptions, default: ['kept'] }),
    };
    const empty = Object.fromEntries(Object.keys(specs).map((name) => [name, raw]));
    expect(parseFields(specs, empty).values).toEqual({
      kind: 'service',
      count: 0,
      ttl,
      isOpen: false,
      note: '',
      names: [],
    });
  });

  it('passes the whole body to a body field, without path parameters', () => {
    const { values, unknown } = parseFields(
      { path: textField(baseOptions), all: bodyField(baseOptions) },
      { path: 'in the body', x: 1 },
      { path: 'a/b' },
    );
    expect(values).toEqual({ path: 'a/b', all: { path: 'in the body', x: 1 } });
    expect(unknown).toEqual([]);
  });
});

describe.each([mapField(baseOptions), objectField(baseOptions)])('a field of type $type', (spec) => {
  it('merges a list of objects, as Vault does', () => {
    expect(parse<unknown>(spec, [{ 'permit-pty': '' }])).toEqual({ 'permit-pty': '' });
    expect(parse<unknown>(spec, [{ a: 'b' }, { a: 'c', d: 'e' }])).toEqual({ a: 'c', d: 'e' });
    expect(getParseError(spec, ['a=b', { c: 'd' }])).toContain('field must be');
  });
});
