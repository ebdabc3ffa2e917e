import type { ServerResponse } from 'node:http';
import { isObject } from '@lockstep/contract/fields';
import { readBody, certificate, listenTls, sendJson } from '@lockstep/auth/signed-token/tls-server.fixture';
import { issuerRequestTimeoutMs } from '@lockstep/auth/signed-token/limits';
import { type AdvisoryTestCase, generateUniqueName } from './advisory-case.fixture.ts';

type Responder = (response: ServerResponse) => void;

const good = {
  authenticated: true,
  user: { username: 'system:serviceaccount:shop:web', uid: 'f3a1' },
  audiences: ['lockstep'],
};
const review =
  (httpStatus: number, status: object): Responder =>
  (response) =>
    sendJson(response, httpStatus, { kind: 'TokenReview', status });

/** Test cases: the API server's TokenReview response and the expected login status. */
const reviews: { readonly [caseName: string]: readonly [Responder, number] } = {
  good: [review(201, good), 200],
  'valid, with status 200': [review(200, good), 200],
  'not authenticated': [review(200, { ...good, authenticated: false }), 403],
  'authenticated is a string': [review(201, { ...good, authenticated: 'true' }), 403],
  'missing user': [review(201, { authenticated: true, audiences: ['lockstep'] }), 403],
  'wrong audience': [review(201, { ...good, audiences: ['other'] }), 403],
  'no audience': [review(201, { ...good, audiences: [] }), 403],
  'without a status': [(response) => sendJson(response, 201, { kind: 'TokenReview' }), 503],
  empty: [(response) => void response.writeHead(200).end(), 503],
  '5 MB response': [review(201, { ...good, more: 'x'.repeat(5_000_000) }), 503],
  never: [() => undefined, 503],
};

/** Builds a fake JWT whose subject selects the mock API server's response. */
function buildToken(caseName: string): string {
  const parts = [{ alg: 'RS256' }, { sub: caseName, aud: ['lockstep'] }].map((part) =>
    Buffer.from(JSON.stringify(part)).toString('base64url'),
  );
  return [...parts, 'c2lnbmF0dXJl'].join('.');
}

function findResponder(request: unknown): Responder {
  const spec = isObject(request) ? request['spec'] : undefined;
  const token = isObject(spec) ? spec['token'] : undefined;
  const caseName = Object.keys(reviews).find((one) => buildToken(one) === token);
  const responder = reviews[caseName ?? '']?.[0];
  if (responder === undefined) throw new Error('unknown test token');
  return responder;
}

/** Security regression tests for Kubernetes login through the TokenReview API. */
export const tokenReviewAdvisories: readonly AdvisoryTestCase[] = [
  {
    name: 'accepts a service account only after a complete, successful TokenReview (B70)',
    run: async (target) => {
      const server = await listenTls(async (request, response) =>
        findResponder(JSON.parse(await readBody(request)))(response),
      );
      try {
        const mount = generateUniqueName('pods');
        await target.write(`sys/auth/${mount}`, { type: 'kubernetes' });
        const config = { kubernetes_host: server.url, kubernetes_ca_cert: certificate, token_reviewer_jwt: 'reviewer' };
        await target.write(`auth/${mount}/config`, config);
        const bound = { bound_service_account_names: 'web', bound_service_account_namespaces: 'shop' };
        await target.write(`auth/${mount}/role/web`, { ...bound, audience: 'lockstep' });
        return await Promise.all(
          Object.keys(reviews).map(async (caseName) => {
            const request = {
              token: '',
              body: { role: 'web', jwt: buildToken(caseName) },
              withinMs: 3 * issuerRequestTimeoutMs,
            };
            return [caseName, await target.status('POST', `auth/${mount}/login`, request)];
          }),
        );
      } finally {
        await server.close();
      }
    },
    expected: Object.entries(reviews).map(([caseName, [, status]]) => [caseName, status]),
  },
];
