import { lchownSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type AgentFiles, writeAgentFiles } from './agent-files.ts';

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
