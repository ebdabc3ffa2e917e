import type { IncomingHttpHeaders, ServerResponse } from 'node:http';
import { readBody, certificate, listenTls } from '@lockstep/auth/signed-token/tls-server.fixture';
import type { ReceivedEvent } from '../../../support/subscriber.fixture.ts';

export const webhookSigningKey: Buffer = Buffer.from('a signing key of thirty-two bytes');

export interface WebhookReceiver extends AsyncDisposable {
  /** Configuration fields for a webhook that delivers to this receiver. */
  readonly fields: { readonly url: string; readonly ca_cert: string; readonly secret: string };
  readonly requests: readonly { readonly headers: IncomingHttpHeaders; readonly body: string }[];
  /** The last path segment of each event received. */
  readonly names: () => readonly string[];
}

/** Starts an HTTPS server on loopback. `respond` receives each request's number, starting at 1. */
export async function startWebhookReceiver(
  respond: (response: ServerResponse, number: number) => unknown = (response) => response.end(),
): Promise<WebhookReceiver> {
  const requests: WebhookReceiver['requests'][number][] = [];
  const server = await listenTls(async (request, response) => {
    respond(response, requests.push({ headers: request.headers, body: await readBody(request) }));
  });
  const getName = ({ data }: ReceivedEvent): string => data.event.metadata['path']?.split('/').at(-1) ?? '';
  return {
    fields: { url: server.url, ca_cert: certificate, secret: `whsec_${webhookSigningKey.toString('base64')}` },
    requests,
    names: () => requests.map(({ body }) => getName(JSON.parse(body))),
    [Symbol.asyncDispose]: server.close,
  };
}
