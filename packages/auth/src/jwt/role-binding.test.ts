import { randomBytes } from 'node:crypto';
import { LockstepError } from '@lockstep/contract/errors';
import { type EngineHarness, tryEngine } from '@lockstep/contract/try-engine';
import { exportSPKI, generateKeyPair, SignJWT } from 'jose';
import { expect, test } from 'vitest';
import { jwt } from './engine.ts';
import { jwtConfigCodec, jwtFacts } from './facts.generated.ts';

type Raw = { readonly [name: string]: unknown };

const pair = await generateKeyPair('ES256', { extractable: true });
const keys = { jwt_validation_pubkeys: [await exportSPKI(pair.publicKey)] };
const githubIssuer = 'https://token.actions.githubusercontent.com';
const github = { ...keys, bound_issuer: githubIssuer };
const gitlab = { oidc_discovery_url: 'https://GitLab.com/' };
const google = { oidc_discovery_url: 'https://accounts.google.com' };
const unlisted = { oidc_discovery_url: 'https://oidc.codefresh.io' };
const pairs = { jwks_pairs: [{ jwks_url: 'https://ci.test/keys' }, { jwks_url: `${githubIssuer}/.well-known/jwks` }] };
const audienceOnly = { role_type: 'jwt', user_claim: 'sub', bound_audiences: 'lockstep' };
const browser = { role_type: 'oidc', allowed_redirect_uris: 'http://localhost:8250/oidc/callback' };
const exact = (claims: Raw): Raw => ({ bound_claims: claims });
const glob = (claims: Raw): Raw => ({ bound_claims: claims, bound_claims_type: 'glob' });

function createMount(): EngineHarness {
  const fetch = (): Promise<Response> => Promise.reject(new LockstepError('unavailable', 'no network'));
  return tryEngine(jwt, { random: randomBytes, fetch });
}

const configure = (mount: EngineHarness, config: Raw): Promise<unknown> =>
  mount.request('write', 'config', { ...config, skip_jwks_validation: true });
const writeRole = (mount: EngineHarness, role: Raw): Promise<unknown> =>
  mount.request('write', 'role/ci', { ...audienceOnly, ...role });

test.each<[Raw, Raw]>([
  [github, {}],
  [github, { token_bound_cidrs: '192.0.2.0/24' }],
  [github, exact({ ref: 'refs/heads/main', environment: 'production', iss: githubIssuer })],
  [github, exact({ job_workflow_ref: 'acme/shared/.github/workflows/a.yml@refs/heads/main', actor: 'ann' })],
  ...['*', '**', '*/*', '*/shop', 'acme*', ['acme/*', '*']].map((repository): [Raw, Raw] => [
    github,
    glob({ repository }),
  ]),
  ...['*', 'repo:*', 'repo:acme*', 'repo:*:ref:refs/heads/main', '*@acme.com'].map((sub): [Raw, Raw] => [
    github,
    glob({ '/sub': sub }),
  ]),
  ...[
    'environment:prod:*',
    'repository_visibility:private:*',
    'repository_owner:acme*',
    'job_workflow_ref:acme/shared/*',
    'environment:repo:*',
  ].map((sub): [Raw, Raw] => [github, glob({ sub })]),
  [github, exact({ sub: ['repo:acme/shop:pull_request', 'environment:prod'] })],
  [github, { bound_subject: 'environment:prod' }],
  [github, { bound_subject: 'job_workflow_ref:acme/shared/.github/workflows/a.yml@refs/heads/main' }],
  [{ jwks_url: `${githubIssuer}/.well-known/jwks` }, exact({ sha: 'abc' })],
  [keys, exact({ iss: githubIssuer })],
  [pairs, exact({ team: 'a' })],
  [pairs, glob({ iss: '*', team: 'a' })],
  [gitlab, exact({ ref_protected: 'true' })],
  [gitlab, browser],
  [google, browser],
  [google, { ...browser, ...exact({ email_verified: true }) }],
  [google, glob({ email: '*acme.com' })],
  [google, glob({ email: '*@gmail.com' })],
  [{ jwks_url: 'https://www.googleapis.com/oauth2/v3/certs' }, glob({ sub: '*' })],
  [{ ...keys, bound_issuer: 'accounts.google.com' }, {}],
  [{ ...keys, bound_issuer: 'https://app.terraform.io' }, glob({ terraform_full_workspace: 'organization:*' })],
  [{ oidc_discovery_url: 'https://app.eu.terraform.io' }, exact({ terraform_workspace_name: 'production' })],
  ...['googlemail.com', 'developer.gserviceaccount.com', 'appspot.gserviceaccount.com'].map((domain): [Raw, Raw] => [
    google,
    glob({ email: `*@${domain}` }),
  ]),
  [{ oidc_discovery_url: 'https://oidc.circleci.com' }, exact({ 'oidc.circleci.com/vcs-ref': 'refs/heads/main' })],
  [unlisted, {}],
  [unlisted, glob({ account_id: '*' })],
  [unlisted, exact({ aud: 'lockstep', scm_ref: 'main' })],
  [{ jwks_url: 'https://login.microsoftonline.com/common/discovery/keys' }, {}],
])('refuses a role that admits outsiders, in either order of the writes: %#', async (config, role) => {
  const configured = createMount();
  await configure(configured, config);
  await expect(writeRole(configured, role)).rejects.toThrow(/could log in; set bound_subject.*bound_claims/);
  const unconfigured = createMount();
  await writeRole(unconfigured, role);
  await expect(configure(unconfigured, config)).rejects.toThrow('change role "ci" first');
});

