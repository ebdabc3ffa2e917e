import { expect, it } from 'vitest';
import { ItemHealth } from './item-health.ts';
import { filesLengthMax } from './limits.ts';
import { FileRenderer } from './workload-files.ts';

it.each([
  ['one template', { small: '{{a}}', large: '{{a}}'.repeat(100_000) }, 'the template yields more'],
  ['several files', { small: '{{a}}', large: '{{a}}{{a}}' }, 'files would have more'],
])('omits a file if %s would exceed the size limit', (_, templates, reason) => {
  const files = Object.entries(templates).map(([name, text]) => ({
    name,
    source: { kind: 'secret', path: 'a' } as const,
    format: { kind: 'template', text } as const,
  }));
  const health = new ItemHealth(() => undefined);
  const value = { fields: { a: 'a'.repeat(filesLengthMax / 2) }, expiresMs: undefined };
  const renderer = new FileRenderer(files, [], () => health);
  renderer.render(() => value);
  expect(renderer.save().map(({ name }) => name)).toEqual(['small']);
  expect(health.error).toContain(reason);
});
