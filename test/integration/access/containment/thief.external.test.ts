// Two hosts of one service obtain the same kinds of credentials, and one host is contained. The other host shows that
// each check can succeed. Each test continues from the previous one.
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestNode } from '../../../support/cluster/test-cluster.ts';
import type { JsonFields } from '../../../support/cluster/test-node.ts';
import { getAt } from '../../../support/get-at.ts';
import { waitUntil } from '../../../support/wait.ts';
import { startWebhookReceiver, type WebhookReceiver } from '../../api/events/receiver.fixture.ts';
import { type Credential, isAccepted, Thief } from './thief.fixture.ts';
import { enrollHost, type EnrolledHost, replaceLogins } from './thief-host.fixture.ts';
import { hostPolicy, type Site, startSite } from './thief-site.fixture.ts';

type Host = EnrolledHost & { readonly thief: Thief; readonly receiver: WebhookReceiver };
type Item = { readonly namespace: string; readonly path: string; readonly valid_until: string | null };

const resources = new AsyncDisposableStack();
let site: Site;
let stolen: Host;
let other: Host;
let countAtSnapshot: number;
let principal = 'web-1';

beforeAll(async () => {
  site = await startSite(resources, { regions: ['east', 'west'] });
  stolen = await setUpHost('web-1');
  other = await setUpHost('web-2');
  // The dry run stores the uses so far, so that the snapshot has them.
  await site.node.data('POST', 'sys/containment/contain', { principal, dry_run: true });
  await lockstep(`snapshot save ${site.cluster.directory}/before.snapshot`);
  countAtSnapshot = stolen.thief.credentials.length;
});
afterAll(() => resources.disposeAsync());

async function setUpHost(name: string): Promise<Host> {
  const thief = new Thief(site, name);
  const receiver = resources.use(await startWebhookReceiver());
  const host = await enrollHost(site, name);
  await thief.takeEverything(host);
  await thief.createWebhook(receiver.fields);
  return { ...host, thief, receiver };
}

async function lockstep(line: string): Promise<void> {
  const { folder, http, caFile, rootToken } = site.node;
  const env = { ...process.env, HOME: folder, LOCKSTEP_ADDR: http, LOCKSTEP_CACERT: caFile, LOCKSTEP_TOKEN: rootToken };
  const cli = join(import.meta.dirname, '../../../../scripts/bundle/cli.cjs');
  await promisify(execFile)(process.execPath, [cli, ...line.split(' ')], { env });
}

function writeFile(name: string, content: string): string {
  writeFileSync(join(site.node.folder, name), content);
  return join(site.node.folder, name);
}

async function waitForRevocations(): Promise<JsonFields> {
  return await waitUntil(async () => {
    const status = await site.node.data('POST', 'sys/containment/status', { principal, limit: 1_000 });
    return getAt(status, 'containment.state') !== 'ending' && getAt(status, 'ending.total') === 0 && status;
  });
}

async function listNames(credentials: readonly Credential[], validity: boolean): Promise<readonly string[]> {
  const names = new Set<string>();
  for (const { name, isValid } of credentials) if (((await isValid?.()) ?? true) === validity) names.add(name);
  return [...names];
}

async function expectContained(): Promise<void> {
  const status = await waitForRevocations();
  const items: readonly Item[] = ['valid_elsewhere', 'replace', 'review'].flatMap((list) => Object(status[list]).items);
  const isListed = ({ listedAs, expiresMs = 0 }: Credential): boolean =>
    listedAs instanceof RegExp
      ? listedAs.test(String(getAt(status, 'gaps')))
      : items.some(
          ({ namespace, path, valid_until }) =>
            namespace + path === listedAs && (valid_until === null || Date.parse(valid_until) >= expiresMs),
        );
  const unlisted = stolen.thief.credentials.filter((each) => !isListed(each));
  const reusable = other.thief.credentials.filter(({ hasUseLimit }) => hasUseLimit !== true);
  expect({ survived: await listNames(unlisted, true), harmed: await listNames(reusable, false) }).toEqual({
    survived: [],
    harmed: [],
  });
  const { length } = other.receiver.requests;
  await site.node.data('POST', 'secret/data/events', { data: {} });
  await waitUntil(() => other.receiver.requests.length > length);
  expect(stolen.receiver.requests).toEqual([]);
}