test.each<[Raw, Raw]>([
  [github, { bound_subject: 'repo:acme/shop:ref:refs/heads/main' }],
  [github, exact({ repository_owner_id: 65 })],
  [github, glob({ repository: ['acme/*', 'other/shop'], ref: '*' })],
  [github, glob({ sub: 'repo:acme/*' })],
  [github, glob({ sub: ['repository_owner:acme:*', 'environment:*:repository_owner_id:65', '*:repo:acme/*'] })],
  [github, { bound_subject: 'repository_id:74' }],
  [github, { bound_subject: 'environment:prod', ...exact({ repository: 'acme/shop' }) }],
  [google, { bound_subject: '1234' }],
  [unlisted, { bound_subject: 'environment:prod' }],
  [gitlab, glob({ project_path: 'acme/*' })],
  [google, { ...browser, ...exact({ hd: 'acme.com' }) }],
  [google, glob({ email: '*@acme.iam.gserviceaccount.com' })],
  [google, exact({ '/google/compute_engine/project_id': 'acme' })],
  [{ ...keys, bound_issuer: 'https://app.terraform.io' }, glob({ sub: 'organization:acme:project:*' })],
  [pairs, exact({ iss: 'https://ci.test', team: 'a' })],
  [github, glob({ sub: 'repo:acme@65/*' })],
  [unlisted, exact({ account_id: '1' })],
  [unlisted, glob({ sub: '*' })],
  [{ oidc_discovery_url: 'https://acme.okta.com' }, browser],
  [keys, {}],
  [{ ...keys, bound_issuer: 'https://kubernetes.default.svc.cluster.local' }, {}],
  [{ jwks_url: 'https://10.0.0.5/keys' }, {}],
])('accepts a role that names its clients, or whose issuer is private: %#', async (config, role) => {
  const mount = createMount();
  await configure(mount, config);
  await writeRole(mount, role);
  expect(jwt.unsafeSettings?.flatMap((rule) => rule.find(mount.state.readable, 'ci'))).toEqual([]);
});

test('refuses a later change of the issuer, and the removal of a binding', async () => {
  const mount = createMount();
  await configure(mount, keys);
  await writeRole(mount, {});
  await expect(configure(mount, github)).rejects.toThrow('change role "ci" first');
  await writeRole(mount, exact({ repository: 'acme/shop' }));
  await configure(mount, github);
  await expect(mount.request('write', 'role/ci', exact({}))).rejects.toThrow('could log in');
});

test('keeps and reports a stored role without a binding', async () => {
  const mount = createMount();
  await writeRole(mount, {});
  const stored = { ...jwtConfigCodec.initial, publicKeys: keys.jwt_validation_pubkeys, boundIssuer: githubIssuer };
  mount.record({ facts: [jwtFacts.encode({ type: 'configWritten', ...stored })], reply: {} });
  await writeRole(mount, { token_ttl: '1h' });
  await configure(mount, { ...github, default_role: 'ci' });
  const claims = { iss: githubIssuer, aud: 'lockstep', sub: 'a', exp: mount.nowMs() / 1000 + 60 };
  const token = await new SignJWT(claims).setProtectedHeader({ alg: 'ES256' }).sign(pair.privateKey);
  expect((await mount.logIn('login', { jwt: token })).tokenSettings.ttlSeconds).toBe(3600);
  expect(jwt.unsafeSettings?.flatMap((rule) => rule.find(mount.state.readable, 'ci'))).toMatchObject([
    { field: 'bound_claims' },
  ]);
  await expect(writeRole(mount, { bound_audiences: 'other' })).rejects.toThrow('could log in');
  await expect(configure(mount, gitlab)).rejects.toThrow('gitlab.com');
});
