// `npm run test:system -- transit-interop [BAO]` checks that Lockstep and OpenBao accept each other's transit keys,
// ciphertexts and signatures.
import { ok } from 'node:assert/strict';
import { AdminClient } from '../../support/targets/admin-client.ts';
import { startReferenceServer } from '../../support/reference-server.ts';
import { startLockstep } from '../../support/targets/start-lockstep.ts';
import { type InteropCheck, generateInteropChecks, transitKeyKinds, createKeyOnBothServers } from './checks.ts';

const counts = { passed: 0, failed: 0 };

async function run(key: string, [name, check]: InteropCheck): Promise<void> {
  try {
    await check();
    counts.passed += 1;
  } catch (error) {
    counts.failed += 1;
    console.log(`FAIL ${key}, ${name}: ${String(error)}`);
  }
}

async function compare(ours: AdminClient, theirs: AdminClient): Promise<void> {
  const directions = [
    { origin: 'lockstep', from: ours, to: theirs },
    { origin: 'openbao', from: theirs, to: ours },
  ];
  for (const { from } of directions) {
    await from.request('POST', 'sys/mounts/transit', { type: 'transit' });
    await from.request('POST', 'sys/mounts/pki', { type: 'pki' });
  }
  await theirs.request('POST', 'pki/root/generate/internal', { common_name: 'root', key_type: 'ec' });
  for (const { from, to } of directions) {
    const public_key = await to.requestField('public_key', 'GET', 'transit/wrapping_key');
    await from.request('POST', 'transit/keys/peer/import', { type: 'rsa-4096', public_key });
  }
  for (const [at, kind] of transitKeyKinds.entries()) {
    console.log(JSON.stringify(kind));
    for (const { origin, from, to } of directions) {
      const key = { name: `${origin}-${kind.type}-${at}`, kind, from, to, openBao: theirs };
      await run(key.name, ['backup and restore', () => createKeyOnBothServers(key)]);
      for (const check of generateInteropChecks(key)) await run(key.name, check);
    }
  }
  await run('lockstep', ['no log entries', () => checkNoLogWrites(ours)]);
}

async function checkNoLogWrites(ours: AdminClient): Promise<void> {
  const index = async (): Promise<number> => Number((await ours.request('GET', 'sys/leader'))['raft_committed_index']);
  const input = 'aGk=';
  const start = await index();
  await ours.request('POST', 'transit/keys/quiet', { type: 'rsa-2048' });
  ok((await index()) > start, 'creating a key must move the commit index');
  const ciphertext = await ours.requestField('ciphertext', 'POST', 'transit/encrypt/quiet', { plaintext: input });
  const signature = await ours.requestField('signature', 'POST', 'transit/sign/quiet', { input });
  const withKey = ['encrypt', 'decrypt', 'rewrap', 'sign', 'verify', 'hmac', 'datakey/wrapped'];
  for (const path of [...withKey.map((operation) => `${operation}/quiet`), 'hash', 'random']) {
    // Verify that the request does not write to the Raft log. Background jobs also append entries, so send ten requests
    // and require that at least one leaves the log unchanged.
    const added: number[] = [];
    for (let left = 10; left > 0; left--) {
      const before = await index();
      await ours.request('POST', `transit/${path}`, { ciphertext, signature, input, plaintext: input });
      added.push((await index()) - before);
    }
    ok(added.includes(0), `${path} writes to the log`);
  }
}

const stops: (() => Promise<void>)[] = [];
try {
  const ours = await startLockstep({ nodes: 1 });
  stops.push(ours.stop);
  const theirs = await startReferenceServer({ program: process.argv[2] ?? 'bao', raftNodes: 1, tls: true });
  stops.push(theirs.close);
  const target = { ...theirs, name: 'OpenBao', token: theirs.rootToken };
  await compare(await AdminClient.open(ours), await AdminClient.open(target));
} finally {
  await Promise.all(stops.map((stop) => stop()));
}
console.log(`${counts.passed} passed, ${counts.failed} failed`);
process.exitCode = counts.failed === 0 ? 0 : 1;
