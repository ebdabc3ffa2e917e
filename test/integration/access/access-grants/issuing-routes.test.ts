import { registeredEngines } from '@lockstep/server/apply/mount-engines';
import { findUnlinkedKind } from '@lockstep/server/request/authorize/standing-access';
import { afterAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import { setUpFleet } from '../../../support/fleet.fixture.ts';
import { createTeam } from './team.fixture.ts';

const node = await startTestNode({ hasTls: true });
afterAll(() => node.close());
const root = node.client;
await setUpFleet(root);
for (const type of ['aws', 'ssh']) await root.write(`sys/mounts/${type}`, { type });

/**
 * The routes of the credentials that docs/reference/security.md lists.
 * `credentials.procedures.test.ts` tests their end.
 */
const listed = [
  /^auth\/token\/create/,
  /^auth\/approle\/(role\/:\w+\/(custom-)?secret-id$|import\/)/,
  /^sys\/hosts\/groups\/:\w+\/invite$/,
  /^pki\/(issuer\/:\w+\/|cel\/|root\/)?(issue|sign)(-many|-verbatim|-intermediate|-self-issued)?(\/|$)/,
  /^pki\/.*new-eab$/,
  /^spiffe\/role\/:\w+\/mint/,
  /^ssh\/(sign|issue|creds)\//,
  /^database\/creds\//,
  /^identity\/oidc\/(token\/|provider\/:\w+\/authorize$)/,
];

/**
 * These generate or use a stored key, or return no credential. docs/reference/security.md counts them as lasting
 * effects.
 */
const otherResults = [
  /^(transit|totp|identity\/oidc\/key)\//,
  /^pki\/.*(generate|rotate|cross-sign|sign-revocation-list)/,
  /^ssh\/(config\/ca|issuers\/import)/,
  /^sys\/(tools\/random|policies\/password|cluster\/.*adopt)/,
];

// A summary reveals a route whose author has not declared its credential.
const issuingRoutes = [
  ...node.runtime.features.mounts,
  ...registeredEngines.map((engine) => ({ engine, path: `${engine.class === 'auth' ? 'auth/' : ''}${engine.kind}/` })),
]
  .flatMap(({ path, engine }) => engine.routes.map((route) => ({ ...route, path: path + route.path })))
  .filter(
    ({ issues, exposes, summary, path, isPublic }) =>
      issues !== undefined ||
      (typeof exposes === 'object' && !['secret', 'static-account', 'key', 'certificate-key'].includes(exposes.kind)) ||
      (!isPublic &&
        /^(generate|issue|mint|sign|cross-sign|invite|create .*token\b(?! role))/i.test(summary) &&
        !otherResults.some((pattern) => pattern.test(path))),
  );

test('each route that issues a credential issues a listed kind, or needs standing access', async () => {
  const { mia, grant } = await createTeam(root, '*');
  await grant();
  expect(listed.filter((pattern) => !issuingRoutes.some(({ path }) => pattern.test(path)))).toEqual([]);
  for (const { path, operation } of issuingRoutes) {
    const target = path.replaceAll(/:\w+\*?/g, 'a');
    const status = await (operation === 'write' ? mia.status('POST', target, { body: {} }) : mia.status('GET', target));
    expect.soft(status !== 403, `${operation} ${path}`).toBe(listed.some((pattern) => pattern.test(path)));
  }
});

test('a route without a declaration needs standing access, whatever the options of its mount are', () => {
  expect(findUnlinkedKind({ view: { options: { allow_temporary_access: 'true' } } }, {})).toBe('other');
});
