import { expect, it } from 'vitest';
import { type BuiltInDecision, createBuiltInRouteFactory } from './built-in-route.ts';
import { createRouteFactory, defineEngine } from './engine.ts';
import { tryEngine } from './testing/try-engine.ts';
import { createFactCodec } from './base/wire.ts';

it('accepts a built-in action only from a built-in route', async () => {
  const decision: BuiltInDecision<never> = { reply: {}, builtIn: { kind: 'store-identity', facts: [] } };
  const definition = { operation: 'write', summary: '', fields: {}, handle: () => decision } as const;
  const routes = [
    createRouteFactory<never>()({ ...definition, path: 'ordinary' }),
    createBuiltInRouteFactory<never>()({ ...definition, path: 'built-in' }),
  ];
  const facts = createFactCodec({});
  const spec = { kind: 'test', description: '', facts, routes, apply: () => undefined };
  const engine = tryEngine(defineEngine<never>(spec), { random: (size) => Buffer.alloc(size) });
  await expect(engine.decide('write', 'ordinary', {})).rejects.toThrow('is not a built-in route');
  await expect(engine.decide('write', 'built-in', {})).resolves.toMatchObject(decision);
});
