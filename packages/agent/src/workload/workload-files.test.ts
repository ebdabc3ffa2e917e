import { expect, it } from 'vitest';
import { ItemHealth } from './item-health.ts';
import { filesBytesMax } from './limits.ts';
import { StepQueue } from './step-queue.ts';
import { FileRenderer } from './workload-files.ts';

const { signal } = new AbortController();

it.each([
  ['one template', { small: '{{a}}', large: '{{a}}'.repeat(1_000) }, 'the template yields more'],
  ['a run of large files', { small: '{{a}}', b: '{{a}}{{a}}', c: '{{a}}{{a}}', d: '{{a}}{{a}}' }, 'an earlier file'],
  ['several files', { small: '{{a}}', large: '{{a}}{{a}}' }, 'files would have more'],
])('omits a file if %s would exceed the size limit', async (_, templates, reason) => {
  const files = Object.entries(templates).map(([name, text]) => ({
    name,
    sources: [{ kind: 'secret', path: 'a' }] as const,
    format: { kind: 'template', text, sourceNames: undefined } as const,
  }));
  const health = new ItemHealth(() => undefined);
  const value = { fields: { a: 'a'.repeat(filesBytesMax / 2) }, expiresMs: undefined };
  const renderer = new FileRenderer(files, [], () => health);
  await renderer.render(() => value, new StepQueue().createRunner(), signal);
  expect(renderer.save().map(({ name }) => name)).toEqual(['small']);
  expect(health.error).toContain(reason);
});

it('lets another workload finish first, and mixes no old and new values meanwhile', async () => {
  const steps = new StepQueue();
  const file = { sources: [{ kind: 'svid' }], format: { kind: 'field', field: 'a' } } as const;
  const createRenderer = (length: number): FileRenderer =>
    new FileRenderer(
      Array.from({ length }, (_, at) => ({ ...file, name: `${at}` })),
      [],
      () => new ItemHealth(() => undefined),
    );
  let a = 'old';
  const getValue = () => ({ fields: { a }, expiresMs: undefined });
  const large = createRenderer(100);
  const rendering = large.render(getValue, steps.createRunner(), signal);
  await createRenderer(3).render(getValue, steps.createRunner(), signal);
  a = 'new';
  expect(large.save()).toEqual([]);
  expect((await rendering).files.map(({ base64 }) => atob(base64))).toEqual(Array(100).fill('old'));
});
