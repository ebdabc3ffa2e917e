// The OIDC authorization endpoint must accept a form (OpenID Connect Core, section 3.1.2.1).
// The endpoint is a static page, which cannot read a request's body, so a redirect moves the form to its query.
import type { IncomingMessage, ServerResponse } from 'node:http';
import { LockstepError } from '@lockstep/contract/errors';
import type { MemoryReservation } from '../connection-tracker.ts';
import { authorizationFormBytesMax } from '../limits.ts';
import { authorizationPath } from './console-pages.ts';
import { readBody } from './http-body.ts';

const formType = 'application/x-www-form-urlencoded';

export function isAuthorizationForm({ method, url = '' }: IncomingMessage): boolean {
  return method === 'POST' && url.startsWith('/ui/') && authorizationPath.test(url.split('?', 1)[0] ?? '');
}

/** @throws {LockstepError} `invalid-input` if the body is not a form, or `too-large`. */
export async function redirectAuthorizationForm(
  request: IncomingMessage,
  response: ServerResponse,
  held: MemoryReservation,
): Promise<void> {
  if (request.headers['content-type']?.split(';', 1)[0]?.trim().toLowerCase() !== formType)
    throw new LockstepError('invalid-input', `the Content-Type of an authorization request must be ${formType}`);
  const body = await readBody(request, response, {
    held,
    bytesMax: authorizationFormBytesMax,
    createError: () => new LockstepError('too-large', `request body is larger than ${authorizationFormBytesMax} bytes`),
  });
  const [path = '', ...query] = (request.url ?? '').split('?');
  // The page refuses a parameter that is in both the query and the form.
  const parameters = new URLSearchParams(`${query.join('?')}&${body.toString()}`);
  response.writeHead(303, {
    Location: `${path}?${parameters.toString()}`,
    'Cache-Control': 'no-store',
    'Content-Length': 0,
  });
  response.end();
}
