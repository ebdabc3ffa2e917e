import type { Engine } from '@lockstep/contract/engine';
import { createSystemEngine } from './engine.ts';

/** A system engine for tests that can mount kv, pki and approle. */
export const systemEngine: Engine = createSystemEngine([
  { class: 'secret', kind: 'kv', routes: [], secretFields: ['data'] },
  { class: 'secret', kind: 'pki', routes: [] },
  { class: 'auth', kind: 'approle', routes: [] },
  { class: 'auth', kind: 'token', routes: [], secretFields: ['id'] },
]);
