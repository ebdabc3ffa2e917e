import { randomBytes } from 'node:crypto';
import type { Call } from '@lockstep/contract/engine';
import { LockstepError } from '@lockstep/contract/errors';
import { tryEngine } from '@lockstep/contract/try-engine';
import { expect, test } from 'vitest';
import { RemoteDocumentCache } from './remote-document.ts';
import { jwt } from '../jwt/engine.ts';

const freshMs = 60_000;
const previous = { url: 'https://previous.test/keys', ca: undefined };
const current = { url: 'https://current.test/keys', ca: undefined };

/** Returns a call whose requests get their own URL as the document. */
function createCall(): Call {
  return tryEngine(jwt, { random: randomBytes, fetch: async (url) => Response.json(url) }).call();
}

// In a request worker, a login that began before a change of the configuration uses the new configuration's cache.
test("does not return one source's document for another after a shared fetch is aborted", async () => {
  const cache = new RemoteDocumentCache((json) => json);
  const response = Promise.withResolvers<Response>();
  const client = new AbortController();
  const first = cache.get({ ...createCall(), signal: client.signal, fetch: () => response.promise }, previous, freshMs);
  const second = cache.get(createCall(), previous, freshMs);
  expect(await cache.get(createCall(), current, freshMs)).toBe(current.url);
  client.abort();
  response.reject(new LockstepError('unavailable', 'no answer'));
  await expect(first).rejects.toMatchObject({ code: 'unavailable' });
  expect(await second).toBe(previous.url);
  expect(await cache.get(createCall(), current, freshMs)).toBe(current.url);
});