test('ends or lists every credential of a thief who keeps deriving', async () => {
  const { thief } = stolen;
  const steps = [...['', '', 'team/'].map((prefix) => () => thief.deriveChain(prefix)), () => thief.orderCertificate()];
  const deriving = steps.map((derive) => waitUntil(async () => !(await isAccepted(derive()))));
  await thief.deriveChain('');
  await Promise.all([lockstep('contain -yes web-1'), ...deriving]);
  principal = String(getAt(await waitForRevocations(), 'containment.id'));
  await expectContained();
  const limited = other.thief.credentials.filter(({ hasUseLimit }) => hasUseLimit);
  expect(await listNames(limited, false)).toEqual([]);
});

const objects = {
  'identity/entity/name/web-1': { disabled: false, policies: ['hosts'] },
  'auth/approle/role/web-1': { token_policies: ['hosts'], token_ttl: '10h' },
};

test('holds after apply', async () => {
  await lockstep(`apply -yes -f ${writeFile('cluster.yaml', JSON.stringify({ objects }))}`);
  await expectContained();
});

test("holds after an import of the host's role", async () => {
  const source = resources.adopt(await startTestNode(), (node) => node.close());
  await source.data('POST', 'sys/auth/approle', { type: 'approle' });
  await source.data('POST', 'sys/policies/acl/hosts', { policy: hostPolicy });
  await source.data('POST', 'auth/approle/role/web-1', { role_id: 'web-1', token_policies: 'hosts', token_ttl: 9_000 });
  await lockstep(
    `import vault --overwrite --from ${source.http} --from-token-file ${writeFile('token', source.rootToken)}`,
  );
  expect(await site.node.data('GET', 'auth/approle/role/web-1')).toMatchObject({ token_ttl: 9_000 });
  await expectContained();
});

test('holds after a promotion of the standby region', async () => {
  await site.node.process.kill();
  site.node = site.cluster.getNode(1);
  await site.node.until('its promotion', async ({ configFile }) => {
    await lockstep(`region promote --config ${configFile} -yes-primary-is-stopped`);
    return true;
  });
  await site.node.waitUntilServing();
  await expectContained();
});

test('holds after the restore of an earlier snapshot', async () => {
  // A restore forgets later uses and certificates, so the status can only report the gap.
  const { credentials } = stolen.thief;
  for (const [at, each] of credentials.entries()) {
    const isCertificate = /^(?:team\/)?(?:pki\/sign\/web|ACME certificate)$/.test(each.name);
    if (at >= countAtSnapshot && (isCertificate || each.listedAs !== undefined))
      credentials[at] = { ...each, listedAs: isCertificate ? /on no CRL/ : /\(rollback\)/ };
  }
  await lockstep(`snapshot restore ${site.cluster.directory}/before.snapshot`);
  await site.node.until('leases resume', (node) => node.data('POST', 'sys/leases/resume', {}));
  await expectContained();
});

test('holds after a merge of the entity', async () => {
  const { id } = await site.node.data('GET', 'identity/entity/name/web-1');
  const target = await site.node.data('POST', 'identity/entity', { name: 'merged' });
  await site.node.data('POST', 'identity/entity/merge', { from_entity_ids: [id], to_entity_id: target['id'] });
  await expectContained();
});

test('holds after the deletion of the entity', async () => {
  await site.node.data('DELETE', 'identity/entity/name/merged');
  await expectContained();
});

test('holds after a release', async () => {
  const { node } = site;
  await replaceLogins(site, stolen);
  await node.data('POST', 'sys/containment/release', { principal });
  for (const mount of ['userpass', 'ldap'])
    await node.data('POST', `auth/${mount}/login/web-1`, { password: 'replaced' });
  await expectContained();
});
