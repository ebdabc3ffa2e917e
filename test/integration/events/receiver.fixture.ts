import type { IncomingHttpHeaders, ServerResponse } from 'node:http';
import { bodyOf, certificate, listenTls } from '@lockstep/auth/signed-token/tls-server.fixture';
import type { Heard } from '../../support/listener.fixture.ts';

export const key: Buffer = Buffer.from('a signing key of thirty-two bytes');

export interface Receiver extends AsyncDisposable {
  /** The fields of a webhook that posts here. */
  readonly fields: { readonly url: string; readonly ca_cert: string; readonly secret: string };
  readonly requests: readonly { readonly headers: IncomingHttpHeaders; readonly body: string }[];
  /** The last path segment of each event received. */
  readonly names: () => readonly string[];
}

/** Starts an HTTPS server on loopback. `respond` receives each request's number, starting at 1. */
export async function openReceiver(
  respond: (response: ServerResponse, number: number) => unknown = (response) => response.end(),
): Promise<Receiver> {
  const requests: Receiver['requests'][number][] = [];
  const server = await listenTls(async (request, response) => {
    respond(response, requests.push({ headers: request.headers, body: await bodyOf(request) }));
  });
  const nameOf = ({ data }: Heard): string => data.event.metadata['path']?.split('/').at(-1) ?? '';
  return {
    fields: { url: server.url, ca_cert: certificate, secret: `whsec_${key.toString('base64')}` },
    requests,
    names: () => requests.map(({ body }) => nameOf(JSON.parse(body))),
    [Symbol.asyncDispose]: server.close,
  };
}
