import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { startTestNode } from '@lockstep/test/support/cluster/test-cluster';
import { afterAll, expect, test } from 'vitest';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';

const node = await startTestNode();
afterAll(() => node.close());

/** Returns a function that runs commands in a new home folder. With `answers`, it has a terminal. */
function createShell(environment: { readonly [name: string]: string } = {}) {
  const terminal = createTerminal(mkdtempSync(join(node.folder, 'home-')), environment);
  return (line: string, ...answers: string[]) => {
    const prompt = answers.length === 0 ? undefined : async () => answers.shift() ?? '';
    return runCli(line, { ...terminal, prompt, promptHidden: prompt });
  };
}
const root = createShell({ LOCKSTEP_ADDR: node.http, LOCKSTEP_TOKEN: node.rootToken });
const ann = createShell({ LOCKSTEP_ADDR: node.http });

test('a token without an entity names the first lead, who also becomes an administrator', async () => {
  expect((await root('team create shop', 'ann', 'short', 'short')).err).toContain('at least 8');
  expect(await root('read sys/teams/shop')).toMatchObject({ code: 2 });
  const { out } = await root('team create shop', 'Ann', 'chosen-by-ann', 'chosen-by-ann');
  const [login = ''] = /login --method.*/.exec(out) ?? [];
  expect(await ann(`${login} password=chosen-by-ann`)).toMatchObject({ code: 0 });
  expect(JSON.parse((await ann('token lookup --format=json')).out).data).toMatchObject({
    policies: ['admin', 'default'],
    identity_policies: expect.arrayContaining(['team/shop-leads']),
  });
  expect((await root('team create shop', 'bob')).err).toContain('already exists');
  expect((await ann('team create mail --lead=bob')).err).toContain('--lead does not apply');
});

test('a script names an existing lead, or none', async () => {
  expect((await root('team create mail --lead=ann password=replaced-one')).err).toContain('already has a login');
  expect((await root('team create mail --lead=ann')).out).toContain('ann is the lead');
  expect(await root('team create ads')).toMatchObject({ code: 0, err: expect.stringContaining('no lead') });
});

test('a token that is not of lockstep up cannot choose an entity', async () => {
  const { out: id } = await root('read --field=id identity/entity/name/ann');
  const { err } = await root(`write auth/token/create-orphan entity_id=${id.trim()}`);
  expect(err).toContain('needs sudo, and a token of lockstep up');
});

test('a colleague joins with an invitation, and her departure lists what to replace and review', async () => {
  const mia = createShell();
  const invited = await ann('team add shop mia');
  expect(invited.err).toContain('mia will be a member of shop');
  expect(await mia(`login ${invited.out.trim()} password=chosen-by-mia`)).toMatchObject({ code: 0 });
  expect((await ann('team add shop mia')).out).toBe('mia is already a member of shop.\n');
  for (const environment of ['staging', 'production'])
    await ann(`kv put secret/shop/${environment}/orders SEARCH_URL=https://search.example.com/key`);
  expect(await mia('kv get secret/shop/staging/orders')).toMatchObject({ code: 0 });
  expect(await mia('host invite --group shop-staging test-1')).toMatchObject({ code: 0 });
  await ann('kv get secret/shop/staging/orders');
  await mia('kv patch secret/shop/staging/orders MORE=1');
  expect((await mia('access outdated secret/shop/staging/orders')).out).toMatch(/\bann\b/);
  const summary = (await mia('access secret/shop/staging/orders')).out;
  expect(summary).toMatch(/^mia +read, write +member$/m);
  expect(summary).not.toMatch(/policy|entity/);
  expect((await mia('access --verbose secret/shop/staging/orders')).out).toContain('policy team/shop-staging');
  expect((await ann('team remove shop mia')).out).toBe(
    `Removed mia from shop. Deleted the login.
Replace  secret/shop/staging/orders
         secret/shop/production/orders#SEARCH_URL (a copy)
Review   host test-1, which mia invited
`,
  );
  expect(await mia('token lookup')).toMatchObject({ code: 2 });
  expect((await ann('team remove shop mia')).err).toContain('nobody named "mia"');
});

test('a lead without sudo finds no outdated reader, and revokes the certificates of a departure', async () => {
  const lee = createShell();
  const tom = createShell();
  await lee(`login ${(await ann('team add shop lee --lead')).out.trim()} password=chosen-by-lee`);
  await tom(`login ${(await lee('team add shop tom')).out.trim()} password=chosen-by-tom`);
  await lee('kv put secret/shop/dev/mail password=first-mail-password');
  await lee('kv patch secret/shop/dev/mail password=second-mail-password');
  expect(await lee('access outdated secret/shop/dev/mail')).toMatchObject({ code: 0 });

  await root('secrets enable pki');
  await root('write pki/root/generate/internal common_name=Root key_type=ec');
  await root('write pki/roles/shop-dev allowed_domains=example.com allow_subdomains=true key_type=ec ttl=1h');
  const { out: serial } = await tom('write --field=serial_number pki/issue/shop-dev common_name=a.example.com');
  const { out } = await lee('team remove shop tom');
  expect(out).toContain('Revoked 1 certificate.');
  expect(out).toContain(`Replace  pki/cert/${serial.trim()} (for a.example.com, revoked on `);
  expect(out).not.toContain('To revoke');
  expect(Number((await root(`read --field=revocation_time pki/cert/${serial.trim()}`)).out)).toBeGreaterThan(0);
});

test('a protection prints the command that revokes the certificates of members', async () => {
  const una = createShell();
  await una(`login ${(await ann('team add shop una')).out.trim()} password=chosen-by-una`);
  await una('write pki/issue/shop-dev common_name=b.example.com');
  const [, revoke = ''] = /certificates, run: lockstep (.*)/.exec((await ann('team set shop dev --protect')).out) ?? [];
  expect((await ann(revoke)).out).toMatch(/revoked_certificates +1/);
});

test('refuses an empty option, which an unset variable gives', async () => {
  for (const line of [
    'team add shop wes --env=',
    'team remove shop una --env=',
    'team remove shop una --auth-mount=',
    'team set shop dev --kubernetes=',
  ])
    expect(await ann(line)).toMatchObject({ code: 1, err: expect.stringContaining('must not be empty') });
});

test('withdraws an invitation', async () => {
  const { out } = await ann('team add shop deploy --env production');
  expect((await ann('team remove shop deploy')).out).toBe('Withdrew the invitation of deploy.\n');
  expect((await createShell()(`login ${out.trim()} password=chosen-one`)).err).toContain('withdrawn');
});

test('states the role that results from an addition', async () => {
  await ann('team add shop eve --env production');
  expect((await ann('team add shop eve')).err).toContain('eve will be a member of shop, admitted to production.');
  expect((await ann('team add shop Lee')).out).toBe('Lee remains a lead of shop.\n');
  expect(JSON.parse((await ann('team add shop lee --format=json')).out)).toMatchObject({ role: 'lead' });
});

test('removes no person with --invitation', async () => {
  expect((await ann('team remove shop lee --invitation')).err).toContain('no invitation named "lee"');
  expect((await ann('team remove shop eve --invitation')).out).toBe('Withdrew the invitation of eve.\n');
});
