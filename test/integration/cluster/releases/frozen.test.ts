// recordings/recorded.test.ts replays each release's log, and the proto lock file keeps the gRPC API.
import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { oldestFactVersion } from '@lockstep/contract/fact-version';
import { beforeAll, describe, expect, it } from 'vitest';
import { type FrozenRelease, readFrozenReleases } from '../../../../scripts/frozen-releases.ts';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { listSavedSnapshots, readRecording, recordingsFolder } from '../../../support/recording.fixture.ts';
import { describeBuild, findIncompatibleOperations, hashRecording } from './describe-build.fixture.ts';

const releases = readFrozenReleases();
let build: FrozenRelease;
beforeAll(async () => {
  build = await describeBuild();
});

it('has frozen this version (npm run generate -- freeze)', () => {
  expect(releases.map(({ version }) => version)).toContain(build.version);
});

it('changes a stored message only in a new fact version (docs/design/change-a-format.md)', () => {
  const changed = releases.filter(
    (one) => one.factVersion === build.factVersion && one.schemaHash !== build.schemaHash,
  );
  expect(changed.map(({ version }) => version)).toEqual([]);
});

it("describes an operation's access, and its fields' allowed and default values", () => {
  expect(build.operations['get sys/audit']).toBe('(token)! (sudo)! (read)');
  expect(build.operations['post auth/approle/login']).not.toContain('(token)!');
  expect(build.operations['post auth/jwt/role/{name}']).toContain(' token_type=default');
  expect(build.operations['post sys/services/{name}']).toContain(' dry_run?=false');
});

/** Changes of access and of defaults that the changelog announces. */
const announcedChanges = [
  'get sys/storage/raft/snapshot had (sudo)!',
  'post pki/roles/{name} had allow_localhost?=true',
  'post pki/roles/{name} had allow_ip_sans?=true',
];

describe.each(releases)('release $version', ({ factVersion, recordingHash, operations }) => {
  it('has a supported fact version, and its original recording', () => {
    expect(oldestFactVersion).toBeLessThanOrEqual(factVersion);
    expect(hashRecording(factVersion)).toBe(recordingHash);
  });

  it('has no operation or request field that this build lacks', () => {
    const changes = findIncompatibleOperations(operations, build.operations);
    expect(changes.filter((change) => !announcedChanges.includes(change))).toEqual([]);
  });

  it('has a snapshot whose token, secret and CA work in a new cluster 20 years later', async () => {
    const folder = join(recordingsFolder, `v${factVersion}`);
    const { staticKey, rootToken, answers, endMs } = readRecording(folder);
    const findRecorded = (path: string) => answers.find(({ asked }) => asked.path === path)?.data;
    await using cluster = await TestCluster.create({ isInProcess: true });
    writeFileSync(join(cluster.directory, 'seal.key'), Buffer.from(staticKey, 'hex'));
    cluster.advance(Math.max(0, endMs + 20 * 365 * 86_400_000 - Date.now()));
    await cluster.start();
    const node = cluster.first;
    const snapshot = readFileSync(join(folder, ...listSavedSnapshots(folder)));
    await node.client.send('POST', 'sys/storage/raft/snapshot-force', snapshot);
    node.rootToken = rootToken;
    await node.waitUntilServing();
    // The mount's `delete_version_after` has passed.
    await node.data('POST', 'secret/undelete/moved', { versions: [5] });
    expect(await node.data('GET', 'secret/data/moved')).toHaveProperty(
      'data',
      findRecorded('secret/data/moved')?.['data'],
    );
    // The recorded CA expires, but its key can still sign a new root certificate.
    const { key_id: key, certificate: recorded } = Object(findRecorded('pki/issuer/default'));
    const { certificate } = await node.data('POST', 'pki/root/generate/existing', {
      key_ref: key,
      common_name: 'Next',
    });
    expect(new X509Certificate(String(certificate)).verify(new X509Certificate(recorded).publicKey)).toBe(true);
  });
});

it.each([
  [{ 'post a': 'x:string y:integer! z:string', 'get b': '' }, []],
  [{ 'post a': 'x:string y:integer' }, []],
  [{}, ['post a was removed']],
  [{ 'post a': 'x:boolean y:integer!' }, ['post a had x:string']],
  [{ 'post a': 'x:string y:integer! z:string!' }, ['post a requires z:string!']],
])('finds the incompatible changes in %j', (current, expected) => {
  expect(findIncompatibleOperations({ 'post a': 'x:string y:integer!' }, current)).toEqual(expected);
});
