import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { Secret } from '@lockstep/contract/secret';
import { expect, onTestFinished, test } from 'vitest';
import type { BackupStore } from './backup-store.ts';
import { createS3BackupStore } from './s3-store.ts';

const oversized = 'x'.repeat(5 * 2 ** 20);
const formatListing = (key: string): string =>
  `<ListBucketResult><Contents><Key>${key}</Key><Size>1</Size></Contents></ListBucketResult>`;

async function openStore(respond: (response: ServerResponse) => void): Promise<BackupStore> {
  const server = createServer((_request, response) => respond(response)).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const address = server.address();
  const endpoint = `http://127.0.0.1:${typeof address === 'object' ? address?.port : 0}`;
  const accessKey = { id: 'test', secret: Secret.fromText('test') };
  return await createS3BackupStore({ bucket: 'backups', prefix: '' }, { endpoint, pathStyle: true, accessKey });
}

test.each([
  ['too many bytes', formatListing(oversized)],
  ['a document type declaration', `<!DOCTYPE a>${formatListing('a')}`],
  ['too many entity references', formatListing('&amp;'.repeat(20_000))],
])('refuses a listing with %s', async (_, body) => {
  const store = await openStore((response) => response.end(body));
  await expect(store.list().then(({ length }) => length)).rejects.toMatchObject({ code: 'unavailable' });
});

test('refuses an oversized error response to a download', async () => {
  const store = await openStore((response) => response.writeHead(403).end(`<Error><A>${oversized}</A></Error>`));
  await expect(store.read('a', async () => undefined)).rejects.toThrow(/more than \d+ bytes/);
});

test('streams a download that exceeds the limit of other responses', async () => {
  const firstChunk = Promise.withResolvers<void>();
  const store = await openStore((response) => {
    response.write('x');
    void firstChunk.promise.then(() => response.end(oversized));
  });
  let bytes = 0;
  await store.read('a', async (chunk) => {
    bytes += chunk.length;
    firstChunk.resolve();
  });
  expect(bytes).toBe(oversized.length + 1);
});
