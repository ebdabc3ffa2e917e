import { expect, it } from 'vitest';
import { ItemHealth } from './item-health.ts';
import { filesBytesMax } from './limits.ts';
import { FileRenderer } from './workload-files.ts';

it.each([
  ['one template', { small: '{{a}}', large: '{{a}}'.repeat(100_000) }, 'the template yields more'],
  ['a run of large files', { small: '{{a}}', b: '{{a}}{{a}}', c: '{{a}}{{a}}', d: '{{a}}{{a}}' }, 'an earlier file'],
  ['several files', { small: '{{a}}', large: '{{a}}{{a}}' }, 'files would have more'],
])('omits a file if %s would exceed the size limit', (_, templates, reason) => {
  const files = Object.entries(templates).map(([name, text]) => ({
    name,
    source: { kind: 'secret', path: 'a' } as const,
    format: { kind: 'template', text } as const,
  }));
  const health = new ItemHealth(() => undefined);
  const value = { fields: { a: 'a'.repeat(filesBytesMax / 2) }, expiresMs: undefined };
  const renderer = new FileRenderer(files, [], () => health);
  renderer.render(() => value);
  expect(renderer.save().map(({ name }) => name)).toEqual(['small']);
  expect(health.error).toContain(reason);
});
