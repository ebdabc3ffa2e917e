import { lchownSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type AgentFiles, planConfiguration, writeAgentFiles } from './agent-files.ts';

test("root does not write a host's credentials through another user's link", ({ skip }) => {
  skip(process.geteuid?.() !== 0, 'only root can give a link to another user');
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-enroll-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'outside'), 0o700);
  symlinkSync('outside', join(folder, 'theirs'));
  lchownSync(join(folder, 'theirs'), 65_534, 65_534);
  const files: AgentFiles = {
    configFile: join(folder, 'theirs/agent.yaml'),
    regions: [['', ['https://127.0.0.1:1']]],
    namespace: '',
    caPem: undefined,
    services: ['orders'],
  };
  const credentials = { name: 'host', group: 'group', role_id: 'role', secret_id: 'secret' };
  expect(() => writeAgentFiles(files, credentials)).toThrow('theirs belongs to another user');
  expect(readdirSync(join(folder, 'outside'))).toEqual([]);
});

test.each([undefined, '', '# only a comment\n'])('configures a machine image whose file is %j', (text) => {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-enroll-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const configFile = join(folder, 'agent.yaml');
  if (text !== undefined) writeFileSync(configFile, text);
  const regions = [['', ['https://127.0.0.1:1']]] as const;
  const files = { configFile, regions, namespace: '', caPem: undefined, services: ['orders'] };
  const [planned] = planConfiguration(files, { hostGroup: 'web', login: { method: 'aws' } });
  expect(planned?.text).toContain('host_group: web');
});
