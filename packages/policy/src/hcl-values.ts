import type { Json } from '@lockstep/contract/json';
import { refusalAt, type Value } from './hcl.ts';

export function listOf(text: string, value: Value, name: string): readonly Value[] {
  if (value.kind !== 'list') throw refusalAt(text, value.at, `${name} must be a list`);
  return value.items;
}

export function textOf(text: string, value: Value, what: string): string {
  if (value.kind !== 'text') throw refusalAt(text, value.at, `${what} must be a string in double quotes`);
  return value.text;
}

export function jsonOf(value: Value): Json {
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
      return value.items.map(jsonOf);
    case 'block':
      return Object.fromEntries(value.entries.map((entry) => [entry.key, jsonOf(entry.value)]));
    default:
      return value satisfies never;
  }
}
