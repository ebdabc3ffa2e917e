import type { Json } from '@lockstep/contract/json';
import { createPolicySyntaxError, type HclValue } from './hcl.ts';

export function requireHclList(text: string, value: HclValue, name: string): readonly HclValue[] {
  if (value.kind !== 'list') throw createPolicySyntaxError(text, value.at, `${name} must be a list`);
  return value.items;
}

export function requireHclString(text: string, value: HclValue, label: string): string {
  if (value.kind !== 'text')
    throw createPolicySyntaxError(text, value.at, `${label} must be a string in double quotes`);
  return value.text;
}

export function hclToJson(value: HclValue): Json {
  switch (value.kind) {
    case 'text':
      return value.text;
    case 'number':
      return Number.isNaN(Number(value.text)) ? value.text : Number(value.text);
    case 'boolean':
      return value.isTrue;
    case 'null':
      return null;
    case 'list':
      return value.items.map(hclToJson);
    case 'block':
      return Object.fromEntries(value.entries.map((entry) => [entry.key, hclToJson(entry.value)]));
    default:
      return value satisfies never;
  }
}
