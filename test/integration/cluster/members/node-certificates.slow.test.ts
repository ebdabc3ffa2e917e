import { execFile } from 'node:child_process';
import { randomBytes, X509Certificate } from 'node:crypto';
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateClusterCa, issueNodeCertificate } from '@lockstep/server/features/cluster/members/cluster-ca';
import { bootstrapCluster } from '@lockstep/server/node/bootstrap/bootstrap-cluster';
import { requestRenewal } from '@lockstep/server/node/tls/certificate-rpc';
import { parseCertificate } from '@lockstep/x509/parse-certificate';
import { encodePem, parsePemBlocks } from '@lockstep/contract/pem';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import type { TestNode } from '../../../support/cluster/test-node.ts';
import { waitUntil } from '../../../support/wait.ts';

// The tests continue from each other, on one cluster with a Shamir seal.
const dayMs = 86_400_000;
let cluster: TestCluster;
let first: TestNode;
let second: TestNode;
let third: TestNode;
let ca: { readonly certificate: Uint8Array; readonly pkcs8: Uint8Array };
let share: string;

const locate = (node: TestNode, name: string): string => join(node.dataDirectory, 'identity', name);
const readDer = (node: TestNode, name = 'node.pem'): Uint8Array =>
  parsePemBlocks(readFileSync(locate(node, name), 'utf8'), name)[0]?.der ?? expect.unreachable();
const countDaysLeft = (node: TestNode): number =>
  Math.round((new X509Certificate(readDer(node)).validToDate.getTime() - Date.now()) / dayMs);

/** Returns a certificate for the node's key that is valid from `earliestMs` until 30 days after `nowMs`. */
function issue(node: TestNode, nowMs: number, earliestMs = nowMs, signer = ca): Buffer {
  const { publicKey, names } = parseCertificate(readDer(node), 'node.pem');
  return issueNodeCertificate(signer, {
    publicKey,
    hosts: names,
    name: node.name,
    nowMs,
    earliestMs,
    random: randomBytes,
  });
}

function install(node: TestNode, certificate: Buffer): void {
  writeFileSync(locate(node, 'node.pem'), `${encodePem('CERTIFICATE', certificate)}\n`);
}

/** Runs the CLI, by default with a copy of the CA's certificate, as on an operator's machine. */
function run(
  node: TestNode,
  line: string,
  caFile = join(cluster.directory, 'copy.pem'),
): Promise<{ readonly code: unknown; readonly out: string; readonly err: string }> {
  const env = {
    HOME: cluster.directory,
    LOCKSTEP_ADDR: node.http,
    LOCKSTEP_CACERT: caFile,
    LOCKSTEP_TOKEN: cluster.rootToken,
  };
  const args = [join(repositoryRoot, 'scripts/bundle/cli.cjs'), ...line.split(' ')];
  return new Promise((resolve) => {
    execFile(process.execPath, args, { env }, (error, out, err) => resolve({ code: error?.code ?? 0, out, err }));
  });
}

beforeAll(async () => {
  cluster = await TestCluster.create({ nodes: 0, isInProcess: true, settings: { seal: undefined } });
  first = await cluster.createNode('node-1');
  second = await cluster.createNode('node-2');
  third = await cluster.createNode('node-3');
  await bootstrapCluster(first.configFile, { nowMs: Date.now() - 730 * dayMs, isDryRun: false });
  ca = { certificate: readDer(first, 'ca.pem'), pkcs8: readDer(first, 'authority.key') };
  copyFileSync(locate(first, 'ca.pem'), join(cluster.directory, 'copy.pem'));
});
afterAll(() => cluster.close());

test('a sealed node that has never had a peer renews its expired certificate, for 30 days', async () => {
  await first.open();
  await first.waitUntilResponding();
  expect(countDaysLeft(first)).toBe(30);
  await cluster.waitForLeader();
  const keys = await first.data('PUT', 'sys/init', { secret_shares: 1, secret_threshold: 1 });
  cluster.rootToken = String(keys['root_token']);
  share = String(keys['keys']);
  await first.data('PUT', 'sys/unseal', { key: share });
  await first.waitUntilServing();
});

