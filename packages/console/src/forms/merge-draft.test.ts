import { expect, it } from 'vitest';
import { mergeDraft } from './merge-draft.ts';
import type { Field, FormSchema } from './schema.ts';

const plain: Field = {
  name: 'bound_cidrs',
  type: 'list',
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
  responseName: '',
  indicator: '',
};
const form: FormSchema = {
  summary: '',
  update: 'merge',
  fields: [plain, { ...plain, name: 'password', type: 'string', isSensitive: true }],
};

it('combines removals from a list', () => {
  const merged = mergeDraft(
    form,
    { bound_cidrs: ['a', 'b', 'c'] },
    { bound_cidrs: 'a, c' },
    { bound_cidrs: ['b', 'c'] },
  );
  expect(merged).toMatchObject({ input: { bound_cidrs: 'c' }, conflicts: [] });
});

it('does not combine two removals into an empty list', () => {
  const merged = mergeDraft(form, { bound_cidrs: ['a', 'b'] }, { bound_cidrs: 'a' }, { bound_cidrs: ['b'] });
  expect(merged.input).toEqual({ bound_cidrs: 'a' });
  expect(merged.conflicts).toEqual(merged.theirs);
});

it('does not claim to keep a change to a secret, which it cannot read', () => {
  expect(mergeDraft(form, {}, { password: 'ours' }, {}).conflicts).toEqual(['Password (if any)']);
});
