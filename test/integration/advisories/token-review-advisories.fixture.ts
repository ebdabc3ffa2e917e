import type { ServerResponse } from 'node:http';
import { isObject } from '@lockstep/contract/fields';
import { bodyOf, certificate, listenTls, sendJson } from '@lockstep/auth/signed-token/tls-server.fixture';
import { answerMsMax } from '@lockstep/auth/signed-token/limits';
import type { Advisory } from './place.fixture.ts';

type Answer = (response: ServerResponse) => void;

const good = {
  authenticated: true,
  user: { username: 'system:serviceaccount:shop:web', uid: 'f3a1' },
  audiences: ['lockstep'],
};
const review =
  (httpStatus: number, status: object): Answer =>
  (response) =>
    sendJson(response, httpStatus, { kind: 'TokenReview', status });

/** What an API server may say of a token, and what the login by it is answered. */
const reviews: { readonly [what: string]: readonly [Answer, number] } = {
  good: [review(201, good), 200],
  'good, with the status of a read': [review(200, good), 200],
  'not authenticated': [review(200, { ...good, authenticated: false }), 403],
  'authenticated by a text': [review(201, { ...good, authenticated: 'true' }), 403],
  'of nobody': [review(201, { authenticated: true, audiences: ['lockstep'] }), 403],
  'for somebody else': [review(201, { ...good, audiences: ['other'] }), 403],
  'for no audience': [review(201, { ...good, audiences: [] }), 403],
  'without a status': [(response) => sendJson(response, 201, { kind: 'TokenReview' }), 503],
  empty: [(response) => void response.writeHead(200).end(), 503],
  'of 5 MB': [review(201, { ...good, more: 'x'.repeat(5_000_000) }), 503],
  never: [() => undefined, 503],
};

/** A token that only the API server can judge: it says which of the reviews it gets. */
function tokenFor(what: string): string {
  const parts = [{ alg: 'RS256' }, { sub: what }].map((part) =>
    Buffer.from(JSON.stringify(part)).toString('base64url'),
  );
  return [...parts, 'c2lnbmF0dXJl'].join('.');
}

function answerTo(asked: unknown): Answer {
  const spec = isObject(asked) ? asked['spec'] : undefined;
  const token = isObject(spec) ? spec['token'] : undefined;
  const what = Object.keys(reviews).find((one) => tokenFor(one) === token);
  const answer = reviews[what ?? '']?.[0];
  if (answer === undefined) throw new Error('no such token was made');
  return answer;
}

/** Kubernetes' word on a service account. */
export const tokenReviewAdvisories: readonly Advisory[] = [
  {
    name: 'a service account is let in by a review that says so in full, and by nothing else (B70)',
    outcome: async (place) => {
      const server = await listenTls(async (request, response) =>
        answerTo(JSON.parse(await bodyOf(request)))(response),
      );
      try {
        const mount = place.fresh('pods');
        await place.must('POST', `sys/auth/${mount}`, { type: 'kubernetes' });
        const config = { kubernetes_host: server.url, kubernetes_ca_cert: certificate, token_reviewer_jwt: 'reviewer' };
        await place.must('POST', `auth/${mount}/config`, config);
        const bound = { bound_service_account_names: 'web', bound_service_account_namespaces: 'shop' };
        await place.must('POST', `auth/${mount}/role/web`, { ...bound, audience: 'lockstep' });
        return await Promise.all(
          Object.keys(reviews).map(async (what) => {
            const asked = { token: '', body: { role: 'web', jwt: tokenFor(what) }, withinMs: 3 * answerMsMax };
            return [what, await place.status('POST', `auth/${mount}/login`, asked)];
          }),
        );
      } finally {
        await server.close();
      }
    },
    expected: Object.entries(reviews).map(([what, [, status]]) => [what, status]),
  },
];
