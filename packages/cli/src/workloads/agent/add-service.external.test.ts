// test/sequence runs the command on simulated hosts.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { parse } from 'yaml';
import { createTerminal, runCli } from '../../program/run-cli.fixture.ts';
import { planServiceEntry } from './agent-files.ts';

const folder = mkdtempSync(join(tmpdir(), 'lockstep-add-service-'));
afterAll(() => rmSync(folder, { recursive: true }));

function writeConfig(services: string): string {
  const file = join(folder, 'agent.yaml');
  writeFileSync(file, `login: { method: approle, role_id: a, secret_id_file: b }\n${services}`);
  return file;
}

function printUnit(args: readonly string[]) {
  const config = writeConfig('services: { web: { group: "0" } }');
  return runCli(['agent', 'add-service', '--dry-run', '--config', config, ...args], createTerminal(folder, {}));
}

test('systemd accepts the unit, and reads each argument and variable as it was given', async () => {
  const words = ['a b', '', ';', '%n', '"\'', 'a\\', '\nUser=root', '--format', '$HOME'];
  const unit = join(folder, 'orders.service');
  writeFileSync(unit, (await printUnit(['orders', '--env', 'A=%n "$b" \\', '--', '/bin/echo', ...words])).out);
  const verify = (level: string) =>
    spawnSync('systemd-analyze', ['verify', unit], {
      encoding: 'utf8',
      env: { ...process.env, SYSTEMD_LOG_LEVEL: level },
    });
  expect(verify('info')).toMatchObject({ status: 0, stderr: '' });
  // The dump quotes words for a shell. systemd replaces $$ only when it starts the program.
  expect(verify('debug').stdout.match(/(?<=\t)(Environment|User|Command Line): .*/g)).toEqual([
    'Environment: LOCKSTEP_FILES=/run/lockstep/orders',
    'Environment: A=%n "$b" \\',
    'User: orders',
    String.raw`Command Line: /bin/sh -c "test -e \"/run/lockstep/orders/relays\" && ` +
      String.raw`exec /opt/lockstep/bin/lockstep run --service orders --only-relays -- \"\$\$@\"; exec \"\$\$@\"" ` +
      String.raw`orders /bin/echo "a b" "" ";" %n "\"'" "a\\" "\nUser=root" --format "\$\$HOME"`,
  ]);
});

test.each([
  ['0 -- true', 'cannot name a Unix user'],
  ['../a -- true', 'cannot name a Unix user'],
  ['a -- +/bin/true', 'a name or an absolute path'],
  ['a -- bin/true', 'a name or an absolute path'],
  ['a --env B -- true', 'NAME=VALUE'],
  ['a --metrics-address $(id):1 -- true', 'a host and a port'],
  ['web -- true', 'must have no user, group'],
])('refuses "%s"', async (line, message) => {
  expect(await printUnit(line.split(' '))).toMatchObject({ code: 1, err: expect.stringContaining(message) });
});

const defaults = { reload: ['systemctl', 'try-restart', 'a'], health: ['systemctl', 'is-active', 'a'] };

test.each([
  ['', undefined, { a: defaults }],
  ['services: [a, b]', undefined, { a: defaults, b: {} }],
  ['services:\n  a:\n', undefined, { a: defaults }],
  ['services: { a: { reload: [x], health: [y] } }', undefined, { a: { reload: ['x'], health: ['y'] } }],
  ['services: { a: { reload: [x], health: [y] } }', 'z, 1', { a: { reload: ['x'], health: ['sh', '-c', 'z, 1'] } }],
])("keeps the agent's other settings in %j", (before, health, services) => {
  expect(parse(planServiceEntry(writeConfig(before), 'a', health).text).services).toEqual(services);
});

test("the unit creates the user's home, apart from the directories of other programs", async () => {
  expect((await printUnit(['dpkg', '--', 'true'])).out).toContain('\nStateDirectory=lockstep-services/dpkg\n');
});

test("the unit has the service's directory in place of $LOCKSTEP_FILES", async () => {
  const { out } = await printUnit(['chat', '--env', 'A=${LOCKSTEP_FILES}/a', '--', 'chat', '-c', '$LOCKSTEP_FILES/b']);
  expect(out).toContain('\nEnvironment=LOCKSTEP_FILES=/run/lockstep/chat A=/run/lockstep/chat/a\n');
  expect(out).toContain(' chat chat -c /run/lockstep/chat/b\n');
});
