import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { globSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { readAuditLines, sortFilesOldestFirst } from '@lockstep/audit/read-trail';
import { type RecordedChainHead, verifyAuditTrail } from '@lockstep/audit/verify-trail';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { repositoryRoot } from '../../../../scripts/source-tree.ts';
import { TestCluster } from '../../../support/cluster/test-cluster.ts';
import { createTemporaryFolder } from '../../../support/temporary-folder.ts';
import { waitUntil } from '../../../support/wait.ts';
import { LoadGenerator } from './load-generator.fixture.ts';

// One node has an audit device for each rule. logrotate applies the rules several times while clients write.
const rotationCount = 4;
const signal = 'postrotate\nkill -HUP "$NODE_PID"\nendscript';
const rules = {
  create: ['create 0640', signal],
  delaycompress: ['create 0644', 'compress', 'delaycompress', signal],
  compress: ['create 0640', 'compress', signal],
  nocreate: ['nocreate', 'compress', signal],
  'compress-without-signal': ['create 0666', 'compress'],
  'nocreate-without-signal': ['nocreate', 'compress'],
  copytruncate: ['copytruncate', 'compress'],
};
const names = [...Object.keys(rules), 'shipped'];
const folder = createTemporaryFolder('lockstep-logrotate-');
afterAll(folder.remove);

const getAuditFile = (name: string): string => join(folder.path, `${name}.log`);
const getRuleFile = (name: string): string => join(folder.path, `${name}.conf`);
const listFiles = (name: string): Promise<readonly string[]> =>
  sortFilesOldestFirst(globSync(`${getAuditFile(name)}*`));

function writeRules(): void {
  const write = (name: string, text: string): void => writeFileSync(getRuleFile(name), text, { mode: 0o600 });
  for (const [name, lines] of Object.entries(rules))
    write(name, [`${getAuditFile(name)} {`, 'rotate 30', ...lines, '}\n'].join('\n'));
  const group = execFileSync('id', ['-gn'], { encoding: 'utf8' }).trim();
  const shipped = readFileSync(join(repositoryRoot, 'deploy/logrotate/lockstep'), 'utf8')
    .replace('/var/log/lockstep/audit.log', getAuditFile('shipped'))
    .replace('su lockstep lockstep', `su ${userInfo().username} ${group}`);
  write('shipped', shipped);
}

/** Returns the type and the path of each line of a device. */
async function readLines(name: string): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const file of await listFiles(name))
    for await (const { text, fault } of readAuditLines(file)) {
      if (fault !== undefined) continue;
      const { type, request } = JSON.parse(text);
      lines.push(`${type} ${request.path}`);
    }
  return lines;
}

describe('logrotate under load', () => {
  const isInstalled = spawnSync('logrotate', ['--version']).status === 0;
  let load: LoadGenerator;
  let heads: readonly RecordedChainHead[];
  let logged: string;

  beforeEach((context) => context.skip(!isInstalled, 'logrotate is not installed'));
  beforeAll(async () => {
    if (!isInstalled) return;
    writeRules();
    const audit = names.map((name) => ({ type: 'file', name, path: getAuditFile(name), rotate: { enabled: false } }));
    await using cluster = await TestCluster.start({ hasKv: true, workers: 1, settings: { audit } });
    const node = cluster.first;
    const env = { ...process.env, NODE_PID: String(node.process.pid) };
    load = new LoadGenerator(node, { key: 'value' });
    try {
      for (let round = 0; round < rotationCount; round++)
        for (const name of names) {
          const options = ['--force', '--state', join(folder.path, 'state'), getRuleFile(name)];
          await load.waitForWrites(40);
          await promisify(execFile)('logrotate', options, { env });
          // The device must switch before the next rule's signal makes it.
          await waitUntil(() => (statSync(getAuditFile(name), { throwIfNoEntry: false })?.size ?? 0) > 0);
        }
    } finally {
      await load.stop();
    }
    ({ heads } = (await node.data('GET', 'sys/audit-heads')) as { readonly heads: readonly RecordedChainHead[] });
    await node.process.stop();
    ({ logged } = node);
  });

  function listMissingLines(lines: readonly string[]): readonly string[] {
    const expected = new Set(load.acknowledged.flatMap((path) => [`request ${path}`, `response ${path}`]));
    return [...expected.difference(new Set(lines))];
  }

  test('no request and no device fails', () => {
    expect(load.refused).toBe(0);
    expect(logged).not.toMatch(/audit-sink-failed|audit-not-reopened/);
  });

  test.each(names.filter((name) => name !== 'copytruncate'))(
    'the rule "%s" keeps both lines of every acknowledged request, and the files verify',
    async (name) => {
      const files = await listFiles(name);
      expect(files.length).toBeGreaterThan(rotationCount);
      expect(listMissingLines(await readLines(name))).toEqual([]);
      expect((await verifyAuditTrail(files, heads)).problems).toEqual([]);
    },
  );

  test.each(['shipped', 'create', 'delaycompress'])('the rule "%s" repeats no line', async (name) => {
    const lines = (await readLines(name)).filter((line) => line.includes('secret/data/n'));
    expect(lines).toHaveLength(2 * load.acknowledged.length);
  });

  test('the node warns of copytruncate, and the verification reports any loss', async () => {
    expect(logged).toMatch(/"level":"warn".*"event":"audit-file-problem","device":"copytruncate"/);
    const missing = listMissingLines(await readLines('copytruncate'));
    const { problemCount } = await verifyAuditTrail(await listFiles('copytruncate'), heads);
    expect(problemCount > 0).toBe(missing.length > 0);
  });
});
