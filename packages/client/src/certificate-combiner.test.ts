import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import type { CallOptions } from './client.ts';
import { openHttpClient } from './http-client.ts';

function send(response: ServerResponse, status: number, body: object, headers = {}): void {
  response.writeHead(status, { 'content-type': 'application/json', ...headers }).end(JSON.stringify(body));
}

/** Starts a server without batches, which issues any name but `bad`. `first` replaces its first response. */
async function start(first?: (response: ServerResponse) => void) {
  const received: { readonly names: string; readonly key: unknown }[] = [];
  const server = createServer((request, response) => {
    if (request.url !== '/v1/pki/issue/web') return send(response, 404, { errors: [] });
    void text(request).then((json) => {
      const names: string[] = [JSON.parse(json)].flat().map((item) => item.common_name);
      if (received.push({ names: names.join(), key: request.headers['idempotency-key'] }) === 1 && first)
        return first(response);
      const results = names.map((name) =>
        name === 'bad' ? { error: 'no', error_code: 'invalid-input' } : { certificate: name },
      );
      return send(response, 200, { request_id: 'a', data: json.startsWith('[') ? { results } : results[0] });
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = openHttpClient({ addresses: [`http://127.0.0.1:${Object(server.address()).port}`] });
  onTestFinished(() => {
    client.close();
    server.close();
  });
  const issue = async (common_name: string, options?: CallOptions): Promise<string> => {
    const outcome = await client.issueCertificate({ role: 'web', common_name }, options);
    if (outcome.kind === 'applied') return outcome.data.certificate;
    return outcome.kind === 'refused' ? outcome.code : outcome.kind;
  };
  return { issue, received, listBodies: () => received.map(({ names }) => names).toSorted() };
}

test('combines only calls with the same options, and none with a key of its own', async () => {
  const { issue, listBodies } = await start();
  const own = { idempotencyKey: 'k' };
  const options: CallOptions[] = [
    {},
    {},
    { token: 't' },
    { namespace: 'n' },
    { deadlineMs: 9_000 },
    { idempotencyKeys: 'none' },
    own,
    own,
  ];
  expect((await Promise.all(options.map((one, at) => issue(`${at}`, one)))).join('')).toBe('01234567');
  expect(listBodies()).toEqual(['0,1', '2', '3', '4', '5', '6', '7']);
});

test('sends single requests to a server that has refused an array', async () => {
  const { issue, listBodies } = await start((response) =>
    send(response, 400, { errors: ['failed to parse JSON input'] }),
  );
  expect(await Promise.all([issue('a'), issue('b')])).toEqual(['a', 'b']);
  await Promise.all([issue('c'), issue('d')]);
  expect(listBodies()).toEqual(['a', 'a,b', 'b', 'c', 'd']);
});

test('repeats a lost request unchanged, and reports no refusal afterwards', async () => {
  const cancel = new AbortController();
  const { issue, received } = await start((response) => {
    cancel.abort();
    response.destroy();
  });
  const calls = [issue('a', { signal: cancel.signal }), issue('b'), issue('bad')];
  expect(await Promise.all(calls)).toEqual(['unknown', 'b', 'unknown']);
  expect(received).toEqual([{ names: 'a,b,bad', key: expect.any(String) }, received[0]]);
});

test('does not repeat a lost request that has no key', async () => {
  const { issue, received } = await start((response) => response.destroy());
  expect(await Promise.all(['a', 'b'].map((name) => issue(name, { idempotencyKeys: 'none' })))).toEqual([
    'unknown',
    'unknown',
  ]);
  expect(received).toHaveLength(1);
});

test('omits a cancelled call from the first attempt, and from the retry of a refused one', async () => {
  const early = new AbortController();
  const late = new AbortController();
  const { issue, listBodies } = await start((response) => {
    late.abort();
    send(response, 503, { errors: [] }, { 'x-lockstep-error': 'no-leader' });
  });
  const calls = [issue('a', { signal: early.signal }), issue('b', { signal: late.signal }), issue('c'), issue('bad')];
  early.abort();
  expect(await Promise.all(calls)).toEqual(['cancelled', 'unknown', 'c', 'invalid-input']);
  expect(listBodies()).toEqual(['b,c,bad', 'c,bad']);
});

test('disconnects when all calls are cancelled', async () => {
  const cancel = new AbortController();
  const closed = Promise.withResolvers<void>();
  const { issue } = await start((response) => {
    response.once('close', closed.resolve);
    cancel.abort();
  });
  const options = { signal: cancel.signal, deadlineMs: 600_000 };
  expect(await Promise.all([issue('a', options), issue('b', options)])).toEqual(['unknown', 'unknown']);
  await closed.promise;
});