test('a joining node gets a certificate for 30 days', async () => {
  for (const node of [second, third]) {
    await node.startWithToken(String((await first.data('POST', 'sys/cluster/invite', {}))['token']));
    expect(countDaysLeft(node)).toBe(30);
    await node.until('its unseal', () => node.data('PUT', 'sys/unseal', { key: share }));
    await node.waitUntilVoter(first);
  }
});

test('a node replaces the certificate of an earlier release, which lasts 20 years', async () => {
  install(second, issue(second, Date.now() + 20 * 365 * dayMs, Date.now()));
  await second.server.reloadCertificates();
  expect(countDaysLeft(second)).toBe(30);
});

test.each([
  [9, 21],
  [11, 30],
])('after %i days, a certificate has %i days left, and doctor does not warn', async (ageDays, daysLeft) => {
  install(second, issue(second, Date.now() - ageDays * dayMs));
  await second.server.reloadCertificates();
  expect(countDaysLeft(second)).toBe(daysLeft);
  const { out } = await run(second, 'doctor');
  expect(out).toContain('node-2 serves requests');
  expect(out).not.toContain('TLS certificate');
});

test("one node's wrong clock does not date its certificate", async () => {
  install(second, issue(second, Date.now() - 11 * dayMs));
  second.clockErrorMs = 365 * dayMs;
  await second.server.reloadCertificates();
  second.clockErrorMs = 0;
  expect(countDaysLeft(second)).toBe(30);
  await second.waitUntilServing();
});

test("after a year, the first key share goes only to a node whose key is known, and the node's peers follow", async () => {
  await cluster.stop();
  for (const node of cluster.nodes) install(node, issue(node, Date.now() - 365 * dayMs));
  await cluster.open();
  const refused = { code: 2, err: expect.stringContaining('--node-cert') };
  expect(await run(first, `unseal ${share}`)).toMatchObject(refused);
  expect(await run(first, `unseal ${share} --node-cert=${locate(second, 'node.pem')}`)).toMatchObject(refused);
  expect(await run(first, `unseal ${share}`, locate(second, 'ca.pem'))).toMatchObject(refused);
  expect(await run(first, `status --node-cert=${locate(first, 'node.pem')}`)).toMatchObject({
    out: expect.stringMatching(/Sealed +true/),
  });

  expect(await run(first, `unseal ${share}`, locate(first, 'ca.pem'))).toMatchObject({ code: 0 });
  for (const node of cluster.nodes) await node.waitUntilResponding();
  expect(cluster.nodes.map(countDaysLeft)).toEqual([30, 30, 30]);
  for (const node of [second, third]) expect(await run(node, `unseal ${share}`)).toMatchObject({ code: 0 });
  for (const node of cluster.nodes) await node.waitUntilServing();
});

test('a removed node gets no renewal from itself or a member, and neither does a forged certificate', async () => {
  const ask = (certificate: Buffer): Promise<Uint8Array | undefined> =>
    requestRenewal(
      second.server.context.consensus,
      parseCertificate(certificate, 'node.pem'),
      parseCertificate(ca.certificate, 'ca.pem'),
      Date.now(),
    );
  const expired = issue(third, Date.now() - 31 * dayMs);
  await waitUntil(() => ask(expired), 'the renewal for a member');
  const otherCa = await generateClusterCa({ clusterId: 'other', random: randomBytes, nowMs: Date.now() - 99 * dayMs });
  expect(await ask(issue(third, Date.now() - 31 * dayMs, undefined, otherCa))).toBeUndefined();

  await first.until('the removal', () => first.data('POST', 'sys/cluster/remove', { node: third.name, force: true }));
  expect(await ask(expired)).toBeUndefined();
  install(third, expired);
  await third.server.reloadCertificates();
  expect(countDaysLeft(third)).toBe(-1);
});
