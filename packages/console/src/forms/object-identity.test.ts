import { expect, it } from 'vitest';
import { hasHiddenChange, isOtherObject } from './object-identity.ts';
import type { Field, FormSchema } from './schema.ts';

const clientId: Field = {
  name: 'client_id',
  type: 'string',
  description: '',
  isRequired: false,
  isCommon: true,
  isSensitive: false,
  isSecret: false,
  isMultiline: false,
  isOneWay: false,
  initial: undefined,
  allowed: [],
  isOpen: false,
  choicesPath: '',
  responseName: 'client_id',
  indicator: '',
};
const editable: FormSchema = { summary: '', update: 'merge', fields: [clientId] };
const immutable: FormSchema = { ...editable, fields: [{ ...clientId, isImmutable: true }] };

it('recognizes another object by a field that cannot change', () => {
  expect(isOtherObject(immutable, { client_id: 'a' }, { client_id: 'b' })).toBe(true);
  expect(isOtherObject(immutable, { client_id: 'a', ttl: 1 }, { client_id: 'a', ttl: 2 })).toBe(false);
  expect(isOtherObject(immutable, { client_id: '' }, { client_id: 'b' })).toBe(false);
  expect(isOtherObject(editable, { client_id: 'a' }, { client_id: 'b' })).toBe(false);
});

it.each(['id', 'created_time'])('recognizes another object by its %s', (name) => {
  expect(isOtherObject(editable, { [name]: 'a' }, { [name]: 'b' })).toBe(true);
  expect(isOtherObject(editable, {}, { [name]: 'b' })).toBe(false);
});

it('tells a new transit key from a rotated or trimmed one', () => {
  const key = { latest_version: 1, keys: { 1: 100 } };
  expect(isOtherObject(editable, key, { latest_version: 1, keys: { 1: 200 } })).toBe(true);
  expect(isOtherObject(editable, key, { latest_version: 2, keys: { 1: 100, 2: 200 } })).toBe(false);
  expect(isOtherObject(editable, key, { latest_version: 2, keys: { 2: 200 } })).toBe(false);
  const toPair = (creation_time: string, certificate_chain: string) => ({
    latest_version: 1,
    keys: { 1: { creation_time, certificate_chain } },
  });
  expect(isOtherObject(editable, toPair('a', ''), toPair('b', ''))).toBe(true);
  expect(isOtherObject(editable, toPair('a', ''), toPair('a', 'chain'))).toBe(false);
});

it('suspects a replacement only if no ID and no visible change explains a conflict', () => {
  expect(hasHiddenChange({ ttl: 1 }, { ttl: 1 })).toBe(true);
  expect(hasHiddenChange({ ttl: 1 }, { ttl: 2 })).toBe(false);
  expect(hasHiddenChange({ id: 'a' }, { id: 'a' })).toBe(false);
  expect(hasHiddenChange({}, {})).toBe(false);
});
